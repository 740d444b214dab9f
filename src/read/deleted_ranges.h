// Which keys of a view its range tombstones delete, for whoever walks through them in order.
#pragma once

#include <string_view>
#include <vector>

#include "base/range_tombstones.h"
#include "read/read_view.h"

namespace ashlar {

// Ownership: the view must outlive it. Tombstones that come later are not seen.
// Threads:   one at a time.
class DeletedRanges {
 public:
  explicit DeletedRanges(const ReadView& view);

  bool empty() const { return sets_.empty(); }
  // The newest deletion of the key that a reader at `visible` sees, and how far it reaches at
  // least.
  struct Deletion {
    SequenceNumber sequence = 0;  // 0: there is none
    std::string_view from{};
    std::string_view to{};  // empty: no end
  };
  Deletion covering(std::string_view key, SequenceNumber visible) const;
  // True if no key from `first` to `last` is in a deleted range, whoever deleted it. Quick as long
  // as keys lie between the same two ranges.
  bool spare(std::string_view first, std::string_view last) {
    return empty() || (are_known_to_spare(first) && before_end(last, gap_end_)) ||
           find_gap(first, last);
  }
  // The same of one key, as far as the last spare() has found out.
  bool are_known_to_spare(std::string_view key) const {
    return knows_gap_ && key >= gap_begin_ && before_end(key, gap_end_);
  }

 private:
  bool find_gap(std::string_view first, std::string_view last);

  std::vector<const RangeTombstones*> sets_;  // none is empty
  // Between two deleted ranges, where the last keys were that were asked about.
  bool knows_gap_ = false;
  std::string_view gap_begin_{};
  std::string_view gap_end_{};  // empty: there is no range behind it
};

}  // namespace ashlar
