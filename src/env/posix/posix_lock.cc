#include "env/posix/posix_lock.h"

#include <fcntl.h>
#include <pthread.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <map>
#include <mutex>
#include <utility>
#include <vector>

#include "base/status_subcode.h"
#include "base/try.h"
#include "env/posix/posix_error.h"
#include "env/posix/posix_open.h"

namespace ashlar {
namespace {

struct HeldLock {
  std::string path;  // empty once this process has removed the file itself
  dev_t device = 0;
  ino_t inode = 0;

  bool is_in(std::string_view folder) const {
    return !path.empty() && parent_folder(path) == folder;
  }
  bool is_under_its_name() const {
    struct stat named{};
    return stat(path.c_str(), &named) == 0 && named.st_dev == device && named.st_ino == inode;
  }
};

// The descriptors of all held locks of the process, which a child closes as it begins: otherwise
// its copies would hold the locks on when this process has ended.
class HeldLocks {
 public:
  static HeldLocks& instance() {
    static HeldLocks* const locks = new HeldLocks;
    return *locks;
  }
  uint64_t forks() {
    const std::lock_guard lock(mutex_);
    return forks_;
  }
  // False, and nothing is added, if the process has forked since forks() returned `forks_before`:
  // that child may have a copy of the descriptor which it did not know to close.
  bool add(int descriptor, uint64_t forks_before) {
    const std::lock_guard lock(mutex_);
    if (forks_ != forks_before) return false;
    locks_.emplace(descriptor, HeldLock());
    return true;
  }
  // Names the file of an added descriptor, once it is locked.
  void describe(int descriptor, HeldLock held) {
    const std::lock_guard lock(mutex_);
    locks_.at(descriptor) = std::move(held);
  }
  // Ends the lock, unless this is a child process, which does not have it.
  void release(int descriptor) {
    const std::lock_guard lock(mutex_);
    if (locks_.erase(descriptor) == 0) return;
    // Closing is not enough while a child shares the descriptor, as one does until its exec.
    flock(descriptor, LOCK_UN);
    close(descriptor);
  }
  bool has_one_in(std::string_view folder) {
    const std::lock_guard lock(mutex_);
    return std::any_of(locks_.begin(), locks_.end(),
                       [&](const auto& held) { return held.second.is_in(folder); });
  }
  void note_removal(const std::string& path) {
    const std::lock_guard lock(mutex_);
    for (auto& [descriptor, held] : locks_) {
      if (held.path == path) held.path.clear();
    }
  }
  // Whether there are locks of files in the folder, none of which is still under its name.
  bool have_lost(std::string_view folder) {
    std::vector<HeldLock> here;
    {
      const std::lock_guard lock(mutex_);
      for (const auto& [descriptor, held] : locks_) {
        if (held.is_in(folder)) here.push_back(held);
      }
    }
    // A file system that does not answer keeps nobody else waiting.
    return !here.empty() && std::none_of(here.begin(), here.end(), [](const HeldLock& held) {
      return held.is_under_its_name();
    });
  }

 private:
  HeldLocks() {
    pthread_atfork([] { instance().mutex_.lock(); }, [] { instance().count_in_parent(); },
                   [] { instance().forget_in_child(); });
  }
  void count_in_parent() {
    ++forks_;
    mutex_.unlock();
  }
  void forget_in_child() {
    for (const auto& [descriptor, held] : locks_) close(descriptor);
    locks_.clear();
    mutex_.unlock();
  }

  std::mutex mutex_;
  std::map<int, HeldLock> locks_;  // by their descriptors
  uint64_t forks_ = 0;
};

class PosixFileLock final : public FileLock {
 public:
  ~PosixFileLock() override {
    // A child that skipped the fork handlers (clone, _Fork) must not unlock for its parent.
    if (descriptor_ >= 0 && getpid() == process_) HeldLocks::instance().release(descriptor_);
  }

