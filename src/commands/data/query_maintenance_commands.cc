// ASH.INDEX, ASH.VERIFY and ASH.COMPACT. They call the database outside any transaction and may
// wait long, so they run on a worker, and stop waiting when they are cancelled.
#include <algorithm>
#include <atomic>
#include <chrono>
#include <functional>
#include <future>
#include <thread>
#include <utility>

#include "api/database_internals.h"
#include "commands/core/call.h"
#include "commands/core/session.h"
#include "commands/data/query_clauses.h"
#include "commands/data/query_commands.h"
#include "commands/data/query_steps.h"
#include "types/format_record.h"

namespace ashlar::redis::query_commands {
namespace {

constexpr std::chrono::milliseconds kLongestPoll{20};
constexpr CommandFlags kMaintenanceFlags =
    kSlow | kNoMulti | kNoScript | kNoTransaction | kAdmin | kWholeShard;

constexpr Syntax kCreateSyntax{
    kIndex | kNoWait,
    "ASH.INDEX CREATE name [PREFIX prefix] FIELD field [ASC|DESC] [FIELD ...] [UNIQUE] [SPARSE] "
    "[WHERE filter] [COLLATION locale] [NOWAIT]"};
constexpr Syntax kRebuildSyntax{kNoWait, "ASH.INDEX REBUILD name [NOWAIT]"};
constexpr Syntax kDropSyntax{0, "ASH.INDEX DROP name"};

std::optional<std::string> prefix_of_index(Arguments arguments) {
  if (arguments.size() < 3) return std::nullopt;
  const Result<Clauses> clauses = parse_clauses(arguments.subspan(3), kCreateSyntax);
  return clauses.ok() ? std::optional(clauses->index.prefix) : std::nullopt;
}

// True once queries use the index.
Result<bool> is_built(const Database& database, std::string_view name) {
  const auto indexes = DatabaseInternals::indexes(database).shared_set();
  const ListedIndex* const index = indexes->find(name);
  if (index == nullptr) return command_error("ERR the index was dropped while it was built");
  if (index->state == IndexState::kFailed) return Status(index->failure, index->message);
  return index->state == IndexState::kReady && index->ready_at <= database.snapshot().sequence();
}

Status reply_when_built(const Call& call, const Database& database, bool waits) {
  for (std::chrono::milliseconds pause{1}; waits; pause = std::min(2 * pause, kLongestPoll)) {
    ASHLAR_TRY_ASSIGN(const bool built, is_built(database, call.args[2]));
    if (built) break;
    ASHLAR_TRY(call.allowance().spend(0));
    std::this_thread::sleep_for(pause);
  }
  call.reply.ok();
  return {};
}

Status create_index(const CollationCheck& check_collation, const Call& call, Database& database) {
  ASHLAR_TRY_ASSIGN(Clauses clauses, index_clauses(call));
  if (check_collation && !clauses.index.collation.empty()) ASHLAR_TRY(check_collation(call));
  const bool waits = std::exchange(clauses.index.wait, false);
  ASHLAR_TRY(call.session.has_index_checked
                 ? DatabaseInternals::backend(database).create_index(call.args[2], clauses.index)
                 : database.create_index(call.args[2], clauses.index));
  return reply_when_built(call, database, waits);
}

Status rebuild_index(const Call& call, Database& database) {
  ASHLAR_TRY_ASSIGN(const Clauses clauses, index_clauses(call));
  ASHLAR_TRY(DatabaseInternals::indexes(database).rebuild(call.args[2], false));
  return reply_when_built(call, database, clauses.index.wait);
}

Status drop_index(const Call& call, Database& database) {
  ASHLAR_TRY(index_clauses(call).status());
  ASHLAR_TRY(database.drop_index(call.args[2]));
  call.reply.ok();
  return {};
}

void reply_text(Reply& reply, std::string_view name, std::string_view text) {
  reply.bulk(name);
  reply.bulk(text);
}

void reply_number(Reply& reply, std::string_view name, uint64_t number) {
  reply.bulk(name);
  reply.integer(static_cast<int64_t>(number));
}

void reply_index(Reply& reply, const IndexInfo& index) {
  const IndexOptions& options = index.options;
  reply.map(12);
  reply_text(reply, "name", index.name);
  reply_text(reply, "state", to_string(index.state));
  reply_text(reply, "prefix", options.prefix);
  reply.bulk("fields");
  reply.array(options.fields.size());
  for (const IndexField& field : options.fields) {
    reply.array(2);
    reply_text(reply, field.path, field.descending ? "desc" : "asc");
  }
  reply_number(reply, "unique", options.unique ? 1 : 0);
  reply_number(reply, "sparse", options.sparse ? 1 : 0);
  reply_text(reply, "where", options.where);
  reply_text(reply, "collation", options.collation);
  reply_number(reply, "entries", index.entries);
  reply_number(reply, "documents_done", index.documents_done);
  reply_number(reply, "documents_total", index.documents_total);
  reply_text(reply, "message", index.message);
}

Status list_indexes(const Call& call, Database& database) {
  ASHLAR_TRY_ASSIGN(const std::vector<IndexInfo> indexes, database.indexes());
  reply_indexes(call, indexes);
  return {};
}

Status verify(const Call& call, Database& database) {
  ASHLAR_TRY_ASSIGN(const VerifyReport report,
                    verify_database(database, [&] { return call.allowance().spend(0); }));
  reply_verified(call.reply, report);
  return {};
}

Status compact(const Call& call, Database& database) {
  ASHLAR_TRY(compact_database(database, [&] { return call.allowance().spend(0); }));
  call.reply.ok();
  return {};
}

}  // namespace

Result<Clauses> index_clauses(const Call& call) {
  const bool creates = is_word(call.args[1], "create");
  const Syntax& syntax = creates                         ? kCreateSyntax
                         : is_word(call.args[1], "drop") ? kDropSyntax
                                                         : kRebuildSyntax;
  if (call.args.size() < 3) return usage_error(syntax, "the name is missing");
  if (call.database != 0) return command_error("ERR queries and indexes cover only database 0");
  ASHLAR_TRY_ASSIGN(Clauses clauses, parse_clauses(call.args.subspan(3), syntax));
  if (creates && clauses.index.fields.empty()) return usage_error(syntax, "FIELD is missing");
  const NestedGuard* const cluster = call.session.guard;
  constexpr uint64_t kClusterUniquenessFormat = 5;
  if (clauses.index.unique && cluster != nullptr &&
      cluster->format_version() < kClusterUniquenessFormat) {
    return command_error("ERR " + format_refusal("a unique index", kClusterUniquenessFormat));
  }
  return clauses;
}

void reply_indexes(const Call& call, const std::vector<IndexInfo>& indexes) {
  const KeyFilter filter = call.visible_keys();
  const auto is_shown = [&](const IndexInfo& index) {
    return filter.shows_prefix(index.options.prefix);
  };
  call.reply.array(static_cast<std::size_t>(std::ranges::count_if(indexes, is_shown)));
  for (const IndexInfo& index : indexes) {
    if (is_shown(index)) reply_index(call.reply, index);
  }
}

Result<VerifyReport> verify_database(Database& database, const KeepGoing& keep_going) {
  Status refusal;
  Result<VerifyReport> report =
      database.verify([&](uint64_t, uint64_t) { return (refusal = keep_going()).ok(); });
  if (!report.ok() && !refusal.ok()) return refusal;
  return report;
}

void reply_verified(Reply& reply, const VerifyReport& report) {
  reply.map(4);
  reply_number(reply, "files", report.files);
  reply_number(reply, "bytes", report.bytes);
  reply_number(reply, "entries", report.entries);
  reply.bulk("problems");
  reply.array(report.problems.size());
  for (const std::string& problem : report.problems) reply.bulk(problem);
}

// The engine's wait has no timeout, so a second thread waits while this one polls.
Status compact_database(Database& database, const KeepGoing& keep_going) {
  Engine& engine = DatabaseInternals::engine(database);
  std::atomic<bool> abandoned{false};
  std::future<Status> compacted =
      std::async(std::launch::async, [&] { return engine.compact(&abandoned); });
  while (compacted.wait_for(kLongestPoll) != std::future_status::ready) {
    if (keep_going().ok()) continue;
    abandoned.store(true);
    engine.wake_waiters();
  }
  return compacted.get();
}

std::vector<CommandSpec> maintenance_specs(const DatabaseOfCall& database,
                                           const CollationCheck& check_collation) {
  const auto on_database = [database](auto handler) {
    return [database, handler = std::move(handler)](Call& call) {
      return handler(call, database(call));
    };
  };
  return {
      {"ash.index|create", -2, kMaintenanceFlags | kCommitsAside, "@ashlar",
       keys_with_prefix(prefix_of_index, use::kReadUpdate),
       on_database(std::bind_front(create_index, check_collation)),
       "Creates an index over fields of documents.", cluster_role(ClusterRole::kCreateIndex)},
      {"ash.index|rebuild", -2, kMaintenanceFlags | kCommitsAside, "@ashlar",
       all_keys(use::kReadUpdate), on_database(rebuild_index), "Builds an index again.",
       cluster_role(ClusterRole::kRebuildIndex)},
      {"ash.index|drop", -2, kMaintenanceFlags | kCommitsAside, "@ashlar",
       all_keys(use::kReadUpdate), on_database(drop_index), "Removes an index.",
       cluster_role(ClusterRole::kDropIndex)},
      {"ash.index|list", 2, kSlow | kWholeShard, "@read @ashlar", kNoKeys,
       on_database(list_indexes), "Returns the definition and state of each index.",
       cluster_role(ClusterRole::kListIndexes)},
      {"ash.verify", 1, kMaintenanceFlags, "@ashlar", all_keys(use::kRead), on_database(verify),
       "Checks every file, index and collection, and returns the problems found.",
       cluster_role(ClusterRole::kVerify)},
      {"ash.compact", 1, kMaintenanceFlags, "@ashlar", kNoKeys, on_database(compact),
       "Compacts the whole database.", cluster_role(ClusterRole::kCompact)},
  };
}

}  // namespace ashlar::redis::query_commands
