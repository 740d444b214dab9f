// What a process with many databases provides for each of them.
#pragma once

#include <memory>

namespace ashlar {

class Env;
class SnapshotRegistry;
struct LeaseSlot;
struct SharedThreads;

struct EngineHosting {
  // Must outlive the engine. Null: the engine takes its lanes from Env::new_executor().
  SharedThreads* threads = nullptr;
  // Another log makes the commits durable, so the WAL is synced only about once a second. The host
  // calls Engine::sync() before it truncates that log.
  bool has_external_log = false;
  // The engine sizes its memtables, WAL and backlog as if the volume were so many times smaller.
  unsigned volume_share = 1;
  // It is about to be closed again, so opening starts no loading or compaction.
  bool is_brief = false;
  // Other processes use the folder, so each commit reads the clock twice to check the folder's lock
  // in time (db/write/lock_lease.h). Otherwise only durable ones do, and the others once a tick.
  bool is_shared = false;
  // Of the engine that has just closed this database. Its snapshots stay readable.
  std::shared_ptr<SnapshotRegistry> snapshots{};
  // Options::env of a database in memory, which must live as long as the engine. Otherwise null.
  std::shared_ptr<Env> memory_env{};
  // Of an engine that reads another process's view; see Engine::borrow(). Otherwise null.
  LeaseSlot* lease_slot = nullptr;
};

}  // namespace ashlar
