#include "types/inline_pairs.h"

#include <algorithm>
#include <memory>
#include <vector>

#include "base/coding.h"

namespace ashlar::redis {
namespace {

class PairCursor final : public Cursor {
 public:
  PairCursor(std::string_view pairs, std::string_view from, std::string_view to, bool reverse)
      : bytes_(pairs) {
    for (ByteReader in(bytes_); in.ok() && in.left() > 0;) {
      const std::string_view key = in.prefixed();
      const std::string_view value = in.prefixed();
      if (key >= from && (to.empty() || key < to)) left_.push_back({key, value});
    }
    if (!reverse) std::reverse(left_.begin(), left_.end());
    take();
  }
  void next() override { take(); }
  const Status& status() const override { return ok_; }

 private:
  void take() {
    valid_ = !left_.empty();
    if (!valid_) return;
    entry_ = left_.back();
    left_.pop_back();
  }

  const std::string bytes_;
  std::vector<Entry> left_;  // the next one last
  const Status ok_;
};

}  // namespace

PairPlace find_pair(std::string_view pairs, std::string_view key, bool is_sorted) {
  for (ByteReader in(pairs); in.ok() && in.left() > 0;) {
    const std::size_t offset = pairs.size() - in.left();
    const std::string_view other = in.prefixed();
    const std::string_view value = in.prefixed();
    if (other == key) return {offset, pairs.size() - in.left() - offset, value};
    if (is_sorted && other > key) return {offset, 0, {}};
  }
  return {pairs.size(), 0, {}};
}

void put_pair(std::string* pairs, const PairPlace& place, std::string_view key,
              std::string_view value) {
  std::string pair;
  append_prefixed(&pair, key);
  append_prefixed(&pair, value);
  pairs->replace(place.offset, place.bytes, pair);
}

EntryRange range_of_pairs(std::string_view pairs, std::string_view from, std::string_view to,
                          bool reverse) {
  return EntryRange(std::make_unique<PairCursor>(pairs, from, to, reverse));
}

}  // namespace ashlar::redis
