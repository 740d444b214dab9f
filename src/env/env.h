// The one door to the world: files, folders, time, randomness and threads.
//
// Two implementations: the real one (posix_env.h), and a simulated disk that records every
// operation, fails on demand and shows what a power cut may leave behind (sim_env.h). The engine
// uses nothing else, so that whatever it does in production is what is simulated.
#pragma once

#include <chrono>
#include <climits>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "ashlar/result.h"

namespace ashlar {

// An open file.
//
// Errors:  kIoError with operation, path and the system's reason; kNoSpace for ENOSPC, EDQUOT and
//          EFBIG; kBusy for EMFILE and ENFILE. Short and interrupted transfers are continued
//          inside.
// Threads: any number may read and write disjoint parts at once.
class File {
 public:
  virtual ~File() = default;  // closes; an error of closing is lost, so sync() what matters

  // Reads exactly `bytes` at `offset`. kCorruption if the file ends earlier: whoever asks knows how
  // long it has to be. On a file opened `direct`, offset, address and length are multiples of 4096.
  virtual Status read(uint64_t offset, char* to, std::size_t bytes) const = 0;
  // The same for whoever keeps what he reads, so that the system's cache need not.
  virtual Status read_to_keep(uint64_t offset, char* to, std::size_t bytes) const {
    return read(offset, to, bytes);
  }
  // Writes all of `bytes` at `offset`, growing the file if need be; the same alignment if direct.
  virtual Status write(uint64_t offset, std::string_view bytes) = 0;
  // The same, and returns only when these bytes, and what it takes to find them, are on stable
  // storage (RWF_DSYNC): for direct writes into space that was written before, one write that
  // passes by the drive's cache, where the drive can.
  virtual Status write_synced(uint64_t offset, std::string_view bytes) = 0;
  // Begins to write what write() would write; it may go on while the caller does other things.
  // `bytes` must stay as they are until end_begun(), which comes before anything but more such
  // writes is asked of the file; behind one that fails they may be left out. Needs memory or a
  // thread at times, and does without where it gets none.
  virtual void begin_write(uint64_t offset, std::string_view bytes) {
    if (begun_.ok()) begun_ = write(offset, bytes);
  }
  // The same for sync(); nothing else may have been begun.
  virtual void begin_sync() { begun_ = sync(); }
  // Waits for all that was begun; the error of a write() or sync() that failed. Ok if nothing was.
  virtual Status end_begun() { return std::exchange(begun_, Status()); }
  // Returns when everything written so far, and the file's length, is on stable storage
  // (fdatasync). After an error nothing about the writes since the last success is known, and no
  // later success says anything about them.
  virtual Status sync() = 0;
  // Sets aside disk space for the first `bytes` and makes the file at least that long; what was not
  // written reads as zeros. kNoSpace before anything is lost.
  virtual Status allocate(uint64_t bytes) = 0;
  virtual Status truncate(uint64_t bytes) = 0;
  virtual Result<uint64_t> size() const = 0;
  // An offset from which on all of the file reads as zeros, as nothing was ever written there
  // (lseek(2), SEEK_HOLE); UINT64_MAX where that is not known.
  virtual uint64_t end_of_data() const { return UINT64_MAX; }
  // Tells that a part will be read in order, or here and there, won't be read again, or will be
  // soon, so that the system's cache begins to fetch it; advice only.
  enum class Advice : unsigned char { kSequential, kRandom, kNotNeeded, kNeededSoon };
  virtual void advise(uint64_t offset, uint64_t bytes, Advice advice) const = 0;
  // Whether it is known that the system's cache lacks some of a part, and is not fetching it: of
  // files that are `one_of_many` at most. Takes a microsecond.
  virtual bool is_uncached(uint64_t /*offset*/, std::size_t /*bytes*/) const { return false; }
  // Tells that a file that is `one_of_many` will hardly be read again, and needs no descriptor.
  virtual void release_descriptor() const {}
  virtual const std::string& path() const = 0;
  // kIoError if path() is known not to lead to this file any more, or if this process has lost its
  // lock of the folder. Takes a few system calls.
  virtual Status check_name() const { return {}; }

