#include "tools/migrate/target_claim.h"

#include <fmt/format.h>

#include <algorithm>
#include <random>
#include <utility>

#include "base/hash.h"
#include "base/try.h"
#include "tools/format/units.h"
#include "types/server_keys.h"

namespace ashlar::tools::migrate {
namespace {

constexpr std::string_view kReplacing = " replacing";

Status in_use(std::string_view sign) {
  return Status::invalid_argument(fmt::format(
      "the target {}, so the target may "
      "be in use; if it is, delete its key {}, and do not import again; otherwise --replace "
      "overwrites or deletes all keys; to repeat a --replace, delete that key first",
      sign, kMarkerKey));
}

Status written_by_others(std::string_view what) {
  return in_use(fmt::format("has {}, which neither the source nor the import's record has", what));
}

}  // namespace

TargetClaim::TargetClaim(ServerDataset* source, Dataset* target, KeyWriter* writer, bool replaces,
                         const OnNote& on_note)
    : source_(*source),
      target_(*target),
      key_{source->url().database, kMarkerKey},
      source_line_(
          fmt::format("{}{}\n", source->url().place(),
                      source->url().names_database ? fmt::format("/{}", key_.database) : "")),
      own_line_(fmt::format("\n{:08x}{}\n", std::random_device()(), replaces ? kReplacing : "")),
      replaces_(replaces),
      on_note_(on_note),
      ledger_(target, writer, key_, on_note) {}

std::string TargetClaim::origin_of(const Overview& source) const {
  return fmt::format("{}{:016x}", source_line_, hash_key(source.incarnation));
}

Status TargetClaim::take(const Overview& source) {
  ASHLAR_TRY_ASSIGN(LedgerEntries entries, review(source));
  ASHLAR_TRY(ledger_.store(origin_of(source) + own_line_, std::move(entries)));
  is_taken_ = true;
  return {};
}

Result<LedgerEntries> TargetClaim::review(const Overview& source) {
  ASHLAR_TRY(is_taken_ ? check() : check_source());
  ASHLAR_TRY_ASSIGN(Marker marker, ledger_.load());
  if (is_taken_ || !replaces_) ASHLAR_TRY(check_origin(source, marker.header));
  // A repeated command does not extend to what others have written since the first.
  const bool is_repeated = !is_taken_ && marker.entries &&
                           marker.header.starts_with(source_line_) &&
                           marker.header.ends_with(fmt::format("{}\n", kReplacing));
  LedgerEntries entries;
  if (!ledger_.is_recording()) return entries;
  LedgerEntries written;
  if (marker.entries && !is_taken_ && (!replaces_ || is_repeated)) written = *marker.entries;
  if (marker.entries) std::ranges::sort(*marker.entries);
  InspectedDataset target{target_, {}};
  ASHLAR_TRY_ASSIGN(target.overview, target_.inspect());
  for (const int database : source.denied_databases) target.overview.databases.erase(database);
  ASHLAR_TRY(target.for_each_batch([&](int database, Names names) -> Status {
    std::erase(names, kMarkerKey);
    target_.unread.clear();
    ASHLAR_TRY_ASSIGN(const KeyDigests found,
                      target.digests(database, names, kHorizonOfLastingFields));
    names.clear();
    for (const auto& [name, digest] : found) {
      const LedgerEntry entry = entry_of_value({database, name}, digest);
      if (entries.size() < Ledger::kMaximumKeys) entries.push_back(entry);
      if (digest.expires_at_ms != 0 && entries.size() < Ledger::kMaximumKeys)
        entries.push_back(entry_of_deadline({database, name}, digest.expires_at_ms));
      const bool is_recorded = marker.entries && has_entry(*marker.entries, entry);
      if (!is_recorded && name.find(kScratchInfix) == std::string::npos) names.push_back(name);
    }
    if (replaces_ && !is_repeated) return {};
    if (target_.unread.key_count() > 0) return written_by_others("a key that cannot be read");
    return check_unrecorded({source_, source}, database, names, found, marker.entries.has_value());
  }));
  if (!written.empty() && entries.size() < Ledger::kMaximumKeys)
    ASHLAR_TRY(check_deleted({source_, source}, std::move(written), entries));
  return entries;
}

Status TargetClaim::check_deleted(const InspectedDataset& source, LedgerEntries written,
                                  LedgerEntries found) {
  keep_latest_entries(&written);  // which sorts them
  std::ranges::sort(found);
  std::erase_if(written, [&](LedgerEntry entry) { return find_value(found, entry).has_value(); });
  if (written.empty()) return {};
  return source.for_each_batch([&](int database, Names names) -> Status {
    std::erase_if(names, [&](const std::string& name) {
      return !find_value(written, entry_of_intent({database, name}));
    });
    ASHLAR_TRY_ASSIGN(const KeyDigests lacking,
                      source.digests(database, names, kHorizonOfLastingFields));
    for (const auto& [name, digest] : lacking) {
      const redis::Key key{database, name};
      // If the source has changed the expiry time since, the copy may have expired.
      const LedgerEntry deadline = entry_of_deadline(key, digest.expires_at_ms);
      if (digest.type != redis::KeyType::kNone &&
          find_value(written, deadline).value_or(entry_of_deadline(key, 0)) == deadline)
        return in_use("lacks the " + redis::key_text(key) + ", which the import has stored");
    }
    return {};
  });
}

Status TargetClaim::check_origin(const Overview& source, const std::string& header) {
  if (header.starts_with(origin_of(source))) return {};
  const bool is_resumed = header.starts_with(source_line_);
  ASHLAR_TRY_ASSIGN(const bool has_more, has_more_keys_than(is_resumed ? 2 * source.keys : 0));
  if (!has_more) return {};
  if (is_resumed) {
    return Status::invalid_argument(fmt::format(
        "the source has restarted and has only {}, so the target may hold the only copy; "
        "--replace deletes what the source lacks",
        human_count(source.keys, "key", "keys")));
  }
  return Status::invalid_argument(
      "the target has keys, and no unfinished import from this source has stored them; "
      "--replace overwrites or deletes all of them");
}

Status TargetClaim::check_unrecorded(const InspectedDataset& source, int database,
                                     const Names& names, const KeyDigests& found, bool has_ledger) {
  ASHLAR_TRY_ASSIGN(const KeyDigests wanted,
                    source.digests(database, names, kHorizonOfLastingFields));
  for (const std::string& name : names) {
    const redis::Key key{database, name};
    const auto own = wanted.find(name);
    if (own == wanted.end()) return written_by_others("the " + redis::key_text(key));
    if (entry_of_value(key, own->second) == entry_of_value(key, found.at(name))) continue;
    if (has_ledger) return written_by_others("a value of the " + redis::key_text(key));
    if (std::exchange(has_warned_of_overwriting_, true)) continue;
    on_note_(fmt::format(
        "warning: the unfinished import has kept no record of its writes, so keys that differ are "
        "overwritten, whoever has changed them, such as the {}",
        redis::key_text(key)));
  }
  return {};
}

Status TargetClaim::check() {
  ASHLAR_TRY_ASSIGN(const std::string header, target_.read_range(key_, 0, ledger_.header().size()));
  if (header.ends_with(own_line_)) return check_source();
  // A write of entries to a missing key pads it with zeros.
  const bool is_lost = header.empty() || header.front() == '\0';
  return Status::invalid_argument(
      is_lost ? fmt::format("the target has lost the key {}, and perhaps others", kMarkerKey)
              : "another import has taken over the target; both have written to it, so "
                "compare with --verify at the end");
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
