// The range tombstones of a memtable, in sets of different ages.
//
// One set would be copied whole by each commit that deletes a range. Of several, the newest are
// joined once they are as large as the one before them, so that each tombstone is copied a few
// times, and a search looks into a few sets (the logarithmic method: Bentley and Saxe, Decomposable
// searching problems I, 1980).
#pragma once

#include <cstddef>
#include <memory>
#include <string_view>
#include <vector>

#include "base/range_tombstones.h"

namespace ashlar {

// Threads: immutable; any number may read.
class TombstoneLayers {
 public:
  using Layer = std::shared_ptr<const RangeTombstones>;

  TombstoneLayers() = default;
  // Those of `older`, and `added`, each of which is newer than all of them. The bounds are not
  // copied, and must outlive the object.
  TombstoneLayers(const TombstoneLayers& older, std::vector<RangeTombstoneView> added);

  bool empty() const { return layers_.empty(); }
  std::size_t size() const;
  // How many were copied to make this object.
  std::size_t copied() const { return copied_; }
  // The memory that this object takes in addition to the one it was made from.
  std::size_t added_bytes() const;

  // As RangeTombstones::covering().
  SequenceNumber covering(std::string_view key, SequenceNumber visible) const;

  // The oldest first.
  const std::vector<Layer>& layers() const { return layers_; }
  RangeTombstones merged() const;

 private:
  std::vector<Layer> layers_;
  std::size_t copied_ = 0;
};

}  // namespace ashlar
