#include "connect/rendezvous.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <fstream>
#include <vector>

#include "base/hash.h"
#include "base/mutex.h"
#include "env/env.h"
#include "env/posix/posix_error.h"
#include "remote/endpoint.h"
#include "version/file_names.h"

namespace ashlar::sharing {
namespace {

struct flock lock_of(Rendezvous::Mark mark, short type) {
  struct flock lock{};
  lock.l_type = type;
  lock.l_start = static_cast<off_t>(mark);
  lock.l_len = 1;
  return lock;
}

PrivateDescriptor new_socket(int flags) {
  return PrivateDescriptor(
      [flags] { return ::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | flags, 0); });
}

// With an ACL, the group's bits of a mode are only a mask, so the mode alone could grant too much.
bool copy_access_list(const std::string& from, const std::string& to) {
  constexpr char kAttribute[] = "system.posix_acl_access";
  std::string list(std::size_t{64} << 10, '\0');
  const ssize_t bytes = ::getxattr(from.c_str(), kAttribute, list.data(), list.size());
  if (bytes > 0)
    return ::lsetxattr(to.c_str(), kAttribute, list.data(), static_cast<std::size_t>(bytes), 0) ==
           0;
  ::lremovexattr(to.c_str(), kAttribute);  // one that the folder has passed on
  return true;
}

}  // namespace

// The kernel knows one owner for all locks of a descriptor, so the views' marks are told apart
// here.
struct Rendezvous::OpenFolder {
  explicit OpenFolder(PrivateDescriptor opened) : descriptor(std::move(opened)) {}

  bool has_mark_of_another(const Rendezvous* view, Mark mark) const ASHLAR_REQUIRES(mutex) {
    return std::ranges::any_of(
        marks, [&](const auto& each) { return each.first != view && each.second == mark; });
  }

  const PrivateDescriptor descriptor;
  Mutex mutex;
  std::vector<std::pair<const Rendezvous*, Mark>> marks ASHLAR_GUARDED_BY(mutex);
};

Rendezvous::Rendezvous(std::string folder, std::shared_ptr<OpenFolder> open)
    : folder_(std::move(folder)), open_(std::move(open)), descriptor_(open_->descriptor) {}

std::shared_ptr<Rendezvous> Rendezvous::with_own_marks(std::string folder) const {
  return std::shared_ptr<Rendezvous>(new Rendezvous(std::move(folder), open_));
}

Result<std::shared_ptr<Rendezvous>> Rendezvous::open(const std::string& folder) {
  PrivateDescriptor descriptor(
      [&] { return ::open(folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC); });
  if (descriptor.is_open()) {
    auto opened = std::make_shared<OpenFolder>(std::move(descriptor));
    return std::shared_ptr<Rendezvous>(new Rendezvous(folder, std::move(opened)));
  }
  return errno == ENOENT ? Status::not_found("no database in " + folder)
                         : posix_error("open", folder, errno);
}

Rendezvous::Mark Rendezvous::guest_mark(uint64_t session) {
  return Mark{static_cast<int64_t>(uint64_t{1} << 61U | session >> 4U)};
}

Rendezvous::Mark Rendezvous::archive_mark(std::string_view folder) {
  return Mark{static_cast<int64_t>(uint64_t{1} << 60U | hash_key(folder) >> 4U)};
}

Rendezvous::Identity Rendezvous::identity() const {
  struct stat own{};
  ::fstat(descriptor_.get(), &own);
  return {own.st_dev, own.st_ino};
}

bool Rendezvous::is_in_place() const {
  struct stat named{};
  return ::stat(folder_.c_str(), &named) == 0 && Identity(named.st_dev, named.st_ino) == identity();
}

bool Rendezvous::has(std::string_view name) const {
  struct stat file{};
  return ::fstatat(descriptor_.get(), std::string(name).c_str(), &file, 0) == 0;
}

Result<PrivateDescriptor> Rendezvous::open_to_read(std::string_view name) const {
  const std::string own(name);
  PrivateDescriptor file(
      [&] { return ::openat(descriptor_.get(), own.c_str(), O_RDONLY | O_CLOEXEC); });
  if (file.is_open()) return file;
  const int error = errno;
  return Status(
      error == EMFILE || error == ENFILE ? StatusCode::kBusy : StatusCode::kIoError,
      "cannot read " + join_path(folder_, name) + ": " + std::generic_category().message(error));
}

bool Rendezvous::is_read_through(int descriptor, std::string_view name) const {
  struct stat named{};
  struct stat open{};
  return ::fstatat(descriptor_.get(), std::string(name).c_str(), &named, 0) == 0 &&
         ::fstat(descriptor, &open) == 0 && open.st_dev == named.st_dev &&
         open.st_ino == named.st_ino && ::pread(descriptor, &open, 0, 0) == 0;
}

void Rendezvous::set(Mark mark, bool is_set) const {
  const Locked guard(open_->mutex);
  std::erase(open_->marks, std::pair(this, mark));
  if (is_set) open_->marks.emplace_back(this, mark);
  if (open_->has_mark_of_another(this, mark)) return;
  struct flock lock = lock_of(mark, is_set ? F_RDLCK : F_UNLCK);
  ::fcntl(descriptor_.get(), F_OFD_SETLK, &lock);
}

