#include "env/posix/posix_lock.h"

#include <fcntl.h>
#include <pthread.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <map>
#include <mutex>
#include <utility>
#include <vector>

#include "base/best_effort.h"
#include "base/status_subcode.h"
#include "base/try.h"
#include "env/posix/folder_owner.h"
#include "env/posix/posix_error.h"
#include "env/posix/posix_open.h"

namespace ashlar {
namespace {

constexpr std::string_view kClaimedName = "CURRENT";

struct flock whole_file(short type) {
  struct flock range{};
  range.l_type = type;
  return range;
}

// Other errors, such as EACCES after the process has dropped privileges, prove nothing.
bool means_gone(int error) {
  return error == ENOENT || error == ENOTDIR || error == ESTALE;
}

struct HeldLock {
  std::string path;  // empty once this process has removed the file itself
  dev_t device = 0;
  ino_t inode = 0;
  int claim = -1;  // the locked descriptor of CURRENT
  ino_t claimed_inode = 0;

  bool is_in(std::string_view folder) const {
    return !path.empty() && parent_folder(path) == folder;
  }
  bool is_named(const std::string& name, ino_t expected) const {
    struct stat named{};
    return stat(name.c_str(), &named) == 0 && named.st_dev == device && named.st_ino == expected;
  }
  LockState state() const {
    if (is_named(path, inode)) return LockState::kIntact;
    return claim >= 0 && is_named(join_path(parent_folder(path), kClaimedName), claimed_inode)
               ? LockState::kMissing
               : LockState::kLost;
  }
  void end_claim() {
    if (claim < 0) return;
    struct flock range = whole_file(F_UNLCK);
    fcntl(claim, F_OFD_SETLK, &range);
    close(std::exchange(claim, -1));
  }
};

bool is_database_lock(std::string_view path) {
  return path.ends_with("/LOCK");
}

bool is_claimed(const std::string& lock_path) {
  if (!is_database_lock(lock_path)) return false;
  const auto file =
      open_file_descriptor(join_path(parent_folder(lock_path), kClaimedName), O_RDONLY);
  struct flock range = whole_file(F_WRLCK);
  return file.ok() && fcntl(file->get(), F_OFD_GETLK, &range) == 0 && range.l_type != F_UNLCK;
}

Status lock_descriptor(int descriptor, const std::string& path);

// Moves the lock of `descriptor` to the file that has its name now, or to a new one, and gives that
// file the old one's permissions.
void relock(int descriptor, HeldLock* held) {
  struct stat state{};
  if (fstat(descriptor, &state) != 0) return;
  const Descriptor named(open(held->path.c_str(), O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0660));
  const Status locked = lock_descriptor(named.get(), held->path);
  // Another process is opening the database, or has done so since the last look.
  if (locked.is(StatusCode::kBusy) || held->state() == LockState::kLost) return held->end_claim();
  if (!locked.ok()) return;
  if (fchown(named.get(), state.st_uid, state.st_gid) != 0) {
    [[maybe_unused]] const int result = fchown(named.get(), static_cast<uid_t>(-1), state.st_gid);
  }
  copy_permissions(descriptor, named.get());
  if (fstat(named.get(), &state) == 0 && dup3(named.get(), descriptor, O_CLOEXEC) >= 0)
    held->inode = state.st_ino;
}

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
    auto held = locks_.extract(descriptor);
    if (held.empty()) return;
    held.mapped().end_claim();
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
  // Takes over the descriptor of a new CURRENT. False as for add().
  bool claim(std::string_view folder, Descriptor* current, uint64_t forks_before) {
    struct stat state{};
    struct flock range = whole_file(F_RDLCK);
    if (fstat(current->get(), &state) != 0 || fcntl(current->get(), F_OFD_SETLK, &range) != 0)
      return true;
    HeldLock unused{.path = {}, .claim = current->release()};
    std::unique_lock lock(mutex_);
    const bool is_private = forks_ == forks_before;
    for (auto& [descriptor, held] : locks_) {
      if (!is_private || !held.is_in(folder) || !is_database_lock(held.path)) continue;
      std::swap(held.claim, unused.claim);
      held.claimed_inode = state.st_ino;
      break;
    }
    lock.unlock();
    unused.end_claim();
    return is_private;
  }
  // The best state of the locks in the folder.
  LockState state_in(std::string_view folder) {
    std::vector<HeldLock> here;
    {
      const std::lock_guard lock(mutex_);
      for (const auto& [descriptor, held] : locks_) {
        if (held.is_in(folder)) here.push_back(held);
      }
    }
    // A file system that does not answer keeps nobody else waiting.
    LockState best = here.empty() ? LockState::kIntact : LockState::kLost;
    for (const HeldLock& held : here) best = std::min(best, held.state());
    return best;
  }
  void restore_in(std::string_view folder) {
    const std::lock_guard lock(mutex_);
    for (auto& [descriptor, held] : locks_) {
      if (held.is_in(folder) && held.state() == LockState::kMissing) relock(descriptor, &held);
    }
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
    for (const auto& [descriptor, held] : locks_) {
      close(descriptor);
      if (held.claim >= 0) close(held.claim);
    }
    locks_.clear();
    mutex_.unlock();
  }

