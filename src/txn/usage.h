// What the checks of a program's calls keep track of. Their results are those of ashlar/warnings.h.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <unordered_set>
#include <utility>
#include <vector>

#include "ashlar/warnings.h"

namespace ashlar {

// Takes the warnings about the calls on one database. Threads: any.
class UsageSink : public std::enable_shared_from_this<UsageSink> {
 public:
  virtual ~UsageSink() = default;
  virtual void warn(Warning warning) = 0;
  // Looks outside any transaction. True if in doubt.
  virtual bool is_stored(std::string_view key) = 0;
  // For a key or prefix that ends_with_wildcard(): warns if it was meant as a pattern.
  virtual void check_pattern(std::string_view prefix) = 0;
  // For such a key that a transaction writes, and that the check therefore cannot see.
  virtual void note_literal(std::string_view key) = 0;
};

inline bool ends_with_wildcard(std::string_view key) {
  return key.ends_with('*') || key.ends_with('%');
}

// Marks the calls that the library makes for another call, or for a guest. Those are not checked.
class InnerCalls {
 public:
  InnerCalls() = default;
  ~InnerCalls() { are_running_ = were_running_; }
  InnerCalls(const InnerCalls&) = delete;
  InnerCalls& operator=(const InnerCalls&) = delete;

  bool is_outermost() const { return !were_running_; }

 private:
  static inline thread_local constinit bool are_running_ = false;
  const bool were_running_ = std::exchange(are_running_, true);
};

// A forward range without a limit, in a transaction that may write.
struct OpenLoop {
  const std::string_view* position = nullptr;  // its cursor's key
  std::string end;
  std::unordered_set<std::string> written_ahead{};
  bool is_checked = false;
};

struct TransactionUsage {
  // Also tells OutsideWrites.
  void note_write(std::string_view key, bool may_add = false);
  // Warns of a loop that is at a key which it has added, and adds another one ahead of itself.
  void note_set(std::string_view key);

  // Lets the database close before the transaction is destroyed.
  void release_database() {
    if (sink != nullptr) sink = sink->shared_from_this();
  }

  // Null if the library has begun the transaction. Until release_database(), it keeps the database
  // open.
  std::shared_ptr<UsageSink> sink;
  bool may_write = false;
  bool has_bulk_change = false;  // an update_where or delete_where
  std::vector<OpenLoop*> loops;
};

// Records the keys that its thread writes outside one transaction, during an attempt of transact().
class OutsideWrites {
 public:
  explicit OutsideWrites(const TransactionUsage* own) : own_(own) {}
  ~OutsideWrites() { innermost_ = outer_; }
  OutsideWrites(const OutsideWrites&) = delete;
  OutsideWrites& operator=(const OutsideWrites&) = delete;

  static bool are_recorded() { return innermost_ != nullptr; }
  // An empty key stands for any. `writer` is null for a call on a database.
  static void note(std::string_view key, const TransactionUsage* writer = nullptr) {
    for (auto* at = innermost_; at != nullptr; at = at->outer_) {
      if (at->own_ != writer && at->keys_.size() < kMaximumKeys) at->keys_.emplace_back(key);
    }
  }
  const std::vector<std::string>& keys() const { return keys_; }

 private:
  static constexpr std::size_t kMaximumKeys = 1000;

  static inline thread_local constinit OutsideWrites* innermost_ = nullptr;
  const TransactionUsage* const own_;
  OutsideWrites* const outer_ = std::exchange(innermost_, this);
  std::vector<std::string> keys_;
};

inline void TransactionUsage::note_write(std::string_view key, bool may_add) {
  if (sink != nullptr) OutsideWrites::note(key, this);
  if (sink != nullptr && may_add && ends_with_wildcard(key)) sink->note_literal(key);
  if (may_add && !loops.empty()) note_set(key);
}

}  // namespace ashlar
