#include "tools/server/flags.h"

#include <CLI/CLI.hpp>

#include "tools/server/redis_hints.h"

namespace ashlar::redis {
namespace {

void declare_setting(CLI::App& app, const SettingSpec& spec, SettingValues* values) {
  const std::string flag = "--" + spec.name;
  const auto take = [&spec, flag, values](const std::string& text) {
    (*values)[spec.name] = {text, flag};
  };
  if (spec.value_name.empty()) {
    app.add_flag_callback(flag, [take] { take("true"); }, spec.help)->disable_flag_override();
    return;
  }
  CLI::Option* option = app.add_option_function<std::string>(flag, take, spec.help);
  option->type_name(spec.value_name);
  if (spec.is_list) option->join(',');
}

void declare_restore(CLI::App& app, Flags* flags) {
  CLI::App* const command = app.add_subcommand(
      "restore", "restore an ASH.CLUSTER BACKUP into the new --dir of a cluster's founder");
  command->fallthrough();
  command->add_option("--from", flags->restored_folders, "the nodes' backup folders")
      ->type_name("FOLDER")
      ->required();
  command->add_option("--backup", flags->restored_cut, "the backup to take (the newest)")
      ->type_name("ID");
}

void declare_recovery(CLI::App& app, Flags* flags) {
  CLI::App* const command = app.add_subcommand(
      "recover", "after a lost quorum, make the stopped node in --dir a new cluster");
  command->fallthrough()->callback([flags] { flags->recovers = true; });
  cluster::RecoveryRequest& request = flags->recovery;
  command
      ->add_option("--from", request.other_folders,
                   "also use other survivors' folders, or restored backups")
      ->type_name("FOLDER");
  command->add_flag("--accept-lost-slots", request.accepts_lost_slots,
                    "create empty shards for slots without a copy");
  command->add_flag("--dry-run", request.is_dry_run, "only report what may be lost");
}

}  // namespace

Result<Flags> parse_flags(int argc, const char* const* argv) {
  Flags flags;
  flags.config_file = variable_for("config").text;
  CLI::App app("Serves an Ashlar database over the Redis protocol.", "ashlar-server");
  app.set_help_flag("-h,--help", "print this help");
  app.set_version_flag("--version", "ashlar-server " ASHLAR_VERSION, "print the version");
  app.add_option("--config", flags.config_file, "read settings from this TOML file")
      ->type_name("FILE");
  app.add_flag("--check-config", flags.only_checks, "check the settings and exit");
  for (const SettingSpec& spec : setting_specs()) declare_setting(app, spec, &flags.values);
  declare_recovery(app, &flags);
  declare_restore(app, &flags);
  app.get_formatter()->column_width(34);
  app.footer(
      "A setting such as --client-memory can also be given as ASHLAR_CLIENT_MEMORY, or as\n"
      "client-memory in the file. A flag overrides a variable, which overrides the file.\n"
      "recover also takes --from, --accept-lost-slots and --dry-run; see recover --help.\n"
      "restore also takes --from and --backup; see restore --help.");
  try {
    app.parse(argc, argv);
  } catch (const CLI::CallForHelp&) {
    flags.answer = app.help();
  } catch (const CLI::CallForVersion& version) {
    flags.answer = std::string(version.what()) + "\n";
  } catch (const CLI::ParseError& error) {
    std::string hints = hint_for_arguments(app.remaining());
    // Redis separates the values of these two with blanks.
    if (hints.empty() && !app.remaining().empty() && !app.remaining()[0].starts_with('-')) {
      if (app.count("--replicaof") > 0) hints += hint_for_setting("replicaof");
      if (app.count("--bind") > 0) hints += "; --bind takes addresses separated by commas";
    }
    // The message would repeat the value of an option of Redis such as --requirepass.
    const bool has_password = hints.contains("requirepass") || hints.contains("primary-password");
    const std::string problem =
        has_password ? "a password is not taken as an argument" : error.what();
    return Status::invalid_argument(problem + hints + "; see --help");
  }
  return flags;
}

}  // namespace ashlar::redis
