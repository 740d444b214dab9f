#include "tools/backup/backup_listing.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "base/json_object.h"
#include "base/try.h"
#include "base/utc_time.h"
#include "care/backup_index.h"
#include "care/commit_log.h"
#include "tools/format/units.h"

namespace ashlar::tools {

std::string json_of(const BackupInfo& backup, bool fresh) {
  JsonObject json;
  json.add("number", backup.number);
  json.add("taken", std::string_view(utc_text(backup.taken_us)));
  json.add("taken_us", backup.taken_us);
  json.add("last_commit", backup.last_sequence);
  json.add("database", std::string_view(database_name(backup.database_id)));
  json.add("files", backup.files);
  json.add("bytes", backup.bytes);
  if (fresh) json.add("new_bytes", backup.new_bytes);
  return json.finish();
}

std::string line_of(const BackupInfo& backup) {
  return fmt::format("{:06}  {}  {:>10}  {} files, up to commit {}", backup.number,
                     utc_text(backup.taken_us), human_bytes(backup.bytes), backup.files,
                     human_count(backup.last_sequence));
}

std::string line_of_new(const BackupInfo& backup) {
  return fmt::format("{}; {} new", line_of(backup), human_bytes(backup.new_bytes));
}

Status print_periods(Env& env, const std::string& folder, const Output& out) {
  ASHLAR_TRY_ASSIGN(const auto periods, restorable_periods(env, folder));
  std::set<uint64_t> databases;
  for (const RestorablePeriod& period : periods) databases.insert(period.database_id);
  for (const RestorablePeriod& period : periods) {
    // Rounded up, so that `restore --to` accepts it.
    const std::string from = utc_text(period.from_us + 999'999);
    const std::string until = std::max(from, utc_text(period.until_us));
    const std::string database = database_name(period.database_id);
    JsonObject json;
    json.add("from", std::string_view(from));
    json.add("from_us", period.from_us);
    json.add("to", std::string_view(until));
    json.add("to_us", period.until_us);
    json.add("database", std::string_view(database));
    // Rounding would move a period without a whole second past its end. JSON has the exact numbers.
    const bool is_brief = until != utc_text(period.until_us);
    out.result(
        fmt::format("restorable from {} to {}{}", is_brief ? utc_text(period.from_us, 6) : from,
                    is_brief ? utc_text(period.until_us, 6) : until,
                    databases.size() > 1 ? ", of database " + database : ""),
        json.finish());
  }
  return {};
}

void print_cuts(const MarkedCuts& cuts, const Output& out) {
  for (const auto& [cut, backups] : cuts) {
    const bool is_complete = !first_missing_slot(backups);
    JsonObject json;
    json.add("id", cut);
    json.add("taken", std::string_view(utc_text(cut)));
    json.add("shards", uint64_t{backups.size()});
    json.add("complete", is_complete);
    out.result(fmt::format("{}  {}  {}{}", cut, utc_text(cut),
                           human_count(backups.size(), "shard", "shards"),
                           is_complete ? "" : ", incomplete"),
               json.finish());
  }
}

Result<std::vector<std::string>> verify_cuts(Env& env, const MarkedCuts& cuts,
                                             const BackupProgress& progress) {
  std::vector<std::string> problems;
  std::set<std::string> folders;
  for (const auto& [cut, backups] : cuts) {
    if (const std::optional<int> slot = first_missing_slot(backups)) {
      problems.push_back(fmt::format(
          "backup {} lacks the shard of slot {}; name every node's backup folder", cut, *slot));
    }
    for (const auto& [first_slot, backup] : backups) {
      folders.insert(backup.path());
      const std::string path = backup_path(backup.path(), backup.number);
      if (!env.is_name_taken(path))
        problems.push_back(fmt::format("backup {} lacks {}", cut, path));
    }
  }
  for (const std::string& folder : folders) {
    ASHLAR_TRY_ASSIGN(const auto found, verify_backups(folder, &env, progress));
    problems.insert(problems.end(), found.begin(), found.end());
  }
  return problems;
}

}  // namespace ashlar::tools
