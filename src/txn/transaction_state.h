// An open transaction.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "ashlar/snapshot.h"
#include "ashlar/transaction.h"
#include "db/engine.h"
#include "db/write/commit_size.h"
#include "txn/expiring_reads.h"
#include "txn/first_expiry.h"
#include "txn/read_set.h"
#include "txn/transaction_record.h"
#include "txn/write_companion.h"
#include "txn/write_set.h"

namespace ashlar {

// [TXN-2] Validation and the assignment of the commit's sequence happen under one hold of the
//         commit lock: the transaction is serialized at its own sequence.
// [TXN-3] Until it ends, its snapshot is registered, so that merges keep the traces of whatever was
//         committed since.
// [TXN-4] With an age limit that ends by itself, so that a forgotten transaction costs nothing; its
//         age is therefore looked at behind each read, too.
// [TXN-5] With set_validates_expiry(), a commit conflicts if it would bring back an entry that it
//         has read and that has expired since. A serializable one also follows [TXN-6].
// [TXN-7] After allow_backdating(), [TXN-6] is waived if no other commit follows the snapshot. No
//         writer can then have committed on the strength of a later expiry, so among writers the
//         transaction is serialized at the time of its snapshot. [TXN-5] holds regardless, since a
//         reader may have seen the entry gone.
// [TXN-9] If another commit has changed the key of a rebasable change, the commit makes that change
//         again on the newest state, logged or not yet synced, and drops its first writes. It does
//         so only if the transaction has neither read nor otherwise written a key of the first
//         writes or of the new ones. Nothing else that it did can then depend on them.
//
// Ownership: the Transaction's, and shared by its cursors, which may outlive that. The engine must
//            outlive the cursors and the transaction's end. Later calls do not touch it.
// Threads:   one at a time.
class TransactionState : public CommitGate, public std::enable_shared_from_this<TransactionState> {
 public:
  // `source` may be null: nothing is written along with keys then.
  TransactionState(Engine& engine, const TransactionOptions& options,
                   const WriteCompanionSource* source = nullptr);
  ~TransactionState() override;

  // [TXN-5] Call it before the first read. It is off at first, for work that must not fail because
  // keys expire, such as the server's write batches.
  void set_validates_expiry(bool validates) {
    validates_expiry_ = validates && !options_.read_only;
    expiring_reads_.set_enabled(validates && records_reads());
  }
  // It records its reads by name there. The callers of new_cursor() record the rows that they show.
  ExpiringReads& expiring_reads() { return expiring_reads_; }

  // [TXN-7] For an attempt that has asked for the write turn, whether or not it has got it.
  void allow_backdating(bool is_allowed) { may_backdate_ = is_allowed; }
  // [TXN-8] The ranges that it reads from now on get this filter; null ends that.
  void filter_ranges(std::shared_ptr<RangeFilter> filter) { reads_.set_filter(std::move(filter)); }
  // [TXN-8] Records a range of users' keys as read through the filter, without reading it.
  void record_range(std::string_view from, std::string_view to,
                    const std::shared_ptr<RangeFilter>& filter);
  // For reads that such a range stands for. A cursor keeps the setting that it was opened with.
  void pause_recording(bool is_paused) { is_recording_paused_ = is_paused; }

  // [TXN-9] Reads and writes one key, with whatever is written along. It may run under the commit
  // lock, and must tell its caller nothing about the key except that it has succeeded.
  using KeyChange = std::function<Status(TransactionState& state)>;
  // It has no effect under snapshot isolation, where two writes of a key must conflict.
  void allow_rebase() { may_rebase_ = records_reads(); }
  // Calls change() now. After allow_rebase(), the commit may call `again` in its place.
  Status change_key(std::string_view key, const std::function<Status()>& change, KeyChange again);
  // As Engine::expiry_of(), but a KeyChange may call it.
  Result<uint64_t> expiry_of(std::chrono::milliseconds ttl) const;

  // The number of changes that the commit may make again.
  std::size_t rebasable_changes() const { return rebasable_.size(); }

