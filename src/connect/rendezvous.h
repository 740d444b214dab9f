// How the processes that share a folder find each other.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "connect/channel.h"

struct sockaddr_un;

namespace ashlar::sharing {

inline constexpr char kSocketName[] = ".socket";
// The socket of ashlar-server, which speaks the Redis protocol.
inline constexpr char kServerSocketName[] = ".server";

// An open folder, with its socket and its marks.
//
// [SHARE-1] Only the flock on LOCK elects a holder. Only the holder creates or removes the socket.
//
// A mark is a shared lock on one byte of the folder itself, so it ends with its process. Marks only
// tell whether waiting is worthwhile; a file system that refuses them loses no safety.
//
// Threads: any.
class Rendezvous {
 public:
  enum class Mark : int64_t {  // NOLINT(performance-enum-size): see guest_mark()
    kConnected,
    kServing,   // also while the process tries to become the holder, recovers or closes
    kServer,    // ashlar-server holds the folder, or waits for it
    kStandIn,   // the holder of a server's folder leaves for kServer; see Tenure
    kYielding,  // the holder leaves at once for kWanted
    kWanted,    // an application waits to take the folder from such a holder
    kTakeover,  // a server that is no replica, and so may take an application's folder
    kHost,      // the holder of such a folder leaves for kTakeover
  };
  // Of a guest that is alive.
  static Mark guest_mark(uint64_t session);
  // Of a holder with this Options::log_archive.
  static Mark archive_mark(std::string_view folder);
  // The folder's device and inode.
  using Identity = std::pair<uint64_t, uint64_t>;

  static Result<std::shared_ptr<Rendezvous>> open(const std::string& folder);
  // Another view of the same folder, spelled `folder`. It shares the descriptor, but has marks of
  // its own, as if it had been opened by itself.
  std::shared_ptr<Rendezvous> with_own_marks(std::string folder) const;
  ~Rendezvous() { clear_marks(); }

  const std::string& folder() const { return folder_; }
  Identity identity() const;
  // Whether the path still leads to this folder.
  bool is_in_place() const;
  bool has(std::string_view name) const;
  Result<PrivateDescriptor> open_to_read(std::string_view name) const;
  // Whether the descriptor, which may be any number, can read the file of that name.
  bool is_read_through(int descriptor, std::string_view name) const;
  void set(Mark mark, bool is_set) const;
  void clear_marks() const;
  bool is_set_by_another(Mark mark) const { return find_mark(mark) == true; }
  // The opposite, except that both are false if the file system refuses marks.
  bool is_unset(Mark mark) const { return find_mark(mark) == false; }

  // Replaces the socket with one that has the owner and permissions of LOCK. It does not block.
  Result<PrivateDescriptor> listen(const char* name = kSocketName) const;
  void remove_socket(const char* name = kSocketName) const;
  // A path that fits a socket address. It is valid as long as this object.
  std::string short_path(const char* name) const;
  // remote::unreachable() if no process listens.
  Result<std::unique_ptr<Channel>> dial(std::chrono::milliseconds timeout) const;
  // The id of the process that locked the folder last, or "unknown".
  std::string holder_id() const;

 private:
  struct OpenFolder;

  Rendezvous(std::string folder, std::shared_ptr<OpenFolder> open);

  std::optional<bool> find_mark(Mark mark) const;
  sockaddr_un address(const char* name) const;
  bool copy_permissions(const char* name) const;

  const std::string folder_;
  const std::shared_ptr<OpenFolder> open_;
  const PrivateDescriptor& descriptor_;
};

// Whether any process has the folder open through connect().
bool is_shared(const std::string& folder);

}  // namespace ashlar::sharing
