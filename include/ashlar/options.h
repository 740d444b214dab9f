// What can be chosen when a database is opened, and with each write. Two settings, memory and
// durability, serve nearly everyone.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "ashlar/arguments.h"

namespace ashlar {

class Env;  // all access to files, clock and randomness; see Options::env
#pragma GCC visibility push(default)
class Snapshot;  // see ashlar/snapshot.h
#pragma GCC visibility pop

// When a write counts as done. Nothing weaker than kProcess exists.
enum class Durability : unsigned char {
  kDisk,     // on stable storage: survives power loss. Concurrent writers share one sync.
  kProcess,  // survives the end of this process, however it ends; a crash of the operating system
             // or power loss may take at most the last 50 ms, and leaves a prefix of the commits.
             // Returns at once, unless an earlier commit still waits for the disk: then it waits
             // with that one.
};

// How what is at rest is stored: blocks of settled tables, and large values.
enum class Compression : unsigned char {
  kNone = 0,
  kLz4 = 1,
  kSnappy = 2,
  kZstd = 3,
};

enum class LogLevel : unsigned char { kDebug, kInfo, kWarning, kError };

// Receives the engine's log lines. Called from any thread, also concurrently; must not call back
// into the database, nor throw. `message` is valid during the call only.
using Logger = std::function<void(LogLevel level, std::string_view message)>;

// Something that happened in the background. Durations are microseconds, sizes bytes.
struct Event {
  enum class Kind : unsigned char {
    kFlushFinished,       // a memtable became a table
    kCompactionFinished,  // tables were merged
    kWriteSlowed,         // writers are made to wait, so that the background can keep up or
                          // readers have a processor; told once a second at most, with the time
                          // that they have waited since it was last told
    kBecameReadOnly,      // a write to the log failed; the message says how
    kSpaceExhausted,      // the disk is full; writes fail until there is room
    kSpaceReturned,
    kCorruptionFound,  // a read or the scrubber met damage; the message has file and offset
  };
  Kind kind;
  uint64_t bytes_read = 0;
  uint64_t bytes_written = 0;
  uint64_t duration_us = 0;
  std::string_view message;
};

// Receives events; the rules are Logger's.
using EventListener = std::function<void(const Event& event)>;

struct Options {
  // Bytes of memory that the engine may use in all: memtables, caches, indexes, filters, iterators
  // and compaction buffers, taken as data come. At least kMinimumMemoryBudget. Unset: a quarter of
  // the memory that the process may use, the machine's or, in a container with a limit, the
  // container's; 512 MiB if that can't be known. More than three quarters of it is not taken,
  // whatever is set; Statistics tells what is.
  std::optional<std::size_t> memory_budget{};
  static constexpr std::size_t kMinimumMemoryBudget = std::size_t{16} << 20;

  // What a write promises that does not say otherwise.
  Durability durability = Durability::kDisk;

  // For what is at rest. Young tables, which are soon merged, and large values as their commits
  // left them are not compressed before the database has been idle for a moment, or compact() was
  // called. Changing it concerns files written from then on; every kind can always be read.
  Compression compression = Compression::kLz4;

  // Make the folder and an empty database when there is none.
  bool create_if_missing = true;

  // Read a consistent state, also beside a live writer; whatever would change it, flush or sync it
  // fails with kReadOnly. The state is that of the moment of opening; Database::is_outdated() tells
  // whether to open anew. What the writer has not flushed yet takes memory here too, whatever the
  // budget. With too few file descriptors (ulimit -n) for all of the database's files, reads may
  // fail with kBusy once the writer has removed some: open anew then.
  bool read_only = false;

  // A folder to keep the log in when the database needs it no more, or is closed, so that a backup
  // can be brought forward to any moment: see ashlar/backup.h. It grows with what is written; of
  // that, remove what is older than the oldest backup. Empty: the log is not kept, and what is
  // written until the database is opened with the archive again can't be passed on the way to a
  // later moment. It must not be a database's own folder, and belongs to one database: a restored
  // one, or a copy, needs another.
  std::string log_archive{};

  // How fast the files are read and checked in the background, so that damage is found in time:
  // what is found is logged, told as kCorruptionFound, and counted in Statistics. Unset: as fast as
  // it takes to read everything once a week. 0: not at all.
  std::optional<uint64_t> scrub_bytes_per_second{};

  Logger logger{};
  EventListener listener{};

  // The world to run in; null means the real one. The simulator passes its own. Must outlive the
  // database.
  Env* env = nullptr;

  // How long open() waits for another process to close the database before it returns kBusy.
  std::chrono::milliseconds lock_wait{0};

  // Bytes of old WAL to keep on disk after a flush, so that a change feed or a replica that is
  // behind can resume; see ashlar/changes.h. It applies once the database has had a feed or a
  // replica. At most a quarter of the file system is used, and nothing when the disk is full.
  uint64_t log_retention = uint64_t{256} << 20;
};

struct WriteOptions {
  // Unset: the database's own setting.
  std::optional<Durability> durability{};
  // The entry disappears this long after the write; zero means never. At least one millisecond.
  // increment() and update() give it only to a key that they create.
  std::chrono::milliseconds ttl{0};
};

struct ReadOptions {
  // Read as of this moment; null means now. Must outlive the call.
  const Snapshot* snapshot = nullptr;
};

struct RangeOptions {
  // Last entry first.
  argument_internal::Flag reverse = false;
  // At most this many entries.
  uint64_t limit = UINT64_MAX;
  const Snapshot* snapshot = nullptr;
};

}  // namespace ashlar
