// Scheduled backups of a cluster, whose nodes write and prune them.
#include <fmt/format.h>

#include <filesystem>
#include <system_error>

#include "base/json_object.h"
#include "base/try.h"
#include "care/commit_log.h"
#include "remote/link.h"
#include "tools/backup/backup_loop.h"
#include "tools/io/units.h"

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

Status back_up_once(Env& env, const Target& cluster, const BackupPlan& plan, BackupLoop* loop) {
  ASHLAR_TRY_ASSIGN(const auto link, remote::Link::open(cluster));
  if (!link->is_cluster() && !link->is_gateway()) {
    return Status::invalid_argument(
        "backup needs the database's folder, unless the URL is that of a cluster: run 'ashlar "
        "DB backup FOLDER' on the server's host");
  }
  if (!plan.folder.empty()) ASHLAR_TRY(check_backup_folder(*link, plan.folder));
  const uint64_t begun_us = env.wall_clock_us();
  ASHLAR_TRY_ASSIGN(const remote::Reply shards,
                    link->call(remote::long_write(backup_request(plan))));
  loop->note_any_change();
  loop->note_progress(begun_us);
  JsonObject json;
  json.add("taken", std::string_view(date_of(begun_us)));
  json.add("shards", uint64_t{shards.items.size()});
  loop->print(
      fmt::format("{}  {}", date_of(begun_us), human_count(shards.items.size(), "shard", "shards")),
      json.finish());
  return {};
}

}  // namespace

Status back_up_cluster(Env& env, const Target& cluster, const BackupPlan& plan, const Output& out) {
  BackupLoop loop(env, plan, out, "");
  return loop.run({.back_up = [&] { return back_up_once(env, cluster, plan, &loop); }});
}

}  // namespace ashlar::tools
