// The indexes of an open database: their list, their making and their end.
#pragma once

#include <atomic>
#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "ashlar/index.h"
#include "ashlar/result.h"
#include "base/epoch.h"
#include "base/queue_mutex.h"
#include "db/engine.h"
#include "index/index_builder.h"
#include "index/index_set.h"
#include "txn/write_companion.h"

namespace ashlar {

// The current IndexSet hangs on an atomic pointer. It changes in the very moment in which the
// commit that stores the change takes effect (CommitGate::committed):
//
// [IDX-1] Every commit before the one that creates an index was made without it, every later one
//         with it; the same for dropping. A commit that was prepared under other rules than it
//         meets fails with kConflict and is prepared again.
// [IDX-2] An entry is in the state that a document's commit left it in, at every sequence.
//
// Ownership: the engine must outlive it.
// Threads:   any.
class IndexCatalogue : public WriteCompanionSource {
 public:
  // Reads the definitions, and goes on building what was being built. Unless the engine is
  // read-only, rebuilds the indexes of an older definition version before it returns, and warns
  // `logger` of those that fail. It also converts those that order times as text; see
  // index_catalogue_times.cc.
  // A follower only reads the definitions; see follow().
  static Result<std::unique_ptr<IndexCatalogue>> open(Engine& engine, const Logger& logger = {},
                                                      Engine::Role role = Engine::Role::kLeader);
  // For an engine on a borrowed view, with the indexes of its lender.
  static std::unique_ptr<IndexCatalogue> borrow(Engine& engine,
                                                std::shared_ptr<const IndexSet> set);
  // Stops building; it goes on when the database is opened again.
  ~IndexCatalogue() override;

  // Errors of Database::create_index and drop_index.
  Status create(std::string_view name, const IndexOptions& options);
  Status drop(std::string_view name);
  Status rebuild(std::string_view name, bool wait = true);
  Result<std::vector<IndexInfo>> list() const;

  // For a database that gets definitions and entries from another; see index_catalogue_copies.cc.
  // Stops all builds. Their progress is stored, and goes on with the copied commits.
  void follow();
  // Resumes the builds, once the engine takes commits of its own again.
  Status lead();
  // For a shard of a cluster, before lead(), create() and rebuild().
  void set_shards(bool is_mixed) { shards_ = is_mixed ? Shards::kMixed : Shards::kCurrent; }
  // Writes a commit that is marked as a copy, with its changes of definitions. `sequence` is the
  // one that it must get, or 0 for any; kConflict otherwise. From one thread at a time.
  Status write_copy(Commit* commit, SequenceNumber sequence);

  // The set as it is now. The reference is valid under the caller's EpochGuard.
  const IndexSet& set() const { return *set_.load(std::memory_order_acquire); }
  std::shared_ptr<const WriteCompanion> current() const override { return shared_set(); }
  std::shared_ptr<const IndexSet> shared_set() const;

  // Held for every commit of the catalogue and of index builds. A writer that holds it from the
  // start of a transaction to the end of its commit never conflicts with those. It is taken before
  // all other locks. Its holder may call create(), without `wait`, and drop(), but must not wait
  // for a build.
  QueueMutex& commit_turn() { return commit_turn_; }

 private:
  friend class IndexBuilder;
  class ChangeGate;
  class CopyGate;

  // The other databases that have the same indexes for other keys.
  enum class Shards : unsigned char {
    kNone,
    // A unique index must order times alike on all of them, so only a rebuild converts it.
    kCurrent,
    // Release 0.6.0 may lead some of them, so indexes order times as text.
    kMixed,
  };

  explicit IndexCatalogue(Engine& engine);
  Status load();
  Result<std::vector<ListedIndex>> indexes_after(const Commit& commit);
  Status update_stored_indexes();
  void finish_upgrades(const IndexSet& stored, const Logger& logger);
  Status load_definition(std::string_view key, std::string_view text,
                         std::vector<ListedIndex>* indexes);
  Status resume_building(const ListedIndex& listed);
  Status redefine(IndexDefinition definition, std::string absent_key = {});
  Status begin_anew(const ListedIndex& listed, TimeOrder times);

  // See index_catalogue_times.cc.
  void start_conversions();
  void finish_conversions();
  Status finish_survey(const Index& index);
  Status convert_within_change(const ListedIndex& listed);
  Result<TimeOrder> times_for_rebuild(const Index& index) const;

  // Calls make() with the commit turn, one change at a time, which may wait for the disk. The
  // builder, which must not wait for another one, gets kBusy instead.
  Status make_change(bool may_wait, const std::function<Status()>& make);
  void end_change();
  // What a change does: the list behind it, and what is stored.
  struct Change {
    std::vector<ListedIndex> indexes;
    std::vector<std::pair<std::string, std::string>> sets;
    std::vector<std::string> deletions;
    std::vector<std::pair<std::string, std::string>> range_deletions;
    IndexId made_ready = 0;  // 0: none
    std::string absent_key;  // unless it is empty: the change fails with kConflict if this exists
  };
  // Within make_change().
  Status apply(Change change);
  void publish(std::shared_ptr<const IndexSet> set);
  static void forget_entries(const Index& index, Change* change);
  static void forget_traits(const Index& index, Change* change);
  // About how many keys begin with a user's prefix.
  Result<uint64_t> estimate_documents(std::string_view prefix) const;
  Status create_within_change(std::string_view name, const IndexOptions& options, IndexId* id);
  Status drop_within_change(std::string_view name);
  Status rebuild_within_change(std::string_view name, IndexId* id);
  Status wait_until_ready(std::string_view name, IndexId id);

  // For the builder, which holds the commit turn to end a build.
  bool is_building(IndexId id) const;
  Status finish_building(IndexId id);
  Status fail_building(IndexId id, const Status& reason);
  Status end_building(IndexId id, const Status& outcome);
  Status end_building_within_change(IndexId id, const Status& outcome);

  Engine& engine_;
  QueueMutex commit_turn_;
  std::mutex change_mutex_;
  std::condition_variable change_ended_;
  bool changing_ = false;  // under change_mutex_
  IndexId next_id_ = 1;    // of the holder of the change
  mutable std::mutex set_mutex_;
  std::shared_ptr<const IndexSet> set_owner_;  // under set_mutex_
  std::atomic<const IndexSet*> set_{nullptr};
  RetireList retired_;
  std::shared_ptr<IndexBuilder> builder_;
  std::atomic<Shards> shards_{Shards::kNone};
  // The last build that failed here. A definition does not store the code, and a cluster's leader
  // reads its own change back from the definition.
  std::atomic<IndexId> last_failed_id_{0};
  std::atomic<StatusCode> last_failure_{StatusCode::kInvalidArgument};
};

}  // namespace ashlar
