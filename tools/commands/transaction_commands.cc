// begin, savepoint, rollback, commit: several commands as one step.
#include "base/ascii.h"
#include "base/try.h"
#include "tools/commands/command.h"
#include "tools/commands/session.h"

namespace ashlar::tools {

namespace {

Outcome transaction_done(const Session& session) {
  if (session.out().json()) session.out().line("{\"ok\": true}");
  return true;
}

Outcome begin(Session& session, const Arguments& arguments) {
  TransactionOptions options;
  options.read_only = arguments.has("--read-only");
  if (arguments.has("--snapshot")) options.isolation = Isolation::kSnapshot;
  ASHLAR_TRY(session.open(options.read_only ? Access::kRead : Access::kWrite));
  ASHLAR_TRY(session.begin(options));
  return transaction_done(session);
}

Outcome commit(Session& session, const Arguments&) {
  ASHLAR_TRY(session.commit());
  return transaction_done(session);
}

Outcome rollback(Session& session, const Arguments& arguments) {
  if (arguments.size() > 0) {
    Status status = session.db().rollback_to(arguments[0]);
    if (status.ok()) return transaction_done(session);
    // SQL's ROLLBACK TRANSACTION, as no savepoint has that name.
    if (!is_word(arguments[0], "transaction")) return status;
  }
  ASHLAR_TRY(session.rollback());
  return transaction_done(session);
}

Outcome savepoint(Session& session, const Arguments& arguments) {
  ASHLAR_TRY(session.db().savepoint(arguments[0]));
  return transaction_done(session);
}

}  // namespace

std::vector<Command> transaction_commands() {
  constexpr std::string_view kGroup = "Transactions";
  return {
      {.name = "begin",
       .group = kGroup,
       .summary = "Begin a transaction: what follows happens at commit, as one step.",
       .details =
           "In the shell, or in a script on standard input. Until then this session sees its\n"
           "own writes and otherwise the moment of begin; the prompt shows a star.",
       .options = {{"--read-only", "", "refuse writes; never conflicts"},
                   {"--snapshot", "", "compare only writes with other commits, not reads"}},
       .access = Access::kNone,  // --read-only leaves the database to other writers
       .run = begin},
      {.name = "commit",
       .group = kGroup,
       .summary = "End the transaction and make its writes durable.",
       .details =
           "If another commit changed what it read, nothing is written and the exit code is 4:\n"
           "run it again.",
       .run = commit},
      {.name = "savepoint",
       .group = kGroup,
       .synopsis = "NAME",
       .summary = "Mark the writes so far, for rollback NAME.",
       .minimum_words = 1,
       .maximum_words = 1,
       .run = savepoint},
      {.name = "rollback",
       .group = kGroup,
       .synopsis = "[SAVEPOINT]",
       .summary =
           "Forget the writes since the savepoint; without one all, and end the transaction.",
       .details = "Leaving without commit forgets them all, too; a script fails then.",
       .maximum_words = 1,
       .run = rollback},
  };
}

}  // namespace ashlar::tools
