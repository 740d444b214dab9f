// Which versions a merge must keep: those that a snapshot, or the present, can still see.
#pragma once

#include <functional>
#include <string_view>
#include <utility>
#include <vector>

#include "base/byte_buffer.h"
#include "base/entry.h"
#include "base/key_prefix.h"
#include "base/mutants.h"
#include "base/range_tombstones.h"

namespace ashlar {

// Snapshots cut the sequence numbers into stripes: stripe i ends with the i-th oldest snapshot, the
// last one with the present. Who reads at the end of a stripe sees at most one version of a key in
// it, the newest.
//
// [KEEP-1] Only the newest version of a key in a stripe is kept, and not if a range tombstone of
//          the same stripe deletes it.
// [KEEP-2] A tombstone, or an expired entry in its place, is dropped only where nothing older of
//          the key can exist outside the merge (`bottom`) and no snapshot is older (stripe 0).
//
// Threads: one at a time; entries in [ORDER-1] order.
class Retention {
 public:
  // `snapshots` ascending; `tombstones` are those of the inputs and must outlive the object.
  // `note_expired`: see JobContext.
  Retention(std::vector<SequenceNumber> snapshots, uint64_t now_ms,
            const RangeTombstones& tombstones, std::function<void(uint64_t)> note_expired = {})
      : snapshots_(std::move(snapshots)),
        now_ms_(now_ms),
        tombstones_(tombstones),
        note_expired_(std::move(note_expired)) {}

  // Decides on the next entry, and rewrites it: an expired entry becomes a tombstone; at the bottom
  // a sequence that everybody sees becomes 0. Returns whether to keep it.
  bool keep(EntryView* entry, bool bottom) {
    const std::size_t stripe = snapshots_.empty() ? 0 : stripe_of(entry->sequence);
    if (!same_key(entry->key, key_.view())) {
      key_.assign(entry->key);
    } else if (stripe == stripe_) {
      return false;  // [KEEP-1]
    }
    stripe_ = stripe;
    const bool is_oldest = bottom && stripe == 0;
    if (!tombstones_.empty() && is_deleted_in_stripe(*entry)) return false;  // [KEEP-1]
    if (!entry->is_live(now_ms_)) {
      if (entry->expires_at_ms != 0 && note_expired_) note_expired_(entry->expires_at_ms);
      if (is_oldest || ASHLAR_MUTANT("tombstones-dropped-early")) return false;  // [KEEP-2]
      *entry = {
          .key = entry->key, .sequence = entry->sequence, .kind = EntryKind::kDelete, .value = {}};
    }
    if (is_oldest) entry->sequence = 0;
    return true;
  }

  // The range tombstones to keep of those that reach into [from, to), clipped to it; `to` empty:
  // no end. The views point into the set of tombstones, `from` and `to`.
  std::vector<RangeTombstoneView> tombstones_within(std::string_view from, std::string_view to,
                                                    bool bottom) const;

 private:
  bool is_deleted_in_stripe(const EntryView& entry) const;
  std::size_t stripe_of(SequenceNumber sequence) const;
  SequenceNumber end_of(std::size_t stripe) const;

  const std::vector<SequenceNumber> snapshots_;
  const uint64_t now_ms_;
  const RangeTombstones& tombstones_;
  const std::function<void(uint64_t)> note_expired_;

  ByteBuffer key_;  // of the last entry, and its stripe
  std::size_t stripe_ = SIZE_MAX;
};

}  // namespace ashlar
