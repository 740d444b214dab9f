#include "tools/command_line.h"

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <iostream>
#include <map>
#include <sstream>
#include <utility>

#include "base/try.h"
#include "tools/commands/command.h"
#include "tools/commands/habits.h"
#include "tools/commands/suggestions.h"
#include "tools/format/text.h"
#include "tools/format/units.h"
#include "tools/input/backslashes.h"
#include "tools/output/exit_code.h"
#include "tools/output/output.h"

namespace ashlar::tools {

namespace {

// CLI11's check of a value that one of our parsers reads: an empty text means that it is fine.
template <typename Value>
CLI::Validator readable_by(Result<Value> (*parse)(std::string_view)) {
  return CLI::Validator(
      [parse](std::string& text) {
        const auto value = parse(text);
        return value.ok() ? std::string() : std::string(value.status().message());
      },
      "");
}

// What is typed, before it is turned into a CommandLine.
struct Typed {
  std::string memory;
  std::string durability = "disk";
  std::string compression = "lz4";
  std::string wait;
  bool no_create = false;
  TargetOptions server;
  std::string timeout;
};

constexpr char kServerGroup[] = "With a URL";

void declare_server_options(CLI::App& app, Typed& typed) {
  const auto add = [&](const char* name, const char* type, std::string& value, const char* help) {
    return app.add_option(name, value, help)->type_name(type)->group(kServerGroup);
  };
  net::TlsSettings& tls = typed.server.tls;
  add("--user", "NAME", typed.server.user, "log in as this user (default)");
  add("--password-file", "FILE", typed.server.password_file,
      "its first line is the password (ASHLAR_PASSWORD)");
  add("--tls-ca-file", "FILE", tls.ca_file, "trust these authorities (the system's)");
  add("--tls-cert-file", "FILE", tls.certificate_file, "present this client certificate");
  add("--tls-key-file", "FILE", tls.key_file, "the certificate's private key");
  add("--timeout", "TIME", typed.timeout, "for each reply; 0s: none (30s; none for queries)")
      ->check(readable_by(parse_duration));
}

void declare(CLI::App& app, CommandLine& line, Typed& typed) {
  app.set_version_flag("--version", "ashlar " ASHLAR_VERSION, "print the version");
  app.set_help_flag("-h,--help", "print this help");
  app.add_option(
      "DB", line.path,
      "folder of the database, or a server: redis://HOST:PORT, rediss://… or unix:///PATH");
  app.add_option("--memory", typed.memory,
                 "memory that the engine may use: 64M, 4G (a quarter of the machine's)")
      ->type_name("SIZE")
      ->check(readable_by(parse_bytes));
  app.add_option("--durability", typed.durability, "when a write is done: disk or process (disk)")
      ->type_name("WHEN")
      ->check(CLI::IsMember({"disk", "process"}));
  app.add_option("--compression", typed.compression, "none, lz4, snappy or zstd (lz4)")
      ->type_name("KIND")
      ->check(CLI::IsMember({"none", "lz4", "snappy", "zstd"}));
  app.add_option("--log-archive", line.options.log_archive,
                 "keep the log there, to restore any moment")
      ->type_name("FOLDER");
  app.add_option("--wait", typed.wait, "wait so long for another writer to finish: 500ms, 30s (0)")
      ->type_name("TIME")
      ->check(readable_by(parse_duration));
  app.add_flag("--read-only", line.options.read_only, "write nothing; works beside a live writer");
  app.add_flag("--no-create", typed.no_create, "fail when there is no database");
  app.add_flag("--json", line.json, "print results as JSON");
  declare_server_options(app, typed);
  app.footer(
      [] { return "\nCommands (ashlar DB COMMAND --help describes one):\n\n" + help_overview(); });
  app.prefix_command();
}

void apply(const Typed& typed, Options* options) {
  const std::map<std::string, Compression> compressions = {{"none", Compression::kNone},
                                                           {"lz4", Compression::kLz4},
                                                           {"snappy", Compression::kSnappy},
                                                           {"zstd", Compression::kZstd}};
  if (!typed.memory.empty()) options->memory_budget = *parse_bytes(typed.memory);
  options->durability = typed.durability == "disk" ? Durability::kDisk : Durability::kProcess;
  options->compression = compressions.at(typed.compression);
  options->create_if_missing = !typed.no_create;
  if (!typed.wait.empty()) options->lock_wait = *parse_duration(typed.wait);
  options->log_archive = expand_home(options->log_archive);
}

Status choose_server(const CLI::App& app, Typed typed, CommandLine* line) {
  if (is_mistaken_url(line->path)) return client::Url::parse({}, 0).status();
  if (!client::is_url(line->path)) {
    for (const CLI::Option* const option : app.get_options()) {
      if (option->get_group() != kServerGroup || option->count() == 0) continue;
      return Status::invalid_argument(fmt::format(
          "{} before the command is for a server's URL, not a folder", option->get_name()));
    }
    return {};
  }
  if (app.count("--log-archive") > 0) {
    return Status::invalid_argument(
        "--log-archive has no effect on a server's URL; leave it out, and run 'ashlar FOLDER "
        "backup BACKUPS --follow' on the server's host");
  }
  for (const char* const name : {"--memory", "--durability", "--compression"}) {
    if (app.count(name) > 0) fmt::print(stderr, "note: {} has no effect on a server\n", name);
  }
  TargetOptions& options = typed.server;
  for (std::string* const path : {&options.password_file, &options.tls.ca_file,
                                  &options.tls.certificate_file, &options.tls.key_file}) {
    *path = expand_home(*path);
  }
  if (!typed.timeout.empty()) options.timeout = *parse_duration(typed.timeout);
  ASHLAR_TRY_ASSIGN(line->server, make_target(line->path, options));
  return {};
}

// `ashlar help set` and `ashlar inspect FILE` name no database; a folder that has a command's name
// is reached as ./help.
void take_command_from_path(CommandLine* line) {
  const Command* command = find_command(line->path);
  if (command == nullptr || command->access != Access::kNone) return;
  line->words.insert(line->words.begin(), line->path);
  line->path.clear();
}

}  // namespace

std::optional<CommandLine> parse_command_line(int argc, const char* const* argv, int* exit_code) {
  CLI::App app("An embedded key-value database: shell and commands.", "ashlar");
  CommandLine line;
  Typed typed;
  try {
    declare(app, line, typed);
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    const bool asked_for = error.get_exit_code() == 0;
    std::ostringstream message;
    app.exit(error, std::cout, message);
    std::cerr << for_terminal(client::hide_passwords(message.str()));
    *exit_code = asked_for ? kExitOk : kExitUsage;
    return std::nullopt;
  }
  if (line.path.empty()) {
    fmt::print(stderr,
               "ashlar: no database is named\nusage: ashlar [OPTIONS] DB [COMMAND …]\n"
               "'ashlar --help' lists options and commands\n");
    *exit_code = kExitUsage;
    return std::nullopt;
  }
  line.words = app.remaining();
  take_command_from_path(&line);
  line.path = expand_home(line.path);
  // Where a command is expected; its own options stand behind it.
  if (!line.words.empty() && line.words.front().starts_with('-')) {
    const std::string& option = line.words.front();
    fmt::print(stderr, "ashlar: unknown option {}{}\n'ashlar --help' lists them\n",
               for_terminal(excerpt(client::hide_passwords(option))),
               did_you_mean(option.substr(0, option.find('=')),
                            {std::begin(kProgramOptions), std::end(kProgramOptions)}));
    *exit_code = kExitUsage;
    return std::nullopt;
  }
  apply(typed, &line.options);
  if (const Status chosen = choose_server(app, std::move(typed), &line); !chosen.ok()) {
    Output(line.json).failure(chosen);
    *exit_code = kExitUsage;
    return std::nullopt;
  }
  return line;
}

}  // namespace ashlar::tools
