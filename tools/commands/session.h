// What commands work on: the database, opened when it is first needed, and the output.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "ashlar/database.h"
#include "tools/backend/backend.h"
#include "tools/backend/idle_handover.h"
#include "tools/commands/command.h"
#include "tools/commands/dialect.h"
#include "tools/output/output.h"
#include "tools/remote/target.h"

namespace ashlar::tools {

// Lives as long as the program runs. Threads: one.
class Session {
 public:
  // `path` is the database's folder; empty when the command line names none.
  Session(std::string path, Options options, bool json);
  // On a server. Of the options, only read_only counts.
  Session(Target server, const Options& options, bool json);
  // Rolls back an open transaction.
  ~Session();
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  bool is_remote() const { return server_.has_value(); }
  const std::optional<Target>& server() const { return server_; }
  // kInvalidArgument, which names the command, on a server.
  Status require_folder(std::string_view command) const;
  // The folder, or the server's URL without its password.
  const std::string& path() const { return path_; }
  const Options& options() const { return options_; }
  const Output& out() const { return out_; }

  // Opens the database unless it is open: read-only, so that others can write, until a command
  // writes; from then on it stays open for writing.
  Status open(Access access);
  bool is_open() const { return backend_ != nullptr; }
  // Whether what is open is a read-only view, which reopen() brings up to date.
  bool is_read_only_view() const { return read_only_view_; }
  Status reopen();
  // Before long work on a folder that is open for writing: lets other processes connect to it.
  Status share_folder();
  // Rolls back an open transaction and closes the database. Returns the program's exit code:
  // `code`, unless that reports no failure and acknowledged writes may be lost.
  int close(int code);
  // Needed around a use of the database outside a command.
  IdleHandover::Use keep_open() { return handover_.use(); }
  // Must be open.
  Backend& backend() { return *backend_; }
  Database& db() { return *database_; }

  // The transaction that all commands belong to while it is open. Errors as of Database.
  Status begin(TransactionOptions options);
  Status commit();
  Status rollback();

  bool in_transaction() const { return in_transaction_; }
  // Whether there is an open transaction that may have written.
  bool has_uncommitted() const { return in_transaction_ && !read_only_transaction_; }

  // Run one command and print what comes of it; `where` is put in front of an error. Return the
  // exit code. The first takes the words of the process's command line, as the calling shell passed
  // them; the second a line as it was typed, which is not blank.
  int run(const std::vector<std::string>& words);
  int run_line(std::string_view line, std::string_view where = {});
  // For those two: checks the arguments, opens the database and runs the command.
  Outcome execute(const Command& command, const Result<Arguments>& parsed);
  // Prints advice on standard error after the current command's result or error.
  void hint(std::string_view text) { hints_.emplace_back(text); }
  // For the notes on a server's replies, such as which nodes they cover.
  void show_server_notes(bool shows) { shows_server_notes_ = shows; }
  Dialect& dialect() { return dialect_; }
  // From now on each command sees what others have written before it, which takes another opening
  // if they have. Otherwise all of them see one moment, until one writes.
  void follow_others() { follows_others_ = true; }
  // The commands come from a script, which keeps other commands out once it has written.
  void mark_as_script() { is_script_ = true; }

  // Ends the shell after this command.
  void leave() { leaving_ = true; }
  bool leaving() const { return leaving_; }

  // What the shell shows in front of the cursor: the folder, and a star in a transaction.
  std::string prompt() const;

 private:
  void abandon_transaction();
  void leave_folder();
  Status connect(const Target& server);
  Status check_places(const Command& command, const Arguments& arguments) const;
  // Runs one statement, prints its error and hints, and returns the exit code.
  int report(const std::function<Outcome()>& statement, std::string_view where);
  Result<std::unique_ptr<Database>> open_database(Options options);

  std::string path_;
  Options options_;
  Output out_;
  std::optional<Target> server_;
  std::unique_ptr<Database> database_;
  std::unique_ptr<Backend> backend_;
  Dialect dialect_;
  std::vector<std::string> hints_;
  bool follows_others_ = false;
  bool read_only_view_ = false;
  bool database_missing_ = false;
  bool in_transaction_ = false;
  bool read_only_transaction_ = false;
  bool leaving_ = false;
  bool is_script_ = false;
  bool shows_server_notes_ = true;
  std::shared_ptr<void> exclusion_;
  bool has_left_folder_ = false;
  Status failure_of_leaving_;
  IdleHandover handover_{[this] { return !in_transaction_; }, [this] { leave_folder(); }};
};

}  // namespace ashlar::tools
