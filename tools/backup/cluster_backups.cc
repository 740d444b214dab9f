// Scheduled backups of a cluster, whose nodes write and prune them.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <filesystem>
#include <set>
#include <system_error>
#include <vector>

#include "base/json_object.h"
#include "base/try.h"
#include "base/utc_time.h"
#include "care/backup_index.h"
#include "care/commit_log.h"
#include "care/cut_marks.h"
#include "remote/link.h"
#include "tools/backup/backup_loop.h"
#include "tools/format/units.h"

namespace ashlar::tools {
namespace {

remote::Words backup_request(const BackupPlan& plan) {
  remote::Words words{"ASH.CLUSTER", "BACKUP"};
  const auto add = [&](const char* option, uint64_t value) {
    if (value != 0) words.insert(words.end(), {option, std::to_string(value)});
  };
  add("KEEP", plan.retention.count);
  add("KEEPFOR", plan.retention.period_us / 1'000'000);
  add("EVERY", static_cast<uint64_t>(plan.every.count()));
  return words;
}

Status check_backup_folder(remote::Link& link, const std::string& folder) {
  ASHLAR_TRY_ASSIGN(const remote::Reply setting,
                    link.call(remote::long_read({"CONFIG", "GET", "backup-dir"})));
  const std::string used = setting.items.size() == 2 ? setting.items[1].text : "";
  std::error_code ignored;
  if (used == folder || std::filesystem::equivalent(used, folder, ignored)) return {};
  return Status::invalid_argument(
      fmt::format("a cluster's nodes write to their --backup-dir, which is {}. Name that folder, "
                  "or none",
                  used));
}

// Fails for the shards in the reply to ASH.CLUSTER BACKUP whose new backup is not in the folder.
// `earlier` has the folder's marks from before: nodes with folders of their own use equal numbers.
Status require_all_shards(Env& env, const std::string& folder, const MarkedCuts& earlier,
                          const remote::Reply& shards) {
  std::set<std::string> old_paths;
  for (const auto& [cut, backups] : earlier) {
    for (const auto& [slot, old] : backups) old_paths.insert(backup_path(old.path(), old.number));
  }
  std::vector<std::string> missing;
  for (const remote::Reply& shard : shards.items) {
    const remote::Reply* const node = shard.find("node");
    const remote::Reply* const written = shard.find("folder");
    const remote::Reply* const number = shard.find("number");
    if (node == nullptr || written == nullptr || number == nullptr) continue;
    const std::string name = std::filesystem::path(written->text).filename();
    const std::string path =
        backup_path(join_path(folder, name), static_cast<uint64_t>(number->number));
    if (old_paths.contains(path) || !env.is_name_taken(path))
      missing.push_back(fmt::format("{} on {}", written->text, node->text));
  }
  if (missing.empty()) return {};
  return Status::invalid_argument(fmt::format(
      "{} lacks {} of the backup's {} shards, so an upload of it could not be restored. Give all "
      "nodes one shared --backup-dir, or leave out --after and also copy {}",
      folder, missing.size(), shards.items.size(), fmt::join(missing, ", ")));
}

Status back_up_once(Env& env, const Target& cluster, const BackupPlan& plan, BackupLoop* loop) {
  ASHLAR_TRY_ASSIGN(const auto link, remote::Link::open(cluster));
  if (!link->is_cluster() && !link->is_gateway()) {
    return Status::invalid_argument(
        "backup needs the database's folder, unless the URL is that of a cluster: run 'ashlar "
        "DB backup FOLDER' on the server's host");
  }
  if (!plan.folder.empty()) ASHLAR_TRY(check_backup_folder(*link, plan.folder));
  MarkedCuts earlier;
  // The nodes may not have made the folder yet.
  if (!plan.folder.empty()) static_cast<void>(read_marks(env, plan.folder, &earlier).ok());
  const uint64_t begun_us = env.wall_clock_us();
  ASHLAR_TRY_ASSIGN(const remote::Reply shards,
                    link->call(remote::long_write(backup_request(plan))));
  if (!plan.after.empty() && !plan.folder.empty())
    ASHLAR_TRY(require_all_shards(env, plan.folder, earlier, shards));
  loop->note_any_change();
  loop->note_progress(begun_us);
  JsonObject json;
  json.add("taken", std::string_view(utc_text(begun_us)));
  json.add("shards", uint64_t{shards.items.size()});
  loop->print(fmt::format("{}  {}", utc_text(begun_us),
                          human_count(shards.items.size(), "shard", "shards")),
              json.finish());
  return {};
}

}  // namespace

Status back_up_cluster(Env& env, const Target& cluster, const BackupPlan& plan, const Output& out) {
  BackupLoop loop(env, plan, out, "");
  return loop.run({.back_up = [&] { return back_up_once(env, cluster, plan, &loop); }});
}

}  // namespace ashlar::tools
