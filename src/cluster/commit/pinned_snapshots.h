// The snapshots of one replica that belong to cuts.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <span>

#include "base/mutex.h"
#include "cluster/commit/lock_table.h"
#include "cluster/link/command_call.h"
#include "txn/transaction_state.h"

namespace ashlar::cluster {

// [PIN-1] It stays readable when a split reopens the database, with the keys of both halves. Later
//         writes to the other half are not seen here, so it no longer validates any read.
class PinnedSnapshot {
 public:
  PinnedSnapshot(const Engine& engine, SlotRange slots);
  ~PinnedSnapshot() { registry_->release(&hold_); }
  PinnedSnapshot(const PinnedSnapshot&) = delete;
  PinnedSnapshot& operator=(const PinnedSnapshot&) = delete;

  SequenceNumber sequence() const { return hold_.sequence; }
  uint64_t now_ms() const { return hold_.clock_ms; }
  SlotRange slots() const { return slots_; }
  // False once a copy has replaced the database.
  bool is_in(const Engine& engine) const { return engine.snapshot_registry() == registry_; }
  // Makes a transaction read here. The overlay becomes its writes, which must never be committed.
  // They get index entries, and the same collection ids each time. May wait for the disk.
  Status show(const Overlay& overlay, TransactionState* reader) const;

 private:
  const std::shared_ptr<SnapshotRegistry> registry_;
  const SlotRange slots_;
  SnapshotRegistry::Hold hold_;
};

// A snapshot outlives the replica's leadership and splits, but not the replacement of its database.
//
// Threads: any.
class PinnedSnapshots {
 public:
  // For a watch or a snapshot that its coordinator no longer renews.
  static constexpr uint64_t kLeaseNs = 20'000'000'000;

  void add(Token token, std::shared_ptr<const PinnedSnapshot> snapshot, uint64_t now_ns) {
    const Locked lock(mutex_);
    if (!is_closed_) pins_[token] = {std::move(snapshot), now_ns + kLeaseNs};
  }
  // Null if there is none.
  std::shared_ptr<const PinnedSnapshot> find(Token token) const {
    const Locked lock(mutex_);
    const auto found = pins_.find(token);
    return found == pins_.end() ? nullptr : found->second.snapshot;
  }
  void renew(std::span<const Token> tokens, uint64_t now_ns) {
    const Locked lock(mutex_);
    for (const Token token : tokens) {
      if (const auto found = pins_.find(token); found != pins_.end())
        found->second.expires_ns = now_ns + kLeaseNs;
    }
  }
  void release(std::span<const Token> tokens) {
    const Locked lock(mutex_);
    for (const Token token : tokens) pins_.erase(token);
  }
  // Those that do not include this commit.
  void release_before(SequenceNumber sequence) {
    const Locked lock(mutex_);
    std::erase_if(pins_,
                  [&](const auto& pin) { return pin.second.snapshot->sequence() < sequence; });
  }
  bool empty() const {
    const Locked lock(mutex_);
    return pins_.empty();
  }
  void release_expired(uint64_t now_ns) {
    const Locked lock(mutex_);
    std::erase_if(pins_, [&](const auto& pin) { return pin.second.expires_ns <= now_ns; });
  }
  // Releases all, and takes no more.
  void close() {
    const Locked lock(mutex_);
    is_closed_ = true;
    pins_.clear();
  }

 private:
  struct Pin {
    std::shared_ptr<const PinnedSnapshot> snapshot;
    uint64_t expires_ns = 0;
  };

  mutable Mutex mutex_;
  std::map<Token, Pin> pins_ ASHLAR_GUARDED_BY(mutex_);
  bool is_closed_ ASHLAR_GUARDED_BY(mutex_) = false;
};

}  // namespace ashlar::cluster