  std::mutex mutex_;
  std::map<int, HeldLock> locks_;  // by their descriptors
  uint64_t forks_ = 0;
};

class PosixFileLock final : public FileLock {
 public:
  explicit PosixFileLock(std::string path) : path_(std::move(path)) {}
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

  // One stat(2) while all is well. As in check_name_of(), only a missing name proves something.
  Status check() override {
    struct stat file{};
    const bool exists = stat(path_.c_str(), &file) == 0;
    if (exists ? file.st_ino == inode_ && file.st_dev == device_ : !means_gone(errno)) return {};
    ASHLAR_TRY(check_place(path_));
    if (fstat(descriptor_, &file) != 0) return {};
    device_ = file.st_dev;
    inode_ = file.st_ino;
    return {};
  }

 private:
  const std::string path_;
  // Of the locked file, as of the last check.
  std::atomic<dev_t> device_{0};
  std::atomic<ino_t> inode_{0};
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

// The marks of a shared folder use other bytes (connect/rendezvous.h).
struct flock follower_byte(short type) {
  struct flock range = whole_file(type);
  range.l_start = off_t{1} << 59;
  range.l_len = 1;
  return range;
}

struct FolderMark final : FileLock {
  explicit FolderMark(Descriptor opened) : folder(std::move(opened)) {}
  Descriptor folder;
};

}  // namespace

std::unique_ptr<FileLock> mark_posix_folder(const std::string& folder) {
  Result<Descriptor> opened = open_descriptor(folder, O_RDONLY | O_DIRECTORY);
  struct flock range = follower_byte(F_RDLCK);
  if (!opened.ok() || fcntl(opened->get(), F_OFD_SETLK, &range) != 0) return nullptr;
  return std::make_unique<FolderMark>(std::move(*opened));
}

bool is_posix_folder_marked(const std::string& folder) {
  const Result<Descriptor> opened = open_descriptor(folder, O_RDONLY | O_DIRECTORY);
  struct flock range = follower_byte(F_WRLCK);
  return opened.ok() && fcntl(opened->get(), F_OFD_GETLK, &range) == 0 && range.l_type != F_UNLCK;
}

Result<std::unique_ptr<FileLock>> lock_posix_file(const std::string& path) {
  // A lock of what has taken the folder's place would vouch for the lost one, too.
  ASHLAR_TRY(check_place(path));
  if (is_claimed(path)) {
    const Result<Descriptor> file = open_file_descriptor(path, O_RDWR);
    if (!file.status().is(StatusCode::kNotFound)) ASHLAR_TRY(file.status());
    return held_by_another(file.ok() ? file->get() : -1, path);
  }
  while (true) {
    auto lock = std::make_unique<PosixFileLock>(path);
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
    // An opening that defers its writing keeps the CURRENT that it finds.
    if (is_database_lock(path)) note_new_name(join_path(parent_folder(path), kClaimedName));
    return std::unique_ptr<FileLock>(std::move(lock));
  }
}

bool holds_lock_in(std::string_view folder) {
  return HeldLocks::instance().has_one_in(folder);
}

Status check_place(const std::string& path) {
  const std::string_view folder = parent_folder(path);
  if (state_of_lock_in(folder) == LockState::kIntact) return {};
  restore_lock_in(folder);
  if (state_of_lock_in(folder) == LockState::kIntact) return {};
  return Status::io_error(path + ": nothing is changed in " + std::string(folder) +
                          ", which was moved, removed or replaced while this process had it open");
}

Status check_name_of(int descriptor, const std::string& path) {
  struct stat named{};
  struct stat opened{};
  if (stat(path.c_str(), &named) != 0 || fstat(descriptor, &opened) != 0) {
    return means_gone(errno) ? removed_while_open(path) : Status();
  }
  if (named.st_dev != opened.st_dev || named.st_ino != opened.st_ino)
    return removed_while_open(path);
  return check_place(path);
}

void note_removal(const std::string& path) {
  HeldLocks::instance().note_removal(path);
}

void note_new_name(const std::string& path) {
  const std::string_view folder = parent_folder(path);
  if (!path.ends_with(kClaimedName) || !holds_lock_in(folder)) return;
  best_effort([&] {
    for (bool is_done = false; !is_done;) {
      const uint64_t forks = HeldLocks::instance().forks();
      Result<Descriptor> current = open_descriptor(path, O_RDONLY);
      is_done = !current.ok() || HeldLocks::instance().claim(folder, &*current, forks);
    }
  });
}

// The second look waits for a restore_lock_in() that is under way.
LockState state_of_lock_in(std::string_view folder) {
  const LockState state = HeldLocks::instance().state_in(folder);
  return state == LockState::kLost ? HeldLocks::instance().state_in(folder) : state;
}

void restore_lock_in(std::string_view folder) {
  HeldLocks::instance().restore_in(folder);
}

}  // namespace ashlar
