// Keeps the marker in the target up to date with the values that a live import writes.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "tools/migrate/marker.h"

namespace ashlar::tools::migrate {

// [MOVE-5] While it is recording, each value that the import has written to the target has an entry
//          in the marker. An intent is committed before the write, and is replaced after it.
//
// It stops recording, with a warning, if the target refuses the entries or has too many keys.
//
// Ownership: what it is made with must outlive it.
// Threads:   one.
class Ledger {
 public:
  // 256 MiB in the target, with as many outdated entries.
  static constexpr std::size_t kMaximumKeys = std::size_t{16} << 20;

  // load() needs no `writer`.
  Ledger(Dataset* target, KeyWriter* writer, redis::Key key, OnNote on_note)
      : target_(*target), writer_(writer), key_(key), on_note_(std::move(on_note)) {}

  bool is_recording() const { return is_recording_; }
  Result<Marker> load();
  // Replaces the marker.
  Status store(std::string header, LedgerEntries entries);
  const std::string& header() const { return header_; }
  Status erase();

  // Before the keys are written or deleted.
  Status announce(int database, const Names& names);
  // After that is committed: what has become of those that were changed.
  Status settle(LedgerEntries entries);

 private:
  Status save();
  Status write(uint64_t position, std::span<const LedgerEntry> entries);
  void stop_recording(std::string_view reason);

  Dataset& target_;
  KeyWriter* const writer_;
  const redis::Key key_;
  const OnNote on_note_;
  std::string header_;
  std::optional<LedgerEntries> unsaved_;  // until store() has written all of them
  uint64_t stored_ = 0;                   // entries, by the last store()
  uint64_t announced_at_ = 0;             // the position of the last intents
  uint64_t size_ = 0;                     // entries
  bool is_recording_ = true;
};

}  // namespace ashlar::tools::migrate
