// Reduces keys to what is needed to tell whether two of them are equal.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "tools/migrate/dataset.h"

namespace ashlar::tools::migrate {

// A digest ignores the hash fields that expire until its horizon, a time in ms since 1970.
inline constexpr uint64_t kHorizonOfAllFields = 0;
inline constexpr uint64_t kHorizonOfLastingFields = UINT64_MAX;
// A horizon that covers the fields which may have expired on either side by now.
uint64_t present_horizon_ms();

// By default it stands for an absent key, as it does for a hash of which no field counts.
struct KeyDigest {
  // All but the elements, which add() takes in their order.
  static KeyDigest begin(const CopiedKey& key, uint64_t horizon_ms);
  void add(const redis::Element& element);

  redis::KeyType type = redis::KeyType::kNone;
  uint64_t content = 0;
  uint64_t groups = 0;
  double expires_at_ms = 0;
  // The fields that expire, and the sum of their times.
  double deadlines = 0;
  double deadline_sum_ms = 0;
  uint64_t horizon_ms = 0;
  uint64_t position = 0;  // in a list
};
using KeyDigests = std::map<std::string, KeyDigest>;

// Removes the key's pages.
Result<KeyDigest> digest_of(CopiedKey& key, uint64_t horizon_ms);
// Such as "has another value". Empty if there is none.
std::string_view difference_of(const KeyDigest& source, const KeyDigest& target);

// A server may refuse to select a database that its overview does not list.
struct InspectedDataset {
  // Of those keys that exist.
  Result<KeyDigests> digests(int database, const Names& names, uint64_t horizon_ms) const;
  // Scans all databases. The names include kMarkerKey.
  Status for_each_batch(const std::function<Status(int database, Names names)>& visit) const;

  Dataset& keys;
  Overview overview;
};

}  // namespace ashlar::tools::migrate
