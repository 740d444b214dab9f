#include "tools/backup/upload_runner.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <system_error>
#include <utility>
#include <vector>

#include "base/try.h"
#include "tools/input/interrupt.h"

namespace ashlar::tools {
namespace {

// Linux allows 128 KiB for one variable.
constexpr std::size_t kMaximumUploadListBytes = std::size_t{64} << 10;
constexpr int kMergesPerUpload = 10;
constexpr std::chrono::milliseconds kUploadPoll{20};
constexpr std::chrono::seconds kFirstUploadPause{1};
constexpr std::chrono::seconds kLongestUploadPause{16};
constexpr std::chrono::seconds kUploadGrace{10};

// In a process group of its own, with its output on standard error.
Result<pid_t> spawn_shell(std::string command, std::array<std::string, 2> variables) {
  std::vector<char*> environment{variables[0].data(), variables[1].data()};
  for (char** entry = environ; *entry != nullptr; ++entry) {
    if (!std::string_view(*entry).starts_with("ASHLAR_BACKUP_F")) environment.push_back(*entry);
  }
  environment.push_back(nullptr);
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
  posix_spawn_file_actions_adddup2(&actions, STDERR_FILENO, STDOUT_FILENO);
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETPGROUP);
  std::string shell = "/bin/sh";
  std::string flag = "-c";
  const std::array<char*, 4> words{shell.data(), flag.data(), command.data(), nullptr};
  pid_t child = 0;
  const int error =
      posix_spawn(&child, shell.c_str(), &actions, &attributes, words.data(), environment.data());
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&actions);
  if (error == 0) return child;
  return Status::io_error("cannot start /bin/sh: " + std::generic_category().message(error));
}

}  // namespace

void UploadRunner::Changes::add(const Changes& later) {
  files += later.files;
  is_unlisted = is_unlisted || later.is_unlisted || files.size() > kMaximumUploadListBytes;
  if (is_unlisted) files.clear();
}

UploadRunner::UploadRunner(std::string command, std::string folder, uint64_t uploaded_us,
                           std::function<void(const Status&)> report)
    : command_(std::move(command)),
      folder_(std::move(folder)),
      report_(std::move(report)),
      uploaded_us_(uploaded_us),
      thread_([this](const std::stop_token& stop) { run(stop); }) {}

void UploadRunner::note_progress(uint64_t backed_up_us) {
  const Locked lock(mutex_);
  backed_up_us_ = backed_up_us;
  if (pending_.is_empty() && !is_running_) uploaded_us_ = backed_up_us;
  wake_.notify_all();
}

void UploadRunner::note_file(std::string_view path) {
  const Locked lock(mutex_);
  pending_.add({.files = fmt::format("{}\n", path.substr(folder_.size() + 1))});
  wake_.notify_all();
}

void UploadRunner::note_any_change() {
  const Locked lock(mutex_);
  pending_.add({.is_unlisted = true});
  wake_.notify_all();
}

// The merged files can wait if the bucket has their parts. A run over the whole folder may just be
// sending those, whatever an earlier follower has uploaded.
void UploadRunner::note_merge(uint64_t until_us) {
  const Locked lock(mutex_);
  if (!is_running_unlisted_ && uploaded_us_ > until_us && ++merges_ < kMergesPerUpload) return;
  pending_.add({.is_unlisted = true});
  wake_.notify_all();
}

uint64_t UploadRunner::uploaded_us() const {
  const Locked lock(mutex_);
  return uploaded_us_;
}

Status UploadRunner::finish() {
  std::chrono::milliseconds left = kUploadGrace;
  for (; left.count() > 0; std::this_thread::sleep_for(kUploadPoll)) {
    const Locked lock(mutex_);
    is_finishing_ = true;
    wake_.notify_all();
    if (!final_failure_.ok() || (pending_.is_empty() && !is_running_)) return final_failure_;
    if (interrupted()) left -= kUploadPoll;
  }
  thread_.request_stop();
  thread_.join();
  return Status::aborted("the --after command was stopped before it had finished");
}

void UploadRunner::run(const std::stop_token& stop) {
  UniqueLock lock(mutex_);
  for (std::chrono::seconds pause = kFirstUploadPause; !stop.stop_requested();) {
    if (pending_.is_empty()) {
      wake_.wait(lock.native(), stop,
                 [this]() ASHLAR_REQUIRES(mutex_) { return !pending_.is_empty(); });
      continue;
    }
    const Changes changes = std::exchange(pending_, {});
    const uint64_t backed_up_us = backed_up_us_;
    is_running_ = true;
    is_running_unlisted_ = changes.is_unlisted;
    if (changes.is_unlisted) merges_ = 0;
    lock.unlock();
    const Status status = run_command(changes, stop);
    lock.lock();
    is_running_ = is_running_unlisted_ = false;
    // Pruning may have removed its files under it, so the next run decides.
    if (!status.ok() && is_finishing_ && pending_.is_unlisted) continue;
    if (status.ok()) {
      uploaded_us_ = pending_.is_empty() ? backed_up_us_ : backed_up_us;
      pause = kFirstUploadPause;
    } else {
      pending_.add(changes);
    }
    if (!status.ok() && is_finishing_) {
      final_failure_ = status;
      return;
    }
    report_(status);
    if (status.ok()) continue;
    wake_.wait_for(lock.native(), stop, pause,
                   [this]() ASHLAR_REQUIRES(mutex_) { return is_finishing_; });
    pause = std::min(2 * pause, kLongestUploadPause);
  }
}

Status UploadRunner::run_command(const Changes& changes, const std::stop_token& stop) const {
  ASHLAR_TRY_ASSIGN(const pid_t child,
                    spawn_shell(command_, {"ASHLAR_BACKUP_FOLDER=" + folder_,
                                           "ASHLAR_BACKUP_FILES=" + changes.files}));
  int code = 0;
  pid_t ended = 0;
  while ((ended = ::waitpid(child, &code, WNOHANG)) == 0) {
    if (stop.stop_requested()) ::kill(-child, SIGKILL);
    std::this_thread::sleep_for(kUploadPoll);
  }
  if (ended != child) return Status::io_error("the outcome of the --after command is unknown");
  if (code == 0) return {};
  return Status::io_error(
      WIFEXITED(code) ? fmt::format("the --after command has exited with {}", WEXITSTATUS(code))
                      : fmt::format("the --after command was ended by signal {}", WTERMSIG(code)));
}

}  // namespace ashlar::tools
