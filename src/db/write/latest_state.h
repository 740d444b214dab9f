// The newest state of the database, as the holder of the commit lock sees it.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "base/epoch.h"
#include "read/point_reader.h"
#include "read/user_cursor.h"
#include "read/view_publisher.h"

namespace ashlar {

// Includes commits that are not visible yet. Valid during the call that it is handed to, in which
// no other commit can happen.
class LatestState {
 public:
  using IsIgnored = std::function<bool(std::string_view key)>;

  LatestState(const ViewPublisher& views, const PointReader& reader, SequenceNumber last_sequence)
      : views_(&views), reader_(&reader), last_sequence_(last_sequence) {}
  // The commits in the SSTables of a view that the caller holds; later ones may be overlooked. This
  // needs no lock, so a validation can do its disk reads beforehand. It has no find() or
  // keys_from().
  explicit LatestState(const ReadView& flushed)
      : last_sequence_(flushed.version->largest_sequence()), view_(&flushed) {}

  // kNotFound for no live entry.
  Status find(std::string_view key, FoundEntry* found) const;
  // The stored keys from this one on, with heads and with those that have expired.
  std::unique_ptr<UserCursor> keys_from(std::string_view from) const;

  SequenceNumber last_sequence() const { return last_sequence_; }
  // Whether there is any commit later than `since`.
  bool has_commits_since(SequenceNumber since) const { return last_sequence_ > since; }
  // Whether a commit later than `since` set or deleted the key, in whatever way. `since` must be
  // held by a snapshot: merges then keep the traces.
  Result<bool> changed(std::string_view key, uint64_t hash, SequenceNumber since) const;
  // The same for any key in [from, to) (empty: no end); *changed_key gets one of them.
  Result<bool> changed_within(std::string_view from, std::string_view to, SequenceNumber since,
                              std::string* changed_key, const IsIgnored& is_ignored = {}) const;

 private:
  bool has_lock() const { return views_ != nullptr; }
  SequenceNumber newest_tombstone_covering(std::string_view key) const;

  // Taken when something is first looked at: most commits have nothing to compare.
  const ReadView& view() const;

  const ViewPublisher* const views_ = nullptr;
  const PointReader* const reader_ = nullptr;
  const SequenceNumber last_sequence_;
  mutable std::optional<EpochGuard> guard_;
  mutable const ReadView* view_ = nullptr;
};

}  // namespace ashlar