 private:
  Status begun_;  // how that ended which was to be begun and was done at once
};

// A file mapped into memory, shared with the kernel: what write() stored survives the end of the
// process, at the cost of a copy and no system call. It reaches the disk when the kernel likes.
class MappedFile {
 public:
  virtual ~MappedFile() = default;
  virtual const char* data() const = 0;
  virtual std::size_t size() const = 0;
  // Copies `bytes` to `offset`. Threads: one writer for a part at a time.
  virtual void write(std::size_t offset, std::string_view bytes) = 0;

  // False for a stand-in whose data() is private memory: write() reaches its file only by store().
  virtual bool is_mapped() const { return true; }
  // Makes a range of data() survive the end of the process. Errors of File::write.
  virtual Status store(std::size_t /*offset*/, std::size_t /*bytes*/) { return {}; }
};

// Identifies the OS page cache through which a folder's files are read and written. While both
// hashes stay the same, a read returns every earlier write, synced or not. 0: unknown.
struct CacheIdentity {
  uint64_t boot = 0;    // changes when the machine restarts
  uint64_t folder = 0;  // differs for a copy of the folder, and after a remount
};

// A held lock; ends with the object, and with the process.
class FileLock {
 public:
  virtual ~FileLock() = default;
  // kIoError if the lock no longer keeps other processes out, and cannot be restored. Any thread.
  virtual Status check() { return {}; }
};

enum class OpenMode : unsigned char {
  kRead,       // must exist
  kReadWrite,  // must exist
  kCreate,     // must not exist
};

struct FileOptions {
  OpenMode mode = OpenMode::kRead;
  // Past the page cache (O_DIRECT) where the file system can; otherwise as if not asked for, and
  // is `direct` gives no error.
  bool direct = false;
  // One of many that are read now and then, each under its name as long as it is open: the system's
  // descriptor may be closed in between. Its reads obey NoWaitScope (base/no_wait.h).
  bool one_of_many = false;
};

// A kind of background work; each lane does one task at a time, in the order submitted.
enum class Lane : unsigned char { kLog, kLogFiles, kFlush, kCompaction, kMaintenance, kMemory };
inline constexpr int kLaneCount = 6;

// Runs background tasks and lets the foreground wait for them. The simulator has one that runs
// tasks inside wait() and when it is told to, in an order drawn from its seed.
class Executor {
 public:
  virtual ~Executor() = default;  // runs no new task, waits for the running ones
  virtual void submit(Lane lane, std::function<void()> task) = 0;
  // Submits not before `delay` has passed.
  virtual void submit_after(Lane lane, std::chrono::milliseconds delay,
                            std::function<void()> task) = 0;
  // Waits on `condition` with `lock` held until `ready()`; other threads notify it.
  virtual void wait(std::unique_lock<std::mutex>& lock, std::condition_variable& condition,
                    const std::function<bool()>& ready) = 0;
  // Drops every task that has not begun, and waits for those that have. Tasks that are submitted
  // afterwards are dropped too.
  virtual void stop() = 0;
};

struct DirectoryEntry {
  std::string name;
  bool is_directory = false;
};

// Where this process has locked a file of a folder, and the folder is moved or replaced meanwhile,
// files there are neither made nor written, locked, renamed or removed (kIoError): not its own.
//
// Threads: any. Errors as for File, besides those named.
class Env {
 public:
  virtual ~Env() = default;

