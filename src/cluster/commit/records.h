// What transactions across shards store in a shard, from format version 5 on (FORMAT.md).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/commit/messages.h"
#include "cluster/link/fields.h"

namespace ashlar::cluster {

inline constexpr uint64_t kTransactionFormat = 5;

// A token follows each of these.
inline constexpr std::string_view kReceiptPrefix = "\xff\xff\x10";
inline constexpr std::string_view kPreparePrefix = "\xff\xff\x11";
inline constexpr std::string_view kDecisionPrefix = "\xff\xff\x12";  // its value: BranchNames

inline std::string record_key(std::string_view prefix, Token token) {
  std::string key(prefix);
  append_fixed(&key, token);
  return key;
}

struct PrepareRecord {
  BranchName home;
  LockSet locks;
  std::string_view operations;
};

// The last write that a gateway has sent on one lane. It tells a repeated request from a new one.
struct Receipt {
  // Far longer than a gateway repeats a request.
  static constexpr uint64_t kLifetimeMs = uint64_t{24} * 3'600'000;
  // A longer reply is not kept.
  static constexpr std::size_t kMaximumReplyBytes = std::size_t{256} << 10;

  uint64_t number = 0;
  uint64_t attempt = 0;  // earlier attempts must no longer run
  bool has_run = false;
  int database = 0;        // that is selected afterwards
  std::string_view reply;  // empty if it was too long
};

template <>
struct Fields<KeyRange> {
  static void visit(auto& range, auto& each) { each(range.from, range.to); }
};

template <>
struct Fields<BranchName> {
  static void visit(auto& name, auto& each) { each(name.first_slot, name.token); }
};

template <>
struct Fields<PreparedBranch> {
  static void visit(auto& it, auto& each) { each(it.token, it.home, it.bytes); }
};

template <>
struct Fields<LockSet> {
  static void visit(auto& locks, auto& each) { each(locks.mode, locks.covers_shard, locks.ids); }
};

template <>
struct Fields<PrepareRecord> {
  static void visit(auto& it, auto& each) { each(it.home, it.locks, it.operations); }
};

template <>
struct Fields<Receipt> {
  static void visit(auto& it, auto& each) {
    each(it.number, it.attempt, it.has_run, it.database, it.reply);
  }
};

}  // namespace ashlar::cluster
