// update, delete, jobs: changing the documents that match.
#include <fmt/format.h>

#include "ashlar/batch_job.h"
#include "base/try.h"
#include "bulk/repeat_check.h"
#include "tools/commands/command.h"
#include "tools/commands/session.h"
#include "tools/format/json_text.h"
#include "tools/format/text.h"
#include "tools/input/interrupt.h"
#include "tools/output/progress_bar.h"
#include "tools/query/query_grammar.h"
#include "tools/query/query_watch.h"

namespace ashlar::tools {

namespace {

bool wants_batches(const Arguments& arguments) {
  return arguments.has("--in-batches") || arguments.has("--job");
}

Status check_batch_clauses(const Arguments& arguments, const QueryOptions& options) {
  if (!arguments.has("--in-batches")) return Status::invalid_argument("--job needs --in-batches");
  if (arguments.has("--job") && arguments.value("--job").empty())
    return Status::invalid_argument("--job needs a name");
  if (options.sort.empty() && options.limit == UINT64_MAX && options.skip == 0 &&
      options.plan.empty() && options.collation.empty() && !options.upsert)
    return {};
  return Status::invalid_argument("--in-batches changes all matches, and takes no clause");
}

Status advance_to_end(Session& session, BatchJob& job, std::string_view command) {
  const auto keep_going = [] { return !interrupted(); };
  ASHLAR_TRY(job.advance(session.db(), keep_going));
  if (const BatchJobInfo info = job.info(); info.changed > 0) {
    session.out().note(fmt::format("the job '{}' has changed {} documents in an earlier run",
                                   info.name, info.changed));
  }
  ProgressBar bar(stderr, std::string(command), "documents");
  const auto show = [&] {
    const uint64_t changed = job.info().changed;
    bar.update(changed, 0, changed);
    return keep_going();
  };
  while (!job.info().finished) ASHLAR_TRY(job.advance(session.db(), show));
  return {};
}

Outcome change_in_batches(Session& session, const Arguments& arguments, const QueryText& query,
                          std::optional<std::string_view> update) {
  ASHLAR_TRY(check_batch_clauses(arguments, query.options));
  ASHLAR_TRY(session.share_folder());
  BatchJob job(query.prefix, query.filter, update, arguments.value("--job"));
  session.show_server_notes(false);  // the job reads statistics
  const Status status = advance_to_end(session, job, update ? "update" : "delete");
  session.show_server_notes(true);
  // The error itself is shown only as "interrupted".
  if (status.is(StatusCode::kAborted) && interrupted()) session.hint(status.message());
  // Its exit code would say that nothing has matched.
  if (status.is(StatusCode::kNotFound)) return Status::aborted(std::string(status.message()));
  ASHLAR_TRY(status);
  const uint64_t changed = job.info().changed;
  const std::string_view verb = update ? "updated" : "deleted";
  session.out().result(fmt::format("{} {}", changed, verb),
                       fmt::format("{{\"{}\": {}}}", verb, changed));
  // Until the result is out, the same command must not start a new job.
  ASHLAR_TRY(session.out().flush());
  ASHLAR_TRY(job.complete(session.db()));
  return changed > 0;
}

// Other failures are left to the update itself: a server's user may have no access to the jobs.
Status check_stopped_jobs(Session& session, const QueryText& query) {
  bulk::JobChange change(query.prefix, query.filter, query.update);
  if (!change.prepare().ok()) return {};
  const std::string refusal =
      bulk::describe_repeat(session.db(), change, {}, [] { return !interrupted(); }).value_or("");
  return refusal.empty() ? Status() : Status::invalid_argument(refusal);
}

Outcome update(Session& session, const Arguments& arguments) {
  ASHLAR_TRY_ASSIGN(QueryText query, parse_query("update", arguments[0]));
  if (wants_batches(arguments)) return change_in_batches(session, arguments, query, query.update);
  ASHLAR_TRY(check_stopped_jobs(session, query));
  std::string inserted;
  query.options.upserted_key = &inserted;
  QueryWatch watch("update");
  query.options.progress = watch.progress();
  const auto updated =
      session.db().update_where(query.prefix, query.filter, query.update, query.options);
  watch.quiet();
  if (!updated.ok() && interrupted()) return interrupted_error();
  ASHLAR_TRY(updated.status());
  if (!inserted.empty()) {
    const std::string key = json_string(is_utf8(inserted) ? inserted : escape(inserted));
    session.out().result(fmt::format("1 inserted: {}", escape(inserted)),
                         fmt::format("{{\"updated\": 0, \"inserted\": {}}}", key));
    return true;
  }
  session.out().result(fmt::format("{} updated", *updated),
                       fmt::format("{{\"updated\": {}}}", *updated));
  return *updated > 0;
}

Outcome delete_matching(Session& session, const Arguments& arguments) {
  ASHLAR_TRY_ASSIGN(QueryText query, parse_query("delete", arguments[0]));
  if (wants_batches(arguments)) return change_in_batches(session, arguments, query, std::nullopt);
  QueryWatch watch("delete");
  query.options.progress = watch.progress();
  const auto deleted = session.db().delete_where(query.prefix, query.filter, query.options);
  watch.quiet();
  if (!deleted.ok() && interrupted()) return interrupted_error();
  ASHLAR_TRY(deleted.status());
  session.out().result(fmt::format("{} deleted", *deleted),
                       fmt::format("{{\"deleted\": {}}}", *deleted));
  return *deleted > 0;
}

Outcome jobs(Session& session, const Arguments& arguments) {
  const Output& out = session.out();
  if (arguments.has("--remove")) {
    ASHLAR_TRY(session.open(Access::kWrite));
    ASHLAR_TRY(remove_batch_job(session.db(), arguments.value("--remove")));
    if (out.json()) out.line("{\"ok\": true}");
    return true;
  }
  ASHLAR_TRY_ASSIGN(const auto all, batch_jobs(session.db()));
  for (const BatchJobInfo& job : all) {
    out.result(
        fmt::format("{}  {}  {} changed  {}", job.name, job.finished ? "finished" : "unfinished",
                    job.changed, escape(job.description)),
        fmt::format(R"({{"name": "{}", "description": {}, "changed": {}, "finished": {}}})",
                    job.name, json_string(job.description), job.changed, job.finished));
  }
  return !all.empty();
}

}  // namespace

std::vector<Command> change_commands() {
  constexpr std::string_view kGroup = "Changes";
  const std::vector<CommandOption> batch_options = {
      {"--in-batches", "", "use many commits; the same command resumes after an interruption"},
      {"--job", "NAME", "with --in-batches: remember the job, so that it never runs twice"}};
  return {
      {.name = "update",
       .group = kGroup,
       .synopsis = "PREFIX where FILTER CHANGE, … [CLAUSE...]",
       .summary = "Change the documents that match, all of them in one transaction.",
       .details =
           "  update user: where age < 18 set minor = true, unset $.vote,\n"
           "    increment visits by 2, append tags \"young\"\n"
           "  update user: where mail = \"a@b.org\" {\"$addToSet\": {\"tags\": \"new\"}} upsert\n"
           "CHANGE: set FIELD = JSON  unset FIELD  increment FIELD [by N]  multiply FIELD by N\n"
           "append|push|addtoset|pull FIELD JSON  pop FIELD [first|last]  min|max FIELD JSON\n"
           "rename FIELD to FIELD  setoninsert FIELD = JSON, or [merge] {…}: a merge patch\n"
           "(RFC 7386) or MongoDB's operators. items.$[].n is n in every element of items.\n"
           "CLAUSE: order by …  collation LOCALE  limit N  skip N  plan …, and upsert [key KEY],\n"
           "which inserts a document if none matches.\n"
           "Changes are applied in the order typed.\n"
           "Objects on the way to a field are made; where true means all documents.",
       .takes_text = true,
       .minimum_words = 1,
       .maximum_words = 1,
       .options = batch_options,
       .access = Access::kWrite,
       .completes_keys = true,
       .run = update},
      {.name = "delete",
       .group = kGroup,
       .synopsis = "PREFIX where FILTER [CLAUSE...]",
       .summary = "Delete the documents that match, all of them in one transaction.",
       .details = "  delete session: where seen < 1700000000 limit 1000\n"
                  "CLAUSE: order by …  collation LOCALE  limit N  skip N  plan ….\n"
                  "where true means all documents.",
       .takes_text = true,
       .minimum_words = 1,
       .maximum_words = 1,
       .options = batch_options,
       .access = Access::kWrite,
       .completes_keys = true,
       .run = delete_matching},
      {.name = "jobs",
       .group = kGroup,
       .summary = "List the changes in batches that are unfinished or have a name.",
       .options = {{"--remove", "NAME", "stop and forget this job; its changes stay"}},
       .run = jobs},
  };
}

}  // namespace ashlar::tools
