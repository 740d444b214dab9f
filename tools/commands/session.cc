#include "tools/commands/session.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <memory>
#include <new>
#include <thread>

#include "base/try.h"
#include "tools/io/exit_code.h"
#include "tools/io/interrupt.h"
#include "tools/io/words.h"

namespace ashlar::tools {

namespace {

constexpr std::string_view kBlanks = " \t\r\n";

Status usage_error(const Command& command, std::string_view reason) {
  return Status::invalid_argument(
      fmt::format("{}: {}\nusage: {}", command.name, reason, usage_of(command)));
}

std::vector<CommandOption> known_options(const Command& command) {
  std::vector<CommandOption> known = command.options;
  known.insert(known.end(), common_options().begin(), common_options().end());
  return known;
}

}  // namespace

Session::Session(std::string path, Options options, bool json)
    : path_(std::move(path)), options_(std::move(options)), out_(json) {}

Session::~Session() {
  abandon_transaction();
}

void Session::abandon_transaction() {
  if (!in_transaction_) return;
  (void)rollback();
  out_.note("the open transaction is rolled back");
}

int Session::close(int code) {
  abandon_transaction();
  const Status closed = Database::close(std::move(database_));
  if (closed.ok()) return code;
  const bool has_failed = code > kExitNo;
  // kReadOnly repeats an earlier failure.
  if (!has_failed || !closed.is(StatusCode::kReadOnly)) out_.failure(closed, "closing");
  return has_failed ? code : exit_code(closed);
}

Status Session::begin(TransactionOptions options) {
  // So that the first write is refused, and not the commit.
  options.read_only = options.read_only || options_.read_only;
  ASHLAR_TRY(database_->begin_transaction(options));
  in_transaction_ = true;
  read_only_transaction_ = options.read_only;
  return {};
}

Status Session::commit() {
  in_transaction_ = false;
  return database_->commit();
}

Status Session::rollback() {
  in_transaction_ = false;
  return database_->rollback();
}

Status Session::open(Access access) {
  if (access == Access::kNone) return {};
  // A transaction ends with its database, which refuses what it can't do.
  if (in_transaction_) return {};
  const bool may_write = !read_only_view_ || options_.read_only;
  const bool suits = database_ != nullptr && (access == Access::kRead || may_write);
  if (suits && !(follows_others_ && database_->is_outdated())) return {};
  if (path_.empty()) return Status::invalid_argument("no database is named: ashlar DB COMMAND");
  database_.reset();
  Options options = options_;
  options.read_only = options.read_only || access == Access::kRead;
  options.create_if_missing = options.create_if_missing && !options.read_only;
  // Shows what opening warns of, such as commits that it dropped from the log.
  const auto is_opening = std::make_shared<bool>(true);
  const std::thread::id opener = std::this_thread::get_id();
  options.logger = [this, is_opening, opener](LogLevel level, std::string_view message) {
    if (level != LogLevel::kWarning || std::this_thread::get_id() != opener || !*is_opening) return;
    out_.note(fmt::format("warning: {}", message));
  };
  auto opened = Database::open(path_, options);
  *is_opening = false;
  database_missing_ = opened.status().is(StatusCode::kNotFound);
  if (!opened.ok()) return std::move(opened).status();
  database_ = std::move(opened).value();
  read_only_view_ = options.read_only;
  return {};
}

Status Session::reopen() {
  database_.reset();
  return open(Access::kRead);
}

Outcome Session::dispatch(const Command& command, const Result<Arguments>& parsed) {
  if (!parsed.ok()) return usage_error(command, parsed.status().message());
  const Arguments& arguments = *parsed;
  if (arguments.has("--json")) out_.set_json(true);
  if (arguments.has("--help")) {
    out_.bytes(help_for(command));
    return true;
  }
  if (arguments.size() < command.minimum_words) return usage_error(command, "too few arguments");
  if (arguments.size() > command.maximum_words) return usage_error(command, "too many arguments");
  ASHLAR_TRY(open(command.access));
  return command.run(*this, arguments);
}

int Session::run(const std::vector<std::string>& words) {
  const std::string name = decode_argument(words.front());
  const Command* command = find_command(name);
  if (command == nullptr) return run_command(name, Status(), {});
  std::vector<std::string> arguments;
  std::string text;
  for (std::size_t i = 1; i < words.size(); ++i) {
    arguments.push_back(decode_argument(words[i]));
    text += (text.empty() ? "" : " ") + (words[i].empty() ? "\"\"" : words[i]);
  }
  const auto known = known_options(*command);
  return run_command(
      name,
      command->takes_text ? Arguments::parse_text(text, known) : Arguments::parse(arguments, known),
      {});
}

int Session::run_line(std::string_view line, std::string_view where) {
  const std::size_t begin = line.find_first_not_of(kBlanks);
  const std::size_t end = std::min(line.find_first_of(kBlanks, begin), line.size());
  const Command* command = find_command(line.substr(begin, end - begin));
  if (command != nullptr && command->takes_text) {
    return run_command(command->name,
                       Arguments::parse_text(line.substr(end), known_options(*command)), where);
  }
  const auto words = split_words(line);
  if (!words.ok()) {
    out_.failure(words.status(), where);
    return exit_code(words.status());
  }
  command = find_command(words->front());
  if (command == nullptr) return run_command(words->front(), Status(), where);
  return run_command(words->front(),
                     Arguments::parse({words->begin() + 1, words->end()}, known_options(*command)),
                     where);
}

int Session::run_command(std::string_view name, const Result<Arguments>& arguments,
                         std::string_view where) {
  const bool json = out_.json();
  const Command* command = find_command(name);
  Outcome outcome =
      Status::invalid_argument(fmt::format("there is no command '{}'; 'help' lists them", name));
  try {
    if (command != nullptr) outcome = dispatch(*command, arguments);
  } catch (const std::bad_alloc&) {
    outcome = Status::out_of_memory("not enough memory for this command");
  }
  const Status shown = out_.flush();
  if (outcome.ok() && !shown.ok() && !interrupted()) outcome = shown;
  if (!outcome.ok()) out_.failure(name_interrupt(outcome.status()), where);
  out_.set_json(json);
  if (outcome.ok()) return *outcome ? kExitOk : kExitNo;
  return database_missing_ ? kExitNoDatabase : exit_code(outcome.status());
}

std::string Session::prompt() const {
  auto folder = std::filesystem::path(path_).lexically_normal();
  if (!folder.has_filename()) folder = folder.parent_path();
  return fmt::format("{}{}> ", folder.filename().string(), in_transaction_ ? "*" : "");
}

}  // namespace ashlar::tools
