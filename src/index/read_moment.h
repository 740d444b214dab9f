// Where a query reads: a snapshot, or an open transaction with its own writes.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "ashlar/range.h"
#include "ashlar/snapshot.h"
#include "db/engine.h"
#include "txn/transaction_state.h"

namespace ashlar {

// All keys are stored keys (base/key_space.h), unless CursorBounds says otherwise.
//
// Threads: one at a time.
class ReadMoment {
 public:
  virtual ~ReadMoment() = default;
  // kNotFound for no live entry.
  virtual Status get(std::string_view key, std::string* value) = 0;
  // The values of several keys; see Engine::find_many().
  virtual Status get_many(std::span<const std::string_view> keys, const VisitValue& visit) = 0;
  virtual std::unique_ptr<Cursor> new_cursor(CursorBounds bounds) = 0;
  // The last commit that is seen.
  virtual SequenceNumber sequence() const = 0;
  virtual Engine& engine() = 0;
  // Whether what is read counts, so that nothing should be that is not needed.
  virtual bool notes_reads() const = 0;
  // How often something was written, or taken back, that no commit has; never becomes less.
  virtual uint64_t own_changes() const = 0;
  // The transaction that records the reads, if they are recorded nowhere else.
  virtual TransactionState* recorder() { return nullptr; }
  // Whether each read is recorded exactly, in a form that has no filtered ranges.
  virtual bool is_traced() const { return false; }
};

// Entries expire by the clock as it is when this is made. Engine and snapshot must outlive it.
class SnapshotReadMoment final : public ReadMoment {
 public:
  SnapshotReadMoment(Engine& engine, const Snapshot& snapshot)
      : engine_(engine),
        snapshot_(snapshot),
        now_ms_(engine.clock().now_ms_at(snapshot.sequence())) {}

  Status get(std::string_view key, std::string* value) override;
  Status get_many(std::span<const std::string_view> keys, const VisitValue& visit) override {
    return engine_.find_many(keys, &snapshot_, visit, now_ms_);
  }
  std::unique_ptr<Cursor> new_cursor(CursorBounds bounds) override;
  SequenceNumber sequence() const override { return snapshot_.sequence(); }
  Engine& engine() override { return engine_; }
  bool notes_reads() const override { return false; }
  uint64_t own_changes() const override { return 0; }
  uint64_t now_ms() const { return now_ms_; }

 private:
  Engine& engine_;
  const Snapshot& snapshot_;
  const uint64_t now_ms_;
};

// What is looked at counts as read by the transaction, whose state it keeps.
class TransactionMoment final : public ReadMoment {
 public:
  explicit TransactionMoment(TransactionState& state) : state_(state), kept_(state.keep()) {}

  Status get(std::string_view key, std::string* value) override {
    const ExpiringReads::Indirect indirect(state_.expiring_reads());
    return state_.get(key, value, nullptr);
  }
  Status get_many(std::span<const std::string_view> keys, const VisitValue& visit) override {
    const ExpiringReads::Indirect indirect(state_.expiring_reads());
    return state_.get_many(keys, visit);
  }
  std::unique_ptr<Cursor> new_cursor(CursorBounds bounds) override {
    return state_.new_cursor(std::move(bounds));
  }
  SequenceNumber sequence() const override { return state_.sequence(); }
  Engine& engine() override { return state_.engine(); }
  bool notes_reads() const override { return true; }
  uint64_t own_changes() const override { return state_.changes(); }
  TransactionState* recorder() override { return &state_; }

 private:
  TransactionState& state_;
  const std::shared_ptr<const void> kept_;
};

}  // namespace ashlar
