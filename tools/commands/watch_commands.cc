// watch: prints the change feed of a folder that other processes write to.
#include <fmt/format.h>
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <optional>
#include <string>
#include <thread>
#include <utility>

#include "api/database_internals.h"
#include "base/base64.h"
#include "base/try.h"
#include "tools/commands/command.h"
#include "tools/commands/session.h"
#include "tools/format/json_lines.h"
#include "tools/format/json_text.h"
#include "tools/format/text.h"
#include "tools/input/interrupt.h"
#include "tools/input/words.h"

namespace ashlar::tools {

namespace {

// Long enough for another `ashlar DB set` to finish.
constexpr std::chrono::milliseconds kRetentionLockWait{500};
constexpr int kWatchPollMs = 50;

std::string_view change_name(const Change& change) {
  constexpr std::string_view kNames[] = {"set", "del", "delrange", "collection", "piece"};
  return kNames[static_cast<std::size_t>(change.kind)];
}

std::string change_as_text(const ChangeSet& commit, const Change& change) {
  std::string line =
      fmt::format("{}\t{}\t{}", commit.token, change_name(change), encode_argument(change.key));
  if (change.kind == Change::Kind::kSet || change.kind == Change::Kind::kPiece) {
    line += "\t" + (is_printable(change.value) ? change.value : escape(change.value));
  } else if (change.kind == Change::Kind::kDeleteRange) {
    line += "\t" + encode_argument(change.value);
  }
  if (change.kind == Change::Kind::kPiece)
    line += fmt::format("\t{}\t{}", change.offset, change.size);
  if (change.expires_at_ms != 0) line += fmt::format("\t{}", change.expires_at_ms);
  return line;
}

std::string bytes_member(std::string_view name, std::string_view bytes) {
  return is_utf8(bytes) ? fmt::format("\"{}\": {}", name, json_string(bytes))
                        : fmt::format(R"("{}_base64": "{}")", name, to_base64(bytes));
}

std::string change_members(const Change& change) {
  if (change.kind == Change::Kind::kDeleteRange) {
    return bytes_member("from", change.key) + ", " + bytes_member("to", change.value);
  }
  if (change.kind == Change::Kind::kPiece) {
    return fmt::format(R"({}, "value_base64": "{}", "offset": {}, "size": {})",
                       bytes_member("key", change.key), to_base64(change.value), change.offset,
                       change.size);
  }
  if (change.kind != Change::Kind::kSet) return bytes_member("key", change.key);
  const std::string entry = format_json_line(change.key, change.value);
  return entry.substr(1, entry.size() - 2);
}

std::string change_as_json(const ChangeSet& commit, const Change& change) {
  std::string line =
      fmt::format(R"({{"token": "{}", "timestamp_us": {}, "change": "{}", {})", commit.token,
                  commit.timestamp_us, change_name(change), change_members(change));
  if (change.expires_at_ms != 0) {
    line += fmt::format(", \"expires_at_ms\": {}", change.expires_at_ms);
  }
  const bool is_last = &change == &commit.changes.back() && !commit.has_more;
  return line + (is_last ? "}" : ", \"more\": true}");
}

// A signal does not cut a commit short, as its token would resume after the missing lines.
Status print_commit(const Output& out, const ChangeSet& commit) {
  for (const Change& change : commit.changes) {
    if (std::ferror(stdout) != 0) break;
    out.json() ? out.json_line(change_as_json(commit, change))
               : out.line(change_as_text(commit, change));
  }
  return out.flush();
}

// Waits for up to `timeout_ms`.
bool is_output_closed(int timeout_ms) {
  pollfd output{.fd = STDOUT_FILENO, .events = 0, .revents = 0};
  return ::poll(&output, 1, timeout_ms) > 0;
}

// The first feed of a writer begins the folder's history, and with it the backlog.
Status begin_retention(const Session& session) {
  Options options = session.options();
  if (options.read_only) return Status::read_only("--read-only is given");
  options.create_if_missing = false;
  options.lock_wait = std::max(options.lock_wait, kRetentionLockWait);
  ASHLAR_TRY_ASSIGN(auto writer, open_folder(session.path(), options));
  ASHLAR_TRY(writer->changes().status());
  return Database::close(std::move(writer));
}

void ensure_retention(Session& session) {
  if (!DatabaseInternals::engine(session.db()).history().epochs.empty()) return;
  const Status begun = begin_retention(session);
  if (begun.ok()) return;
  session.out().note(fmt::format(
      "note: the folder keeps no old log, so tokens last only until its next flush ({})",
      begun.message()));
}

// Until the feed is interrupted or, unless it `follows`, has caught up. *token resumes after what
// was printed.
Status print_feed(const Output& out, ChangeFeed& feed, bool follows, std::string* token) {
  const std::jthread guard([&](const std::stop_token& stop) {
    while (!stop.stop_requested() && !interrupted() && !is_output_closed(kWatchPollMs)) {
    }
    feed.interrupt();
  });
  const auto timeout = follows ? std::chrono::milliseconds::max() : std::chrono::milliseconds(0);
  while (!interrupted()) {
    const Result<std::optional<ChangeSet>> read = feed.next(timeout);
    if (read.status().is(StatusCode::kAborted)) break;
    ASHLAR_TRY(read.status());
    const std::optional<ChangeSet>& commit = *read;
    if (!commit) break;
    if (Status printed = print_commit(out, *commit); !printed.ok()) {
      return interrupted() || is_output_closed(0) ? Status() : std::move(printed);
    }
    *token = commit->token;
  }
  *token = feed.token();
  return {};
}

Outcome watch_changes(Session& session, const Arguments& arguments) {
  if (session.in_transaction()) {
    return Status::invalid_argument("watch cannot run in a transaction");
  }
  if (arguments.has("--after") && arguments.value("--after").empty()) {
    return Status::invalid_argument("--after needs a token");
  }
  if (interrupted()) return interrupted_error();
  // Gives up the lock, if an earlier command has written.
  if (!session.is_remote() && !session.is_read_only_view()) ASHLAR_TRY(session.reopen());
  ASHLAR_TRY_ASSIGN(ChangeFeed feed,
                    session.db().changes({.prefix = arguments.size() > 0 ? arguments[0] : "",
                                          .after = std::string(arguments.value("--after"))}));
  if (!session.is_remote()) ensure_retention(session);
  std::string token = feed.token();
  session.out().note("watching after " + token);
  const auto on_broken_pipe = std::signal(SIGPIPE, SIG_IGN);
  const Status printed = print_feed(session.out(), feed, !arguments.has("--no-follow"), &token);
  std::signal(SIGPIPE, on_broken_pipe);
  ASHLAR_TRY(printed);
  // What a closed pipe had buffered was never read, so no token is known to be right.
  if (!is_output_closed(0)) session.out().note("resume with --after " + token);
  return true;
}

}  // namespace

std::vector<Command> watch_commands() {
  return {
      {.name = "watch",
       .group = "Watching",
       .synopsis = "[PREFIX]",
       .summary = "Print the changes that other processes make, as they happen.",
       .details =
           "Each line is a token, then set, del, delrange or collection, the key, the value and\n"
           "any expiry time, with tabs between them. So that tokens stay valid, it makes the\n"
           "folder keep old log, which raises its format version; --read-only prevents that.\n"
           "A value above the memory or reply limit comes as piece lines, with its offset and "
           "size.",
       .maximum_words = 1,
       .options = {{"--after", "TOKEN", "begin after the commit with this token"},
                   {"--no-follow", "", "end once everything so far is printed"}},
       .completes_keys = true,
       .run = watch_changes},
  };
}

}  // namespace ashlar::tools