  // Takes over the descriptor, unless HeldLocks::add() refuses it.
  bool adopt(Descriptor* opened, uint64_t forks_before) {
    if (!HeldLocks::instance().add(opened->get(), forks_before)) return false;
    descriptor_ = opened->release();
    return true;
  }

 private:
  int descriptor_ = -1;
  const pid_t process_ = getpid();
};

Status write_process_id(int descriptor, const std::string& path) {
  const std::string id = std::to_string(getpid()) + "\n";
  // Over that of the last holder, as a full disk may not give its block back once it is free. Where
  // there is none, messages can't name this one.
  const ssize_t written = pwrite(descriptor, id.data(), id.size(), 0);
  if (written < 0 && errno != ENOSPC && errno != EDQUOT) return posix_error("write", path, errno);
  if (ftruncate(descriptor, std::max<ssize_t>(written, 0)) == 0) return {};
  return posix_error("truncate", path, errno);
}

Status held_by_another(int descriptor, const std::string& path) {
  char text[24] = {};
  const ssize_t got = pread(descriptor, text, sizeof(text), 0);
  const char* const end = std::find_if_not(text, text + std::max<ssize_t>(got, 0),
                                           [](char c) { return c >= '0' && c <= '9'; });
  const std::string id(static_cast<const char*>(text), end);
  return Status(StatusCode::kBusy, StatusSubcode::kLockedOut,
                path + ": locked by process " + (id.empty() ? "unknown" : id));
}

Status lock_descriptor(int descriptor, const std::string& path) {
  if (flock(descriptor, LOCK_EX | LOCK_NB) != 0) {
    return errno == EWOULDBLOCK ? held_by_another(descriptor, path)
                                : posix_error("lock", path, errno);
  }
  return write_process_id(descriptor, path);
}

}  // namespace

Result<std::unique_ptr<FileLock>> lock_posix_file(const std::string& path) {
  // A lock of what has taken the folder's place would vouch for the lost one, too.
  ASHLAR_TRY(check_place(path));
  while (true) {
    auto lock = std::make_unique<PosixFileLock>();
    const uint64_t forks = HeldLocks::instance().forks();
    ASHLAR_TRY_ASSIGN(Descriptor opened, open_file_descriptor(path, O_RDWR | O_CREAT));
    const int descriptor = opened.get();
    // Registered before it is locked, so that every way out unlocks it.
    if (!lock->adopt(&opened, forks)) continue;
    ASHLAR_TRY(lock_descriptor(descriptor, path));
    // Its last holder may have removed the file after it was opened here: then it excludes nobody.
    struct stat state{};
    if (fstat(descriptor, &state) != 0 || state.st_nlink == 0) continue;
    HeldLocks::instance().describe(descriptor, {path, state.st_dev, state.st_ino});
    return std::unique_ptr<FileLock>(std::move(lock));
  }
}

bool holds_lock_in(std::string_view folder) {
  return HeldLocks::instance().has_one_in(folder);
}

Status check_place(const std::string& path) {
  const std::string_view folder = parent_folder(path);
  if (!HeldLocks::instance().have_lost(folder)) return {};
  return Status::io_error(path + ": nothing is changed in " + std::string(folder) +
                          ", which was moved, removed or replaced while this process had it open");
}

Status check_name_of(int descriptor, const std::string& path) {
  struct stat named{};
  struct stat opened{};
  if (stat(path.c_str(), &named) != 0 || fstat(descriptor, &opened) != 0) {
    // Other errors, such as EACCES after the process has dropped privileges, prove nothing.
    const bool is_gone = errno == ENOENT || errno == ENOTDIR || errno == ESTALE;
    return is_gone ? removed_while_open(path) : Status();
  }
  if (named.st_dev != opened.st_dev || named.st_ino != opened.st_ino)
    return removed_while_open(path);
  return check_place(path);
}

void note_removal(const std::string& path) {
  HeldLocks::instance().note_removal(path);
}

}  // namespace ashlar
