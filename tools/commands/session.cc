#include "tools/commands/session.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <memory>
#include <new>
#include <thread>
#include <utility>

#include "api/database_internals.h"
#include "ashlar/call_scope.h"
#include "base/status_subcode.h"
#include "base/try.h"
#include "connect/shared_folder.h"
#include "tools/backend/folder_backend.h"
#include "tools/commands/hints.h"
#include "tools/commands/statement.h"
#include "tools/input/interrupt.h"
#include "tools/input/words.h"
#include "tools/output/exit_code.h"
#include "tools/remote/remote_backend.h"

namespace ashlar::tools {

namespace {

// How often the shell looks for Control-C while it waits for a lock.
constexpr std::chrono::milliseconds kLockWaitSlice{200};

Status usage_error(const Command& command, std::string_view reason) {
  return Status::invalid_argument(
      fmt::format("{}: {}\nusage: {}", command.name, reason, usage_of(command)));
}

Status with_url_of_holder(const Status& failure, const std::string& folder) {
  const std::optional<std::string> url = url_of_holder(folder, failure);
  if (!url) return failure;
  const std::string reason = is_locked_out(failure) ? std::string(failure.message())
                                                    : folder + " belongs to a cluster's node";
  return Status::busy(
      fmt::format("{}; ashlar-server holds it, so use 'ashlar {} COMMAND'", reason, *url));
}

Status without_passwords(const Status& failure) {
  return failure.with_message(client::hide_passwords(failure.message()));
}

}  // namespace

Session::Session(std::string path, Options options, bool json)
    : path_(std::move(path)), options_(std::move(options)), out_(json) {}

Session::Session(Target server, const Options& options, bool json)
    : Session(server.url.to_string(), options, json) {
  server_ = std::move(server);
}

Session::~Session() {
  abandon_transaction();
}

void Session::abandon_transaction() {
  if (!in_transaction_) return;
  (void)rollback();
  out_.note("the open transaction is rolled back");
}

void Session::leave_folder() {
  backend_.reset();
  Status closed = Database::close(std::move(database_));
  if (!closed.ok()) failure_of_leaving_ = std::move(closed);
  exclusion_.reset();
  has_left_folder_ = true;
}

int Session::close(int code) {
  handover_.stop();
  abandon_transaction();
  leave_folder();
  const Status& closed = failure_of_leaving_;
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
  if (server_) return is_open() ? Status() : connect(*server_);
  const bool may_write = !read_only_view_ || options_.read_only;
  const bool suits = database_ != nullptr && (access == Access::kRead || may_write);
  if (suits && !((follows_others_ || has_left_folder_) && database_->is_outdated())) return {};
  if (path_.empty()) return Status::invalid_argument("no database is named: ashlar DB COMMAND");
  handover_.stop();
  backend_.reset();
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
  const bool excludes = is_script_ && !options.read_only;
  const auto while_opening = excludes ? keep_commands_out(path_) : nullptr;
  auto opened = open_database(std::move(options));
  exclusion_ = excludes && opened.ok() ? keep_commands_out(path_) : nullptr;
  *is_opening = false;
  Status status = opened.ok() ? Status() : with_url_of_holder(opened.status(), path_);
  database_missing_ = status.is(StatusCode::kNotFound);
  if (!status.ok()) return status;
  database_ = std::move(opened).value();
  backend_ = make_folder_backend(*database_);
  read_only_view_ = options_.read_only || access == Access::kRead;
  if (!read_only_view_ && !DatabaseInternals::is_connected(*database_)) {
    remove_stale_url(path_);
    handover_.watch(path_);
  }
  return {};
}

Status Session::connect(const Target& server) {
  Target settings = server;
  settings.is_read_only = options_.read_only;
  settings.on_note = [this](const std::string& message) {
    if (shows_server_notes_) out_.note(message);
  };
  const auto pool = std::make_shared<remote::Server>(std::move(settings));
  auto connected = DatabaseInternals::connect([pool] { return pool; }, path_, options_);
  if (connected.status().subcode() == StatusSubcode::kPasswordRequired) {
    hint("'ashlar --password-file FILE URL ...' or the variable ASHLAR_PASSWORD gives it");
  } else if (connected.status().subcode() == StatusSubcode::kUntrustedCertificate) {
    hint("'ashlar --tls-ca-file FILE URL ...' names the authority that signed it");
  }
  ASHLAR_TRY(connected.status());
  database_ = *std::move(connected);
  backend_ = std::make_unique<on_server::RemoteBackend>(*database_, pool, server);
  return {};
}

Status Session::require_folder(std::string_view command) const {
  if (!is_remote()) return {};
  const bool is_copy = command == "backup" || command == "checkpoint";
  return Status::invalid_argument(fmt::format(
      "{0} needs the database's folder, not a URL: run 'ashlar FOLDER {0}' on the server's host{1}",
      command, is_copy ? ", or send the server BGSAVE" : ""));
}

// Commands that take folders as arguments would create one named "redis:".
Status Session::check_places(const Command& command, const Arguments& arguments) const {
  if (command.needs_folder) ASHLAR_TRY(require_folder(command.name));
  const bool takes_folders = command.group == find_command("backup")->group;
  const auto is_no_folder = [](const std::string& word) {
    return client::is_url(word) || is_mistaken_url(word);
  };
  if (!takes_folders || std::ranges::none_of(arguments.words(), is_no_folder)) return {};
  return Status::invalid_argument(fmt::format("{} takes folders, not URLs", command.name));
}

Result<std::unique_ptr<Database>> Session::open_database(Options options) {
  // Outside the interactive shell a signal ends the process, and with it the wait.
  for (auto left = options_.lock_wait;;) {
    options.lock_wait = follows_others_ ? std::min(left, kLockWaitSlice) : left;
    left -= options.lock_wait;
    auto opened = open_folder(path_, options);
    if (!is_locked_out(opened.status())) return opened;
    if (url_of_holder(path_, opened.status()) && left.count() == 0) return opened;
    if (options_.lock_wait.count() == 0) hint("'ashlar --wait 30s DB ...' waits for the lock");
    if (left.count() == 0) return opened;
    if (interrupted()) return interrupted_error();
  }
}

Status Session::reopen() {
  handover_.stop();
  backend_.reset();
  database_.reset();
  return open(Access::kRead);
}

Status Session::share_folder() {
  if (DatabaseInternals::is_connected(*database_) || in_transaction_ || is_script_ ||
      options_.read_only)
    return {};
  handover_.stop();
  leave_folder();
  ASHLAR_TRY(failure_of_leaving_);
  ASHLAR_TRY_ASSIGN(database_, sharing::connect_to_folder(path_, {.database = options_}, true));
  backend_ = make_folder_backend(*database_);
  return {};
}

Outcome Session::execute(const Command& command, const Result<Arguments>& parsed) {
  if (!parsed.ok()) return usage_error(command, parsed.status().message());
  const Arguments& arguments = *parsed;
  if (arguments.has("--json")) out_.set_json(true);
  if (arguments.has("--help")) {
    out_.bytes(help_for(command));
    return true;
  }
  if (command.name == "import") hint_aof_folder(*this, arguments);
  if (arguments.size() < command.minimum_words) return usage_error(command, "too few arguments");
  if (arguments.size() > command.maximum_words) return usage_error(command, "too many arguments");
  ASHLAR_TRY(check_places(command, arguments));
  ASHLAR_TRY(open(command.access));
  Outcome outcome = command.run(*this, arguments);
  const bool is_misread_prefix = outcome.status().subcode() == StatusSubcode::kMisreadPrefix;
  if (outcome.ok() ? !*outcome || prints_without_matches(command.name)
                   : outcome.status().is(StatusCode::kNotFound) || is_misread_prefix) {
    if (is_open()) hint_why_nothing(*this, command.name, arguments);
  } else if (!outcome.ok() && command.takes_text && arguments.size() > 0) {
    hint_missing_where(*this, command.name, arguments[0]);
  }
  return outcome;
}

int Session::run(const std::vector<std::string>& words) {
  if (resolve_command(decode_argument(words.front())) == nullptr) {
    if (resolve_command(path_) != nullptr) hint("the database comes first: ashlar DB COMMAND");
    // A call, or a command with its arguments in one word.
    if (words.size() == 1 && !is_blank_line(words.front())) return run_line(words.front());
  }
  return report([&] { return run_words(*this, words); }, {});
}

int Session::run_line(std::string_view line, std::string_view where) {
  int code = kExitOk;
  do {
    code = report([&] { return run_statement(*this, &line); }, where);
  } while (code <= kExitNo && !leaving_ && !is_blank_line(line));
  return code;
}

int Session::report(const std::function<Outcome()>& statement, std::string_view where) {
  const auto use = keep_open();
  const CallScope scope(is_remote() ? nullptr : +[] { return !interrupted(); });
  const bool json = out_.json();
  Outcome outcome = true;
  try {
    outcome = statement();
  } catch (const std::bad_alloc&) {
    outcome = Status::out_of_memory("not enough memory for this command");
  }
  // Scripts know an unknown outcome as an I/O error.
  if (outcome.status().is(StatusCode::kUncertain)) {
    outcome = Status::io_error(std::string(outcome.status().message()));
  }
  const Status shown = out_.flush();
  if (outcome.ok() && !shown.ok() && !interrupted()) outcome = shown;
  if (!outcome.ok()) out_.failure(without_passwords(name_interrupt(outcome.status())), where);
  for (const std::string& text : std::exchange(hints_, {})) {
    // An error in JSON is for a program, which expects nothing after it.
    if (!outcome.ok() && out_.json()) break;
    out_.note(fmt::format("hint: {}{}{}", where, where.empty() ? "" : ": ",
                          client::hide_passwords(text)));
  }
  out_.set_json(json);
  if (outcome.ok()) return *outcome ? kExitOk : kExitNo;
  return database_missing_ ? kExitNoDatabase : exit_code(outcome.status());
}

std::string Session::prompt() const {
  if (server_) return fmt::format("{}{}> ", server_->url.place(), in_transaction_ ? "*" : "");
  auto folder = std::filesystem::path(path_).lexically_normal();
  if (!folder.has_filename()) folder = folder.parent_path();
  return fmt::format("{}{}> ", folder.filename().string(), in_transaction_ ? "*" : "");
}

}  // namespace ashlar::tools
