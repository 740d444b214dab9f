#include "types/inline_pairs.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/coding.h"

namespace ashlar::redis {
namespace {

class PairCursor final : public Cursor {
 public:
  explicit PairCursor(std::string pairs) : bytes_(std::move(pairs)), rest_(bytes_) { take(); }
  void next() override { take(); }
  const Status& status() const override { return ok_; }

 private:
  void take() {
    entry_ = {rest_.prefixed(), rest_.prefixed()};
    valid_ = rest_.ok();
  }

  const std::string bytes_;
  ByteReader rest_;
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
  pairs->replace(place.offset, place.bytes,
                 varint_bytes(key.size()) + key.size() + varint_bytes(value.size()) + value.size(),
                 0);
  char* at = pairs->data() + place.offset;
  for (const std::string_view part : {key, value}) {
    at = std::ranges::copy(part, store_varint(at, part.size())).out;
  }
}

EntryRange range_of_pairs(std::string_view pairs, std::string_view from, std::string_view to,
                          bool reverse) {
  const bool is_whole = from.empty() && to.empty() && !reverse;
  std::string chosen(is_whole ? pairs : std::string_view());
  for (ByteReader in(pairs); !is_whole && in.ok() && in.left() > 0;) {
    const char* const begin = in.at();
    const std::string_view key = in.prefixed();
    in.prefixed();
    if (key < from || (!to.empty() && key >= to)) continue;
    chosen.insert(reverse ? 0 : chosen.size(), std::string_view(begin, in.at()));
  }
  return EntryRange(std::make_unique<PairCursor>(std::move(chosen)));
}

}  // namespace ashlar::redis
