#include "tools/migrate/target_claim.h"

#include <fmt/format.h>

#include <algorithm>
#include <random>

#include "base/hash.h"
#include "base/try.h"
#include "tools/io/units.h"

namespace ashlar::tools::migrate {

TargetClaim::TargetClaim(ServerDataset* source, Dataset* target, KeyWriter* writer, bool replaces)
    : source_(*source),
      target_(*target),
      writer_(*writer),
      key_{source->url().database, kMarkerKey},
      source_line_(
          fmt::format("{}{}\n", source->url().place(),
                      source->url().names_database ? fmt::format("/{}", key_.database) : "")),
      own_line_(fmt::format("\n{:08x}", std::random_device()())),
      replaces_(replaces) {}

Status TargetClaim::take(const Overview& source) {
  ASHLAR_TRY(is_taken_ ? check() : check_source());
  ASHLAR_TRY_ASSIGN(const std::string marker, read_marker());
  const std::string origin = fmt::format("{}{:016x}", source_line_, hash_key(source.incarnation));
  if ((is_taken_ || !replaces_) && !marker.starts_with(origin)) {
    const bool is_resumed = marker.starts_with(source_line_);
    ASHLAR_TRY_ASSIGN(const bool has_more, has_more_keys_than(is_resumed ? 2 * source.keys : 0));
    if (has_more && is_resumed) {
      return Status::invalid_argument(fmt::format(
          "the source has restarted and has only {}, so the target may hold the only copy; "
          "--replace deletes what the source lacks",
          human_count(source.keys, "key", "keys")));
    }
    if (has_more) {
      return Status::invalid_argument(
          "the target has keys, and no unfinished import from this source has stored them; "
          "--replace overwrites or deletes all of them");
    }
  }
  ASHLAR_TRY(writer_.put_string(key_, origin + own_line_, 0));
  ASHLAR_TRY(writer_.commit());
  is_taken_ = true;
  return {};
}

Status TargetClaim::check() {
  ASHLAR_TRY_ASSIGN(const std::string marker, read_marker());
  if (marker.ends_with(own_line_)) return check_source();
  return Status::invalid_argument(
      marker.empty() ? fmt::format("the target has lost the key {}, and perhaps others", kMarkerKey)
                     : "another import has taken over the target; both have written to it, so "
                       "compare with --verify at the end");
}

Status TargetClaim::release() {
  ASHLAR_TRY(writer_.erase(key_));
  return writer_.commit();
}

Result<std::string> TargetClaim::read_marker() {
  std::string marker;
  ASHLAR_TRY(target_.read(key_.database, Names{std::string(kMarkerKey)}, [&](const CopiedKey& key) {
    marker = key.value;
    return Status();
  }));
  return marker;
}

Status TargetClaim::check_source() {
  ASHLAR_TRY_ASSIGN(const Names missing,
                    source_.find_missing(key_.database, {std::string(kMarkerKey)}));
  if (!missing.empty()) return {};
  return Status::invalid_argument(
      fmt::format("the source is the target of an unfinished import; let that drain, or if it was "
                  "abandoned, delete the source's key {}",
                  kMarkerKey));
}

Result<bool> TargetClaim::has_more_keys_than(uint64_t count) {
  ASHLAR_TRY_ASSIGN(const Overview overview, target_.inspect());
  uint64_t found = 0;
  for (const int database : overview.databases) {
    for (const Dataset::Scan scan = target_.scan(database); found <= count;) {
      ASHLAR_TRY_ASSIGN(std::optional<Names> names, scan());
      if (!names) break;
      std::erase(*names, kMarkerKey);
      found += names->size();
    }
  }
  return found > count;
}

}  // namespace ashlar::tools::migrate