void Rendezvous::clear_marks() const {
  const Locked guard(open_->mutex);
  for (const auto& [view, mark] : open_->marks) {
    if (view != this || open_->has_mark_of_another(this, mark)) continue;
    struct flock lock = lock_of(mark, F_UNLCK);
    ::fcntl(descriptor_.get(), F_OFD_SETLK, &lock);
  }
  std::erase_if(open_->marks, [this](const auto& each) { return each.first == this; });
}

// Nothing if the file system refuses marks.
std::optional<bool> Rendezvous::find_mark(Mark mark) const {
  if (const Locked guard(open_->mutex); open_->has_mark_of_another(this, mark)) return true;
  struct flock lock = lock_of(mark, F_WRLCK);
  if (::fcntl(descriptor_.get(), F_OFD_GETLK, &lock) != 0) return std::nullopt;
  return lock.l_type != F_UNLCK;
}

// An address has only 107 bytes, so a deep folder is named by its descriptor.
std::string Rendezvous::short_path(const char* name) const {
  std::string path = join_path(folder_, name);
  if (path.size() < sizeof(sockaddr_un::sun_path)) return path;
  return "/proc/self/fd/" + std::to_string(descriptor_.get()) + "/" + name;
}

sockaddr_un Rendezvous::address(const char* name) const {
  sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
  short_path(name).copy(address.sun_path, sizeof(address.sun_path) - 1);
  return address;
}

bool Rendezvous::copy_permissions(const char* name) const {
  const int folder = descriptor_.get();
  struct stat lock{};
  if (::fstatat(folder, std::string(kLockFileName).c_str(), &lock, 0) != 0) return false;
  const auto give_to = [&](uid_t owner) {
    return ::fchownat(folder, name, owner, lock.st_gid, AT_SYMLINK_NOFOLLOW) == 0;
  };
  if (!give_to(lock.st_uid)) give_to(static_cast<uid_t>(-1));
  // The group's rights must not go to another group. A call filter may refuse even a chown that
  // changes nothing.
  struct stat made{};
  const bool has_group =
      ::fstatat(folder, name, &made, AT_SYMLINK_NOFOLLOW) == 0 && made.st_gid == lock.st_gid;
  if (!copy_access_list(join_path(folder_, kLockFileName), join_path(folder_, name))) return false;
  const mode_t others = lock.st_mode & S_IRWXO;
  const mode_t group = has_group ? lock.st_mode & S_IRWXG : others << 3U;
  return ::fchmodat(folder, name, (lock.st_mode & S_IRWXU) | group | others, AT_SYMLINK_NOFOLLOW) ==
         0;
}

Result<PrivateDescriptor> Rendezvous::listen(const char* name) const {
  remove_socket(name);
  const sockaddr_un place = address(name);
  PrivateDescriptor socket = new_socket(SOCK_NONBLOCK);
  // Nobody can connect before listen(), so the permissions come in time.
  if (socket.is_open() &&
      ::bind(socket.get(), reinterpret_cast<const sockaddr*>(&place), sizeof(place)) == 0 &&
      copy_permissions(name) && ::listen(socket.get(), SOMAXCONN) == 0) {
    return socket;
  }
  const int error = errno;
  remove_socket(name);
  return posix_error("listen on", join_path(folder_, name), error);
}

void Rendezvous::remove_socket(const char* name) const {
  struct stat file{};
  if (::fstatat(descriptor_.get(), name, &file, AT_SYMLINK_NOFOLLOW) != 0) return;
  if (S_ISSOCK(file.st_mode)) ::unlinkat(descriptor_.get(), name, 0);
}

Result<std::unique_ptr<Channel>> Rendezvous::dial(std::chrono::milliseconds timeout) const {
  const std::string lock = join_path(folder_, kLockFileName);
  const std::string path = join_path(folder_, kSocketName);
  // A socket also works on a read-only mount, and after a chmod of the regular files.
  if (::faccessat(AT_FDCWD, lock.c_str(), W_OK, AT_EACCESS) != 0 && errno != ENOENT) {
    return posix_error("connect needs write access to", lock, errno);
  }
  const sockaddr_un name = address(kSocketName);
  PrivateDescriptor socket = new_socket(0);
  if (!socket.is_open()) return posix_error("connect to", path, errno);
  auto channel = std::make_unique<Channel>(std::move(socket), timeout);
  while (::connect(channel->descriptor(), reinterpret_cast<const sockaddr*>(&name), sizeof(name)) !=
         0) {
    if (errno != EINTR)
      return remote::unreachable(posix_error("connect to", path, errno).message());
  }
  if (!is_in_place()) return remote::unreachable(folder_ + " was replaced");
  return channel;
}

std::string Rendezvous::holder_id() const {
  uint64_t id = 0;
  std::ifstream(join_path(folder_, kLockFileName)) >> id;
  return id != 0 ? std::to_string(id) : "unknown";
}

bool is_shared(const std::string& folder) {
  const auto opened = Rendezvous::open(folder);
  return opened.ok() && (*opened)->is_set_by_another(Rendezvous::Mark::kConnected);
}

}  // namespace ashlar::sharing