  // For a transaction on a borrowed view, in place of commit(). Errors are those of settling its
  // unique values.
  Result<TransactionRecord> to_record();
  // Makes a new transaction of the lender that one. `filters` and `changes` stand for those of the
  // record, whose bytes must outlive this, as must `lent`. kConflict if the indexes have changed.
  Status restore(const TransactionRecord& record, const LentView& lent,
                 std::span<const std::shared_ptr<RangeFilter>> filters,
                 std::span<const KeyChange> changes);

  // Takes back the reads of the rows that the readers of these scans have not reached.
  void stop_scans(const ScanStops& stops) {
    reads_.stop_scans(stops);
    expiring_reads_.stop_scans(stops);
  }

  // Takes over the calling thread's write turn, if it has one, until the transaction ends. Any
  // thread can then commit it. It implies allow_backdating().
  void adopt_turn();
  // Gives that turn to the calling thread, which must be the one that ends the transaction.
  void lend_turn();

  // Makes a read-only transaction read at an older snapshot, which must outlive it.
  void read_at(const Snapshot& snapshot) { snapshot_.emplace(snapshot.sequence(), nullptr); }
  // Makes it read at the snapshot and the time of `other`, which must stay held meanwhile.
  void read_like(const SnapshotRegistry::Hold& other);

  // Keys are stored keys (base/key_space.h).
  Status set(std::string_view key, std::string_view value, std::chrono::milliseconds ttl);
  // As set(), with the moment of expiry instead (0: never), which may mark a head
  // (base/head_mark.h).
  Status set_until(std::string_view key, std::string_view value, uint64_t expires_at_ms);
  Status del(std::string_view key);
  Status del_range(std::string_view from, std::string_view to);
  // kNotFound for no live entry. Both may be null; without `value` a large one is not looked for.
  // kWrongType if `value` is given and the key holds the head of a collection.
  Status get(std::string_view key, std::string* value, uint64_t* expires_at_ms);
  // As get(), but also of the head of a collection, whose mark is then in *expiry
  // (base/head_mark.h). *value always gets a head, and a plain value only if `wants_plain`.
  Status get_entry(std::string_view key, bool wants_plain, std::string* value, uint64_t* expiry);
  // The values of several keys; see Engine::find_many().
  Status get_many(std::span<const std::string_view> keys, const VisitValue& visit);
  // `bounds` in stored keys or, as they say, in users' keys.
  std::unique_ptr<Cursor> new_cursor(CursorBounds bounds);
  // The expiry field, with the mark of a head, of the entry that `cursor` is at. The cursor must be
  // valid, and come from new_cursor() with bounds in stored keys.
  static uint64_t expiry_at(const Cursor& cursor);
  Status savepoint(std::string_view name);
  // Calls change(), and takes back what it has written if it fails or throws.
  template <typename Change>
  Status all_or_nothing(Change&& change) {
    const std::size_t before = writes_.size();
    const bool settles = options_.immediate_uniqueness && open_changes_ == 0;
    ++open_changes_;
    try {
      Status changed = change();
      if (settles && changed.ok()) changed = settle_contested();
      if (!changed.ok()) undo_writes_after(before);
      if (settles) contested_.clear();
      --open_changes_;
      return changed;
    } catch (...) {
      --open_changes_;
      undo_writes_after(before);
      throw;
    }
  }
  Status rollback_to(std::string_view name);
  // Records that several documents claim one key of a unique index. The companion is asked to
  // settle it before the commit. The record outlives a rollback to a savepoint.
  void note_contested(std::string_view key, std::string_view first_owner) {
    contested_.emplace(key, first_owner);
  }
  bool was_contested(std::string_view key) const { return contested_.contains(key); }
  // kDuplicate if a contested key still has several owners.
  Status settle_contested();
  // How many writes it has made or taken back.
  uint64_t changes() const { return writes_.changes(); }
  // What the keys written by now take in the commit, and how much it may take.
  std::size_t commit_bytes() const { return writes_.commit_bytes(); }
  // The memory that all its writes take, undone ones too. Never less than commit_bytes(), and
  // quicker to get.
  std::size_t held_bytes() const { return writes_.held_bytes(); }
  // About what the record of its reads takes.
  std::size_t read_bytes() const { return reads_.bytes(); }
  const WriteSet& writes() const { return writes_; }
  std::size_t commit_limit() const {
    return std::min(commit_share_, ashlar::commit_limit(engine_.memory_budget().total()));
  }
  // Lowers commit_limit(), and see ReadSet::limit_keys().
  void limit_memory(std::size_t commit_bytes, std::size_t read_bytes) {
    commit_share_ = commit_bytes;
    reads_.limit_keys(read_bytes);
  }

