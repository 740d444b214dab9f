// checkpoint, backup, backups, restore, repair: copies of a database, and what to do without one.
#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <functional>
#include <thread>

#include "api/lock_wait.h"
#include "ashlar/backup.h"
#include "ashlar/path.h"
#include "ashlar/repair.h"
#include "base/json_object.h"
#include "base/try.h"
#include "base/utc_time.h"
#include "care/backup_index.h"
#include "care/commit_log.h"
#include "care/restore.h"
#include "env/posix/posix_env.h"
#include "tools/backup/backup_listing.h"
#include "tools/backup/backup_plan.h"
#include "tools/commands/command.h"
#include "tools/commands/session.h"
#include "tools/format/units.h"
#include "tools/input/interrupt.h"
#include "tools/input/moments.h"
#include "tools/input/words.h"
#include "tools/output/progress_bar.h"
#include "version/file_names.h"

namespace ashlar::tools {

namespace {

// Beside a live writer a reader's files may go away; it opens anew and tries again.
constexpr int kAttempts = 50;
constexpr std::chrono::milliseconds kPause{20};

// Runs `take` on the open database until it does not meet files that the writer has just removed.
template <typename Take>
Status with_attempts(Session& session, const Take& take) {
  Status status;
  for (int attempt = 0; attempt < kAttempts; ++attempt) {
    if (attempt > 0) {
      std::this_thread::sleep_for(kPause);
      status = session.reopen();
    }
    if (status.ok()) status = take();
    const bool may_reopen = session.is_read_only_view() && !session.in_transaction();
    if (!status.is(StatusCode::kBusy) || !may_reopen) return status;
  }
  return status;
}

Outcome checkpoint(Session& session, const Arguments& arguments) {
  ASHLAR_TRY(with_attempts(session, [&] { return session.db().checkpoint(arguments[0]); }));
  if (session.out().json()) session.out().line("{\"ok\": true}");
  return true;
}

Env& env_of(const Session& session) {
  return session.options().env != nullptr ? *session.options().env : *real_env();
}

BackupProgress shown_on(ProgressBar& bar) {
  return [&bar](uint64_t done, uint64_t total) {
    bar.update(done, total, done >> 10);
    return !interrupted();
  };
}

Result<std::chrono::seconds> seconds_option(const Arguments& arguments, std::string_view option) {
  constexpr std::chrono::years kLongest{100};
  ASHLAR_TRY_ASSIGN(const auto duration, parse_duration(arguments.value(option)));
  if (duration < std::chrono::seconds(1) || duration > kLongest) {
    return Status::invalid_argument(fmt::format("{} must be between 1s and 100 years", option));
  }
  return std::chrono::ceil<std::chrono::seconds>(duration);
}

Result<BackupPlan> plan_of(const Session& session, const Arguments& arguments) {
  BackupPlan plan{.follows = arguments.has("--follow"),
                  .after = std::string(arguments.value("--after")),
                  .metrics_file = std::string(arguments.value("--metrics"))};
  if (arguments.size() > 0) {
    ASHLAR_TRY(check_folder_path(arguments[0], &env_of(session)));
    if (arguments[0].empty()) return Status::invalid_argument("the name of the folder is empty");
    plan.folder = env_of(session).absolute_path(arguments[0]);
    while (plan.folder.size() > 1 && plan.folder.back() == '/') plan.folder.pop_back();
  }
  if (plan.follows) plan.every = std::chrono::days(1);
  if (arguments.has("--every")) {
    ASHLAR_TRY_ASSIGN(plan.every, seconds_option(arguments, "--every"));
  }
  if (const Result<uint64_t> count = parse_count(arguments.value("--keep")); count.ok()) {
    if (*count == 0) return Status::invalid_argument("--keep must be at least 1");
    plan.retention.count = *count;
  } else if (arguments.has("--keep")) {
    ASHLAR_TRY_ASSIGN(const std::chrono::microseconds period, seconds_option(arguments, "--keep"));
    plan.retention.period_us = static_cast<uint64_t>(period.count());
  }
  return plan;
}

Outcome planned_backup(Session& session, const Arguments& arguments) {
  if (session.in_transaction()) {
    return Status::invalid_argument("this backup cannot run in a transaction");
  }
  ASHLAR_TRY_ASSIGN(const BackupPlan plan, plan_of(session, arguments));
  Env& env = env_of(session);
  if (const std::optional<Target>& server = session.server()) {
    if (plan.follows) {
      return Status::invalid_argument(
          "--follow needs the database's folder, not a URL; a cluster has --every");
    }
    ASHLAR_TRY(back_up_cluster(env, *server, plan, session.out()));
    return true;
  }
  // Only for its error: opening would read the WAL into memory.
  if (session.path().empty() || !env.is_name_taken(join_path(session.path(), kCurrentFileName))) {
    ASHLAR_TRY(session.open(Access::kRead));
  }
  ASHLAR_TRY(back_up_folder(env, session.path(), session.options().read_only, plan, session.out()));
  return true;
}

Outcome take_backup(Session& session, const Arguments& arguments) {
  if (arguments.size() == 0 && !session.is_remote()) {
    return Status::invalid_argument("backup: too few arguments\nusage: " +
                                    usage_of(*find_command("backup")));
  }
  const auto is_given = [&](const CommandOption& option) { return arguments.has(option.name); };
  if (arguments.size() == 0 || std::ranges::any_of(find_command("backup")->options, is_given)) {
    return planned_backup(session, arguments);
  }
  if (session.is_remote()) session.hint("for a cluster, leave out FOLDER");
  ASHLAR_TRY(session.require_folder("backup"));
  ASHLAR_TRY(session.open(Access::kRead));
  BackupInfo made;
  ASHLAR_TRY(with_attempts(session, [&]() -> Status {
    ASHLAR_TRY_ASSIGN(made, session.db().backup(arguments[0]));
    return {};
  }));
  session.out().result(line_of_new(made), json_of(made, true));
  return true;
}

// The backup of a replica that is behind is kept, since it may be the only copy that is left.
Outcome backup(Session& session, const Arguments& arguments) {
  const bool repeats = arguments.has("--follow") || arguments.has("--every");
  const Status lag =
      repeats || session.is_remote() ? Status() : await_primary(env_of(session), session.path());
  ASHLAR_TRY(take_backup(session, arguments).status());
  return lag.ok() ? Outcome(true) : lag;
}

Outcome print_problems(const Output& out, const std::vector<std::string>& problems) {
  for (const std::string& problem : problems) {
    JsonObject json;
    json.add("problem", std::string_view(problem));
    out.result(problem, json.finish());
  }
  if (!problems.empty()) {
    return Status::corruption(human_count(problems.size(), "problem found", "problems found"));
  }
  if (!out.json()) out.line("all good");
  return true;
}

Result<std::vector<std::string>> verify_folder(Env& env, const std::string& folder) {
  std::vector<std::string> problems;
  {
    ProgressBar bar(stderr, "verify", "KiB");
    ASHLAR_TRY_ASSIGN(problems, verify_base_backups(env, folder, shown_on(bar)));
  }
  ProgressBar bar(stderr, "verify", "files");
  ASHLAR_TRY_ASSIGN(const auto more,
                    verify_commit_files(env, folder, [&](uint64_t done, uint64_t total) {
                      bar.update(done, total, done);
                      return !interrupted();
                    }));
  problems.insert(problems.end(), more.begin(), more.end());
  return problems;
}

// Repeats a check that has found problems if backups were pruned meanwhile, which may explain them.
template <typename Check>
void check_beside_pruning(Env& env, const std::string& folder, const Check& is_sound) {
  constexpr int kChecks = 5;
  const auto numbers = [&] {
    return backup_numbers(env, folder).value_or(std::vector<uint64_t>());
  };
  for (int check = 0; check < kChecks; ++check) {
    const std::vector<uint64_t> before = numbers();
    if (is_sound() || std::ranges::includes(numbers(), before)) return;
  }
}

Outcome cluster_backups(Session& session, const Arguments& arguments, const MarkedCuts& cuts) {
  if (cuts.empty()) return Status::invalid_argument("several folders must be those of a cluster");
  print_cuts(cuts, session.out());
  if (!arguments.has("--verify")) return true;
  std::vector<std::string> problems;
  {
    ProgressBar bar(stderr, "verify", "KiB");
    ASHLAR_TRY_ASSIGN(problems, verify_cuts(env_of(session), cuts, shown_on(bar)));
  }
  return print_problems(session.out(), problems);
}

Outcome backups(Session& session, const Arguments& arguments) {
  const Output& out = session.out();
  Env& env = env_of(session);
  std::vector<BackupInfo> found;
  Status listed;
  check_beside_pruning(env, arguments[0], [&] {
    listed = list_backups(arguments[0], &env, &found).status();
    return listed.ok();
  });
  if (!listed.ok() && !listed.is(StatusCode::kCorruption)) return listed;
  if (arguments.size() > 1 || found.empty()) {
    MarkedCuts cuts;
    for (const std::string& folder : arguments.words()) ASHLAR_TRY(read_marks(env, folder, &cuts));
    if (arguments.size() > 1 || !cuts.empty()) return cluster_backups(session, arguments, cuts);
  }
  const bool is_mixed = std::any_of(found.begin(), found.end(), [&](const BackupInfo& each) {
    return each.database_id != found.front().database_id;
  });
  for (const BackupInfo& each : found) {
    const std::string whose =
        is_mixed ? ", of database " + database_name(each.database_id) : std::string();
    out.result(line_of(each) + whose, json_of(each, false));
  }
  ASHLAR_TRY(print_periods(env, arguments[0], out));
  if (!arguments.has("--verify")) {
    ASHLAR_TRY(listed);
    return !found.empty();
  }
  Result<std::vector<std::string>> problems = std::vector<std::string>();
  check_beside_pruning(env, arguments[0], [&] {
    problems = verify_folder(env, arguments[0]);
    return !problems.ok() || problems->empty();
  });
  ASHLAR_TRY(problems.status());
  if (problems->empty() && found.empty()) {
    return Status::not_found(fmt::format("{} has no backups", arguments[0]));
  }
  return print_problems(out, *problems);
}

Result<uint64_t> restore_time_us(std::string_view text) {
  const auto now = std::chrono::system_clock::now();
  ASHLAR_TRY_ASSIGN(auto moment, parse_moment(text, now));
  if (is_duration(text)) moment = now - (moment - now);
  const auto us =
      std::chrono::duration_cast<std::chrono::microseconds>(moment.time_since_epoch()).count();
  if (us < 0) return Status::invalid_argument("--to lies before 1970");
  return static_cast<uint64_t>(us);
}

Result<std::optional<uint64_t>> database_option(const Arguments& arguments) {
  if (!arguments.has("--database")) return std::optional<uint64_t>();
  const std::string_view text = arguments.value("--database");
  uint64_t id = 0;
  std::from_chars(text.begin(), text.end(), id, 16);
  if (database_name(id) == text) return std::optional(id);
  return Status::invalid_argument(fmt::format(
      "--database takes the 16 hexadecimal digits that 'ashlar backups' shows, not '{}'", text));
}

// As a POSIX shell and ours both read it.
std::string path_word(std::string_view path) {
  if (path.find_first_of(" \t\"$&()*;<>?[\\`{|") == path.npos) return quote_word(path);
  return path.contains('\'') ? quote_word(path) : fmt::format("'{}'", path);
}

std::string restore_command(const Arguments& arguments, const RestoreAdvice& advice) {
  std::string command =
      fmt::format("run: ashlar restore {} {}", path_word(arguments[0]), path_word(arguments[1]));
  command += advice.database_id ? " --database " + database_name(*advice.database_id)
                                : fmt::format(" --backup {}", advice.number);
  if (!advice.to_us) return command;
  if (arguments.has("--archive"))
    command += " --archive " + path_word(arguments.value("--archive"));
  const bool has_time = advice.database_id ? arguments.has("--to") : advice.to_us != UINT64_MAX;
  return has_time ? command + " --to " + utc_text(*advice.to_us, 6) : command;
}

Outcome restore(Session& session, const Arguments& arguments) {
  RestoreOptions options;
  options.env = session.options().env;
  options.memory_budget = session.options().memory_budget;
  options.log_archive = std::string(arguments.value("--archive"));
  ASHLAR_TRY_ASSIGN(options.number, arguments.count("--backup", 0));
  if (arguments.has("--to")) {
    ASHLAR_TRY_ASSIGN(options.to_us, restore_time_us(arguments.value("--to")));
  }
  ASHLAR_TRY_ASSIGN(const std::optional<uint64_t> database, database_option(arguments));
  std::optional<ProgressBar> bar(std::in_place, stderr, "restore", "steps");
  uint64_t steps = 0;
  const auto progress = [&](uint64_t done, uint64_t total) {
    bar->update(done, total, ++steps);
    return !interrupted();
  };
  ASHLAR_TRY_ASSIGN(
      const RestoreReport report,
      restore_backup_with_progress(arguments[0], arguments[1], options,
                                   std::bind_front(restore_command, std::cref(arguments)), progress,
                                   database));
  bar.reset();
  JsonObject json;
  json.raw("backup", json_of(report.backup, false));
  json.add("commits_replayed", report.commits_replayed);
  json.add("reached", std::string_view(utc_text(report.reached_us)));
  std::string text = fmt::format("restored backup {:06} of {}", report.backup.number,
                                 utc_text(report.backup.taken_us));
  if (options.to_us || report.commits_replayed > 0) {
    text += fmt::format(" and {} behind it, up to {}",
                        human_count(report.commits_replayed, "commit", "commits"),
                        utc_text(report.reached_us));
  }
  session.out().result(text, json.finish());
  return true;
}

Outcome repair_database(Session& session, const Arguments& arguments) {
  if (session.path().empty()) return Status::invalid_argument("repair needs a database");
  RepairOptions options;
  options.leave_out_doubtful = arguments.has("--leave-out-doubtful");
  options.compression = session.options().compression;
  options.memory_budget = session.options().memory_budget;
  options.env = session.options().env;
  RepairReport report;
  LockWait wait(session.path(), session.options());
  Status repaired;
  do {
    repaired = ashlar::repair(session.path(), arguments[0], options, &report);
  } while (wait.should_retry(repaired));
  ASHLAR_TRY(repaired);
  if (session.out().json()) {
    session.out().line(report.to_json());
  } else {
    session.out().bytes(report.to_text());
  }
  return report.complete();
}

}  // namespace

std::vector<Command> backup_commands() {
  constexpr std::string_view kGroup = "Copies";
  return {
      {.name = "checkpoint",
       .group = kGroup,
       .synopsis = "FOLDER",
       .summary = "Make a copy of the database as it is now, in a new folder.",
       .details =
           "Tables are linked where the file system can, so that it takes little room. Writers\n"
           "may go on meanwhile. The copy is a database of its own.",
       .minimum_words = 1,
       .maximum_words = 1,
       .needs_folder = true,
       .run = checkpoint},
      {.name = "backup",
       .group = kGroup,
       .synopsis = "FOLDER",
       .summary = "Add a backup to a folder of backups.",
       .details =
           "Only what no earlier backup there has is copied. With --follow it goes on beside the\n"
           "application or server until it is interrupted, and any second can be restored.\n"
           "For a cluster's URL, leave out FOLDER: the nodes write to their --backup-dir.",
       .maximum_words = 1,
       .options = {{"--follow", "", "also copy each new commit, within about a second"},
                   {"--every", "TIME", "repeat the backup: 1h; with --follow, 1d unless given"},
                   {"--keep", "N|TIME", "remove all but N backups, or what a period needs: 7d"},
                   {"--after", "COMMAND", "run this shell command after each change, to upload"},
                   {"--metrics", "FILE", "write the backup's time there, for Prometheus"}},
       .access = Access::kNone,
       .run = backup},
      {.name = "backups",
       .group = kGroup,
       .synopsis = "FOLDER...",
       .summary = "List the backups in a folder, and the periods that can be restored.",
       .details =
           "To be rid of one, remove its folder; the next backup removes what nothing needs\n"
           "any more. With --verify the exit code is 9 if there are problems; the next backup\n"
           "replaces what was damaged, if the database still has it.\n"
           "For a cluster, name the backup folder of every node.",
       .minimum_words = 1,
       .maximum_words = SIZE_MAX,
       .options = {{"--verify", "", "read every byte, compare checksums and look for gaps"}},
       .access = Access::kNone,
       .run = backups},
      {.name = "restore",
       .group = kGroup,
       .synopsis = "FOLDER DB",
       .summary = "Make a database of a backup.",
       .details =
           "DB must be new or empty. With --to the latest backup that is old enough is brought\n"
           "forward by the commits of backup --follow, or the archived log (--log-archive).\n"
           "Without --to and --backup, all commits of backup --follow are replayed.\n"
           "TIME is 2030-01-31T12:00:00Z, '2030-01-31 14:00:00+02:00', @SECONDS or\n"
           "10m, which means ten minutes ago. If commits may be missing, it restores nothing,\n"
           "and prints the command that restores what there is.",
       .minimum_words = 2,
       .maximum_words = 2,
       .options = {{"--backup", "N", "that backup instead of the latest"},
                   {"--to", "TIME", "the last state that is not younger"},
                   {"--database", "ID", "which one, if the folder has backups of several"},
                   {"--archive", "FOLDER",
                    "replay this archived log; with --to, FOLDER/log unless given"}},
       .access = Access::kNone,
       .run = restore},
      {.name = "repair",
       .group = kGroup,
       .synopsis = "FOLDER",
       .summary = "Save what can be saved of a damaged database into a new folder.",
       .details =
           "Says what is lost, by key range; the exit code is 1 if anything is. The damaged\n"
           "database is not changed. A collection that lost records is rebuilt from the rest.",
       .minimum_words = 1,
       .maximum_words = 1,
       .options = {{"--leave-out-doubtful", "", "leave out what may be an older value"}},
       .access = Access::kNone,
       .needs_folder = true,
       .run = repair_database},
  };
}

}  // namespace ashlar::tools
