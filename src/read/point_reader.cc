#include "read/point_reader.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/hash.h"
#include "base/head_mark.h"
#include "base/key_space.h"
#include "base/limits.h"
#include "base/mutants.h"
#include "base/prefetch.h"
#include "base/printable.h"
#include "base/try.h"
#include "read/value_reader.h"
#include "read/whole_string.h"
#include "version/key_search.h"

namespace ashlar {
namespace {

SequenceNumber covering_tombstone(const ReadView& view, std::string_view key,
                                  SequenceNumber visible) {
  SequenceNumber newest = 0;
  const auto consider = [&](const auto& tombstones) {
    if (!tombstones.empty()) newest = std::max(newest, tombstones.covering(key, visible));
  };
  consider(view.active->range_tombstones());
  for (const auto& memtable : view.immutables) consider(memtable->range_tombstones());
  consider(view.version->range_tombstones());
  return newest;
}

// As of Version::get(). Tables are asked for what they look at first before it is known that no
// memtable has the key, so that all of them wait for memory together.
Result<bool> get_from_memtables_or_tables(const ReadView& view, std::string_view key, uint64_t hash,
                                          SequenceNumber visible, FoundEntry* found) {
  view.active->prefetch(hash);
  for (const auto& memtable : view.immutables) memtable->prefetch(hash);
  KeySearch in_tables;
  in_tables.begin(*view.version, key, hash);
  if (view.find_in_memtables(key, hash, visible, &found->lookup.entry)) {
    if (found->wants_value) prefetch_if_long(found->lookup.entry.value);
    return true;
  }
  in_tables.go_on(1);
  return in_tables.finish(visible, &found->lookup);
}

// Fills *found from the newest version of a key, a set that has not expired.
[[gnu::always_inline]] inline Status bring_unexpired(const ReadView& view, std::string_view key,
                                                     SequenceNumber visible, const EntryView& entry,
                                                     bool wants_value, FoundEntry* found) {
  if (covering_tombstone(view, key, visible) > entry.sequence) return Status::no_such_key();
  found->sequence = entry.sequence;
  found->expires_at_ms = entry.expires_at_ms;
  found->is_large = entry.value_is_pointer;
  if (!entry.value_is_pointer) {
    found->value = entry.value;
    return {};
  }
  if (!wants_value) return {};
  ASHLAR_TRY_ASSIGN(found->value,
                    view_pointed_value(*view.version, key, entry.value, &found->buffer));
  return {};
}

[[gnu::noinline]] Status bring_head(const ReadView& view, std::string_view key,
                                    SequenceNumber visible, const EntryView& entry,
                                    FoundEntry* found) {
  ASHLAR_TRY(bring_unexpired(view, key, visible, entry, found->wants_head, found));
  if (found->wants_head) return {};
  if (found->is_large || !is_chunked_head(found->value, found->expires_at_ms)) {
    return found->wants_value ? refuse_head(key) : Status();
  }
  found->expires_at_ms = deadline_of(found->expires_at_ms);
  found->is_large = true;
  if (!found->wants_value) return {};
  ASHLAR_TRY(read_whole_string(view, visible, found->value, &found->buffer));
  found->value = found->buffer;
  return {};
}

}  // namespace

Status refuse_head(std::string_view key) {
  return {StatusCode::kWrongType,
          {},
          "key '" + printable(user_key(key)) +
              "' holds a hash, list, set, sorted set or stream; read it through ashlar-server",
          std::string(user_key(key))};
}

Status PointReader::find_in(const ReadView& view, std::string_view key, SequenceNumber visible,
                            FoundEntry* found, uint64_t now_ms) const {
  const uint64_t hash = hash_key(key);
  TableLookup* const lookup = &found->lookup;
  bool present = false;
  if (view.active->has_entries() || !view.immutables.empty()) {
    ASHLAR_TRY_ASSIGN(present, get_from_memtables_or_tables(view, key, hash, visible, found));
  } else {
    ASHLAR_TRY_ASSIGN(present, view.version->get(key, hash, visible, lookup));
  }
  if (!present) return Status::no_such_key();
  return bring(view, key, visible, lookup->entry, found, now_ms);
}

Status PointReader::bring(const ReadView& view, std::string_view key, SequenceNumber visible,
                          const EntryView& entry, FoundEntry* found, uint64_t now_ms) const {
  if (entry.kind != EntryKind::kSet) return Status::no_such_key();
  if (entry.expires_at_ms != 0) {
    if (!entry.is_live(now_ms != 0 ? now_ms : clock_.now_ms_at(visible)) &&
        !ASHLAR_MUTANT("get-ignores-expiry")) {
      clock_.note_expired(entry.expires_at_ms);
      return Status::no_such_key();
    }
    if (marks_head(entry.expires_at_ms)) return bring_head(view, key, visible, entry, found);
  }
  return bring_unexpired(view, key, visible, entry, found->wants_value, found);
}

Result<PinnedValue> PointReader::find_pinned(std::string_view key, const Snapshot* snapshot,
                                             const std::shared_ptr<void>* owner) const {
  if (snapshot != nullptr) ASHLAR_TRY(views_.check_age(snapshot->sequence()));
  const EpochGuard guard;
  const ReadPoint point = views_.read_point(snapshot);
  FoundEntry found;
  ASHLAR_TRY(find_in(*point.view, key, point.visible, &found, 0));
  const std::string_view value = found.value;
  // A copy of it takes less time than a reference to the view, which all threads count in one
  // place.
  if (value.size() < kLargeValueBytes) {
    auto copy = std::make_shared_for_overwrite<char[]>(value.size());
    const std::string_view copied(copy.get(), value.copy(copy.get(), value.size()));
    return PinnedValue(copied, std::move(copy));
  }
  // Keeps memtables and images in memory. A value this long that `found` holds is on the heap or in
  // a page, and stays there when that is moved.
  struct Pin {
    std::shared_ptr<void> owner;
    std::shared_ptr<const ReadView> view;
    FoundEntry found;
  };
  return PinnedValue(value,
                     std::make_shared<Pin>(Pin{owner != nullptr ? *owner : nullptr,
                                               point.view->shared_from_this(), std::move(found)}));
}

}  // namespace ashlar
