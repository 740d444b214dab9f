#include "tools/migrate/comparison.h"

#include <fmt/format.h>

#include <bit>
#include <chrono>
#include <cmath>
#include <map>
#include <utility>

#include "base/coding.h"
#include "base/hash.h"
#include "base/try.h"
#include "tools/io/interrupt.h"
#include "types/server_keys.h"

namespace ashlar::tools::migrate {
namespace {

constexpr uint64_t kMostNamedDifferences = 20;
// If the clocks differ, a key's expiry time is known only to within the link's delay.
constexpr double kExpiryToleranceMs = 1000;
// A key that differs is read again, since it may have expired between the readings of the two
// sides.
constexpr int kComparisonAttempts = 3;

struct KeyDigest {
  redis::KeyType type = redis::KeyType::kNone;
  uint64_t content = 0;
  uint64_t groups = 0;
  double expires_at_ms = 0;
  // The fields that expire, and the sum of their times.
  double deadlines = 0;
  double deadline_sum_ms = 0;
};
using KeyDigests = std::map<std::string, KeyDigest>;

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

Result<KeyDigest> digest_of(CopiedKey& key) {
  KeyDigest digest{.type = key.type,
                   .content = hash_key(key.history ? to_string(key.history->last_id) : key.value),
                   .expires_at_ms = static_cast<double>(key.expires_at_ms.value_or(0))};
  for (uint64_t position = 0; key.has_elements();) {
    ASHLAR_TRY_ASSIGN(const std::vector<redis::Element> page, key.pop());
    for (const redis::Element& element : page) {
      if (key.type == redis::KeyType::kList) ++position;
      (element.is_group_record() ? digest.groups : digest.content) += hash_of(element, position);
      if (element.expires_at_ms != 0) ++digest.deadlines;
      digest.deadline_sum_ms += static_cast<double>(element.expires_at_ms);
    }
  }
  return digest;
}

bool is_expiring(const KeyDigest& key) {
  const std::chrono::duration<double, std::milli> now =
      std::chrono::system_clock::now().time_since_epoch();
  return key.expires_at_ms != 0 && key.expires_at_ms <= now.count() + kExpiryToleranceMs;
}

// Empty if there is none.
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

// A server may refuse to select a database that its overview does not list.
struct ComparedSide {
  Dataset& keys;
  Overview overview;

  Result<KeyDigests> digests(int database, const Names& names) const {
    KeyDigests found;
    if (!overview.databases.contains(database)) return found;
    ASHLAR_TRY(keys.read(database, names, [&](CopiedKey& key) -> Status {
      ASHLAR_TRY_ASSIGN(found[key.name], digest_of(key));
      return {};
    }));
    return found;
  }

  Status for_each_batch(const std::function<Status(int database, Names names)>& visit) const {
    for (const int database : overview.databases) {
      for (const Dataset::Scan scan = keys.scan(database);;) {
        if (interrupted()) return interrupted_error();
        ASHLAR_TRY_ASSIGN(std::optional<Names> names, scan());
        if (!names) break;
        std::erase(*names, kMarkerKey);
        ASHLAR_TRY(visit(database, std::move(*names)));
      }
    }
    return {};
  }
};

}  // namespace

Result<ComparisonReport> compare(
    Dataset& source, Dataset& target, const OnNote& on_note,
    const std::function<void(uint64_t done, uint64_t total)>& on_progress) {
  ComparedSide from{source, {}};
  ComparedSide to{target, {}};
  ASHLAR_TRY_ASSIGN(from.overview, source.inspect());
  ASHLAR_TRY_ASSIGN(to.overview, target.inspect());
  ComparisonReport report;
  const auto compare_keys = [&](int database, Names names) -> Status {
    for (int attempt = 1; !names.empty(); ++attempt) {
      ASHLAR_TRY_ASSIGN(KeyDigests wanted, from.digests(database, names));
      ASHLAR_TRY_ASSIGN(KeyDigests found, to.digests(database, names));
      for (std::string& name : std::exchange(names, {})) {
        const std::string_view difference = difference_of(wanted[name], found[name]);
        if (difference.empty()) continue;
        if (attempt < kComparisonAttempts) {
          names.push_back(std::move(name));
        } else if (++report.different <= kMostNamedDifferences) {
          on_note(fmt::format("{} {}", redis::key_text({database, name}), difference));
        }
      }
    }
    return {};
  };
  ASHLAR_TRY(from.for_each_batch([&](int database, Names names) {
    report.compared += names.size();
    on_progress(report.compared, from.overview.keys);
    return compare_keys(database, std::move(names));
  }));
  ASHLAR_TRY(to.for_each_batch([&](int database, Names names) -> Status {
    if (from.overview.databases.contains(database)) {
      ASHLAR_TRY_ASSIGN(names, source.find_missing(database, std::move(names)));
    }
    return compare_keys(database, std::move(names));
  }));
  for (const ComparedSide* const side : {&from, &to}) {
    ASHLAR_TRY_ASSIGN(const Overview last, side->keys.inspect());
    if (last.incarnation != side->overview.incarnation)
      return Status::conflict("a server has restarted or moved slots; compare again");
  }
  return report;
}

}  // namespace ashlar::tools::migrate