  // The commit waits for the disk, whatever the options say.
  void require_disk() { needs_disk_ = true; }
  virtual Status commit();
  // As commit(), but hands the commit to `relay`, unless that is null.
  Status commit_to(CommitRelay* relay);
  // Frees the write set of a transaction that has ended and has no cursor left.
  void release_writes();
  // Group commit: validates this transaction as if `group` had just committed, and appends its
  // writes to those of `group`. The errors are those of commit(). The transaction stays open, so it
  // can join another group if that one fails. It must outlive `group`, and no other commit may
  // happen while `group` is open.
  Status join(TransactionState* group);
  // The two halves of join(). The first also validates a transaction without writes.
  Status validate_after(TransactionState* group);
  void append_to(TransactionState* group) const { group->writes_.borrow_all(writes_); }
  // Validates against the commits that are in SSTables by now, without a lock, so that the commit
  // need not read those. No cursor may be open.
  Status validate_flushed();
  // Whether commit() appended to the WAL. If it failed nevertheless, the writes may take effect.
  bool was_logged() const { return was_logged_; }
  void rollback();
  bool is_open() const { return snapshot_.has_value(); }
  bool is_read_only() const { return options_.read_only; }
  bool records_reads() const;
  // Ok if the transaction can still be used.
  Status usable() const;
  // [TTL-2] The time by which entries are expired, from beginning to end: the snapshot's.
  uint64_t now_ms() const {
    has_told_time_ = true;
    return hold_.clock_ms;
  }
  Engine& engine() const { return engine_; }
  const WriteCompanionSource* source() const { return source_; }
  // The last commit that it sees.
  SequenceNumber sequence() const { return hold_.sequence; }
  // Keeps this alive; null if it is not shared, and then has to outlive whoever reads through it.
  std::shared_ptr<const void> keep() const { return weak_from_this().lock(); }

 private:
  // The one lookup of get() and get_entry(). `plain` gets a plain value and `head` a head; each may
  // be null.
  Status read(std::string_view key, std::string* plain, std::string* head, uint64_t* expiry);
  // Whether the transaction itself has written or deleted the key; *value is then what it reads
  // there, null for nothing.
  bool has_written(std::string_view key, const WriteSet::Write** value) const;
  // How old it may become; UINT64_MAX: as old as it likes.
  uint64_t lifetime_ns() const;
  // kAborted if it is too old.
  Status young() const { return options_.age_limit.count() <= 0 ? Status() : check_age(); }
  Status check_age() const;
  Status writable() const;
  // Of a transaction that is about to write: learns under which rules. Null: nothing is written
  // along.
  const WriteCompanion* companion();
  // `base` is from open_whole_base().
  std::unique_ptr<Cursor> new_stored_cursor(std::unique_ptr<UserCursor> base, CursorBounds bounds);
  // open_base() without the limit of `bounds`.
  std::unique_ptr<UserCursor> open_whole_base(const CursorBounds& bounds) const;
  // Reads the snapshot; null if the transaction is too old.
  std::unique_ptr<UserCursor> open_base(const CursorBoundsView& bounds) const;
  Status pass(const LatestState& latest, Commit* commit) override;
  void committed(SequenceNumber) override { was_logged_ = true; }
  // Grows with each new read and write.
  uint64_t extent() const { return reads_.bytes() + writes_.changes() + expiring_reads_.changes(); }
  Status validate(const LatestState& latest) const;
  Status validate_writes(const LatestState& latest, SequenceNumber since) const;
  bool depends_on_wrong_time() const;
  Status validate_expiry(bool is_backdated) const;
  // For validation, under an EpochGuard.
  Status find_at_snapshot(std::string_view key, FoundEntry* found) const;
  // [TXN-8] Whether the key passes the filter in `latest`, or at the snapshot if that is null. True
  // if that is unknown.
  bool passes_filter(RangeFilter& filter, const LatestState* latest, std::string_view key) const;
  // A key that it has read, and whose life it extends. The rows of partial scans count as extended
  // for ever.
  struct Extension {
    std::string_view key;
    uint64_t old_expiry;
    uint64_t new_expiry;
    bool is_written;
  };
  Result<std::vector<Extension>> find_extensions(uint64_t now_ms) const;
  void end();

