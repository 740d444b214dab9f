// How far a replica knows its primary's history. A backup of its folder cannot tell that from the
// WAL, which looks the same whether the primary is idle or the link is cut.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "env/env.h"
#include "version/history.h"

namespace ashlar {

inline constexpr char kReplicaFileName[] = ".replica";

// The commits up to `sequence` are all that the primary has made before `time_us`, by its clock.
//
// [KNOWN-1] The replica records this before it applies a commit that is more than kIntervalUs
//           younger than the last record.
struct ReplicaProgress {
  static constexpr uint64_t kIntervalUs = 200'000;

  static std::optional<ReplicaProgress> decode(std::string_view bytes);
  std::string encode() const;

  // Nullopt unless the folder is a replica's. All fields are 0 if it has no intact record.
  static std::optional<ReplicaProgress> read(Env& env, const std::string& folder);
  // Neither syncs nor fails: a replica must work on a full disk.
  void write(Env& env, const std::string& folder) const;

  // False if the database has had another writer since. `last` is its last commit.
  bool describes(const History& history, SequenceNumber last) const;

  uint64_t time_us = 0;
  SequenceNumber sequence = 0;
  uint64_t epoch = 0;  // the primary's newest
};

}  // namespace ashlar
