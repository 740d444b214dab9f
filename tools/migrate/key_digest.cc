#include "tools/migrate/key_digest.h"

#include <bit>
#include <chrono>
#include <cmath>
#include <utility>

#include "base/coding.h"
#include "base/hash.h"
#include "base/try.h"
#include "tools/input/interrupt.h"

namespace ashlar::tools::migrate {
namespace {

// If the clocks differ, a key's expiry time is known only to within the link's delay.
constexpr double kExpiryToleranceMs = 1000;

uint64_t hash_of(const redis::Element& element, uint64_t position) {
  const bool is_pending = element.group.kind == redis::GroupRecord::kPending;
  std::string record;
  // Adding 0 turns -0 into 0, as Redis does in some encodings.
  for (const uint64_t number :
       {position, std::bit_cast<uint64_t>(element.score + 0.0), element.id.ms, element.id.sequence,
        uint64_t{element.expires_at_ms != 0}, uint64_t{element.group.kind},
        is_pending ? static_cast<uint64_t>(element.group.number) : 0})
    append_fixed(&record, number);
  for (const std::string& text : element.texts) append_fixed(&record, hash_key(text));
  return hash_key(record);
}

bool is_expiring(const KeyDigest& key) {
  return key.expires_at_ms != 0 && key.expires_at_ms <= static_cast<double>(present_horizon_ms());
}

}  // namespace

uint64_t present_horizon_ms() {
  const std::chrono::duration<double, std::milli> now =
      std::chrono::system_clock::now().time_since_epoch();
  return static_cast<uint64_t>(now.count() + kExpiryToleranceMs);
}

KeyDigest KeyDigest::begin(const CopiedKey& key, uint64_t horizon_ms) {
  return {.type = key.type == redis::KeyType::kHash ? redis::KeyType::kNone : key.type,
          .content = hash_key(key.history ? to_string(key.history->last_id) : key.value),
          .expires_at_ms = static_cast<double>(key.expires_at_ms.value_or(0)),
          .horizon_ms = horizon_ms};
}

void KeyDigest::add(const redis::Element& element) {
  if (element.expires_at_ms != 0 && element.expires_at_ms <= horizon_ms) return;
  if (type == redis::KeyType::kNone) type = redis::KeyType::kHash;
  if (type == redis::KeyType::kList) ++position;
  (element.is_group_record() ? groups : content) += hash_of(element, position);
  if (element.expires_at_ms != 0) ++deadlines;
  deadline_sum_ms += static_cast<double>(element.expires_at_ms);
}

Result<KeyDigest> digest_of(CopiedKey& key, uint64_t horizon_ms) {
  KeyDigest digest = KeyDigest::begin(key, horizon_ms);
  while (key.has_elements()) {
    ASHLAR_TRY_ASSIGN(const std::vector<redis::Element> page, key.pop());
    for (const redis::Element& element : page) digest.add(element);
  }
  return digest;
}

std::string_view difference_of(const KeyDigest& source, const KeyDigest& target) {
  if (target.type == redis::KeyType::kNone)
    return source.type == target.type || is_expiring(source) ? "" : "is missing in the target";
  if (source.type == redis::KeyType::kNone)
    return is_expiring(target) ? "" : "is only in the target";
  if (source.type != target.type) return "has another type";
  if (source.content != target.content) return "has another value";
  if (source.groups != target.groups) return "has other consumer groups or pending entries";
  const bool expires_alike =
      std::abs(source.expires_at_ms - target.expires_at_ms) <= kExpiryToleranceMs &&
      std::abs(source.deadline_sum_ms - target.deadline_sum_ms) <=
          kExpiryToleranceMs * source.deadlines;
  return expires_alike ? "" : "has another expiry time";
}

Result<KeyDigests> InspectedDataset::digests(int database, const Names& names,
                                             uint64_t horizon_ms) const {
  KeyDigests found;
  if (!overview.databases.contains(database)) return found;
  ASHLAR_TRY(keys.read(database, names, [&](CopiedKey& key) -> Status {
    ASHLAR_TRY_ASSIGN(found[key.name], digest_of(key, horizon_ms));
    return {};
  }));
  return found;
}

Status InspectedDataset::for_each_batch(
    const std::function<Status(int database, Names names)>& visit) const {
  for (const int database : overview.databases) {
    for (const Dataset::Scan scan = keys.scan(database);;) {
      if (interrupted()) return interrupted_error();
      ASHLAR_TRY_ASSIGN(std::optional<Names> names, scan());
      if (!names) break;
      ASHLAR_TRY(visit(database, std::move(*names)));
    }
  }
  return {};
}

}  // namespace ashlar::tools::migrate