  // kNotFound if it must exist and does not; kInvalidArgument if it must not and does.
  virtual Result<std::unique_ptr<File>> open_file(const std::string& path,
                                                  const FileOptions& options) = 0;
  // Creates a private file without a name in the temporary folder ($TMPDIR, or /tmp). Its space is
  // freed when it is closed or the process dies. path() is only for messages.
  virtual Result<std::unique_ptr<File>> open_temporary_file();
  // Maps the first `bytes` of an existing file that is at least that long; kCorruption if shorter.
  //   kNoSpace      the file has holes, and no disk space is left to fill them.
  //   kUnsupported  the file system cannot map it, or a store could raise SIGBUS on a full disk.
  virtual Result<std::unique_ptr<MappedFile>> map_file(const std::string& path,
                                                       std::size_t bytes) = 0;
  // The path from the root, which stays right when the process goes to another folder (chdir).
  virtual std::string absolute_path(const std::string& path) { return path; }
  virtual Result<bool> exists(const std::string& path) = 0;
  // The same for callers that can't fail: false if it is not known.
  virtual bool is_name_taken(const std::string& path) { return exists(path).value_or(false); }
  // Names without "." and "..", in no particular order.
  virtual Result<std::vector<DirectoryEntry>> list(const std::string& folder) = 0;
  // Succeeds if the folder is there already; its parent must be.
  virtual Status create_folder(const std::string& path) = 0;
  virtual Status remove_folder(const std::string& path) = 0;                  // must be empty
  virtual Status rename(const std::string& from, const std::string& to) = 0;  // replaces `to`
  virtual Status remove(const std::string& path) = 0;  // kNotFound if it is not there
  // Removes a folder with everything in it; of links, there or in its place, the link alone.
  // Succeeds if nothing is there.
  virtual Status remove_tree(const std::string& path);
  virtual Status link(const std::string& existing, const std::string& created) = 0;
  // Makes creations, renames and removals of entries of the folder durable. Ok for one that this
  // process may only pass through, as it has made none there.
  virtual Status sync_folder(const std::string& path) = 0;
  // Locks the file, creating it, against every other holder, in this process or another, and writes
  // this process's id into it, if the disk has room. kBusy names the holder's id.
  virtual Result<std::unique_ptr<FileLock>> lock(const std::string& path) = 0;
  // Tells the folder's writer that a read-only feed follows its WAL. Null if that is not possible.
  virtual std::unique_ptr<FileLock> mark_followed(const std::string& /*folder*/) { return nullptr; }
  virtual bool is_followed(const std::string& /*folder*/) { return false; }

  // The size in bytes, whatever is free of it, of the file system that `folder` lies on or, if it
  // is not there yet, its parent; UINT64_MAX if that can't be known.
  virtual uint64_t volume_bytes(const std::string& folder) = 0;
  // An upper bound of the bytes that this process can still write to the folder's file system: a
  // quota may allow fewer. UINT64_MAX if that is not known.
  virtual uint64_t free_bytes(const std::string& /*folder*/) { return UINT64_MAX; }

  // Says what is full when a write gets no space, and what to do about it.
  virtual std::string describe_full_volume(const std::string& folder) {
    return folder + ": No space left on device, except for deleting data";
  }

  virtual CacheIdentity cache_identity(const std::string& /*folder*/) { return {}; }

  // Bytes of memory that the process may use, the system's or as many as it is limited to; 0 if
  // that can't be known. Takes tens of microseconds.
  virtual uint64_t process_memory() { return 0; }

  // Bytes of memory that the system's cache of files could have or has, as nobody else needs them;
  // 0 if that can't be known. Takes tens of microseconds.
  virtual uint64_t spare_memory() { return 0; }

  // That the threads of the process share; as many as it can have threads where they never compete.
  virtual unsigned processors() { return UINT_MAX; }

  // How many reads its disks answer in little more time than one, from as many threads.
  virtual unsigned reads_at_once() { return 1; }

  virtual uint64_t wall_clock_us() = 0;  // since the epoch; may jump
  // The same as of the system's last tick, some milliseconds ago; costs a quarter.
  virtual uint64_t last_tick_us() { return wall_clock_us(); }
  virtual uint64_t monotonic_ns() = 0;
  // As last_tick_us().
  virtual uint64_t last_monotonic_tick_ns() { return monotonic_ns(); }
  virtual void sleep(std::chrono::microseconds duration) = 0;
  virtual uint64_t random() = 0;  // 64 bits, not predictable in the real world

  // Where checkpoints and backups of this Env's databases are written.
  virtual Env& env_for_copies() { return *this; }

  // A set of lanes of its own for each database. Throws std::system_error if it gets no threads.
  virtual std::unique_ptr<Executor> new_executor() = 0;
};

// Writes `bytes` as the whole of `path` so that after a crash it holds either what it held or all
// of `bytes`: a temporary file beside it, sync, rename, folder sync.
Status replace_file(Env& env, const std::string& path, std::string_view bytes);

// For destructors: what stays, for want of memory too, is removed when it is next in the way.
void remove_if_possible(Env& env, const std::string& path) noexcept;

// All of a small file.
//   kCorruption  it has more than `most` bytes.
Result<std::string> read_file(Env& env, const std::string& path, uint64_t most = UINT64_MAX);

// The kIoError for a file that was taken away from an open database.
Status removed_while_open(const std::string& path);

// "folder/name".
std::string join_path(std::string_view folder, std::string_view name);
std::string_view parent_folder(std::string_view path);

}  // namespace ashlar