  // [TXN-9] These are in transaction_rebase.cc.
  struct Rebasable {
    std::string key;
    KeyChange again;
    std::size_t begin = 0;  // of its writes in the journal
    std::size_t end = 0;
    bool is_pinned = true;  // it has failed or was undone, or its writes were read
    bool is_outdated = false;
  };
  bool has_rebasable(std::string_view key) const;
  void pin_changes(std::size_t first_write, std::size_t end);
  void note_own_read(std::string_view key);
  void undo_writes_after(std::size_t size);
  // `check` returns kConflict for a key that another commit has changed.
  Status find_outdated(const std::function<Status(std::string_view key)>& check);
  bool has_outdated() const { return std::ranges::any_of(rebasable_, &Rebasable::is_outdated); }
  bool is_outdated(const WriteSet::Write& write) const;
  // Appends its writes to those of `target`, on which it makes the outdated changes again.
  Status rebase_onto(TransactionState* target);
  Status rebase_commit(const LatestState& latest, Commit* commit);

  Engine& engine_;
  const TransactionOptions options_;
  const WriteCompanionSource* const source_;
  std::shared_ptr<const WriteCompanion> companion_;
  std::optional<uint64_t> rules_;  // of the first write
  SnapshotRegistry::Hold hold_;
  std::optional<Snapshot> snapshot_;  // of what hold_ holds; empty once the transaction has ended
  const ReadView* view_ = nullptr;    // after restore(); the current one may lack the snapshot
  WriteSet writes_;
  ReadSet reads_;
  FirstExpiry first_expiry_;
  ExpiringReads expiring_reads_{&first_expiry_};
  // No commit up to `validated_` conflicts, as long as extent() stays the same.
  SequenceNumber validated_ = 0;
  SequenceNumber filtered_validated_ = 0;  // like validated_, for the filtered ranges
  uint64_t validated_extent_ = UINT64_MAX;
  Status validated_outcome_;  // unless this says so
  std::vector<Extension> validated_extensions_;
  std::size_t commit_share_ = SIZE_MAX;
  std::map<std::string, std::string, std::less<>> contested_;  // key, its first owner
  int open_changes_ = 0;                                       // nested calls of all_or_nothing()
  std::vector<Rebasable> rebasable_;
  std::string_view changing_key_;              // during change_key()
  std::unique_ptr<TransactionState> rebased_;  // has bytes of the commit
  bool has_read_changing_key_ = false;
  bool may_rebase_ = false;
  bool is_committing_ = false;  // pass() is for its own commit, not for a group's
  bool has_commit_lock_ = false;
  bool was_logged_ = false;
  bool needs_disk_ = false;
  bool validates_expiry_ = false;
  bool has_turn_ = false;
  mutable bool has_told_time_ = false;  // by now_ms()
  bool may_backdate_ = false;
  bool is_recording_paused_ = false;
  bool has_own_hold_ = true;
};

}  // namespace ashlar
