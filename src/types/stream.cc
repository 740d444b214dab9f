#include "types/stream.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstddef>
#include <vector>

#include "base/coding.h"
#include "base/try.h"

namespace ashlar::redis {
namespace stream_format {
namespace {

constexpr std::size_t kKeyBytes = 16;
// From this many entries on, one range tombstone erases them.
constexpr uint64_t kRangeErasureEntries = 4096;

Status damaged() {
  return Status::corruption("the entries of a stream do not agree with its head");
}

class ItemKey {
 public:
  explicit ItemKey(StreamId id) {
    store(bytes_.data(), __builtin_bswap64(id.ms));
    store(bytes_.data() + 8, __builtin_bswap64(id.sequence));
  }
  std::string_view view() const { return {bytes_.data(), kKeyBytes}; }
  // The smallest key above this one.
  std::string_view successor() const { return {bytes_.data(), kKeyBytes + 1}; }

 private:
  std::array<char, kKeyBytes + 1> bytes_{};
};

Result<StreamId> id_of(std::string_view key) {
  if (key.size() != kKeyBytes) return damaged();
  return StreamId{order_prefix64(key), order_prefix64(key.substr(8))};
}

Status decode_fields(std::string_view value, Allowance& allowance,
                     std::vector<std::string_view>* fields) {
  fields->clear();
  ByteReader reader(value);
  while (reader.ok() && reader.left() > 0) {
    if (fields->size() == fields->capacity()) {
      ASHLAR_TRY(allowance.charge(fields->size() * sizeof(std::string_view)));
    }
    fields->push_back(reader.prefixed());
  }
  if (reader.ok() && !fields->empty() && fields->size() % 2 == 0) return {};
  return Status::corruption("an entry of a stream is malformed");
}

// Like Redis, it accepts leading spaces, a plus sign and leading zeros.
std::optional<uint64_t> parse_part(std::string_view text) {
  text.remove_prefix(std::min(text.size(), text.find_first_not_of(" \t\n\v\f\r")));
  if (text.starts_with('+')) text.remove_prefix(1);
  uint64_t value = 0;
  const char* const end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(end - text.size(), end, value);
  return error == std::errc() && stop == end ? std::optional(value) : std::nullopt;
}

}  // namespace
}  // namespace stream_format

std::optional<StreamId> StreamId::next() const {
  if (*this == kGreatestStreamId) return std::nullopt;
  return StreamId{sequence == UINT64_MAX ? ms + 1 : ms, sequence + 1};
}

std::optional<StreamId> StreamId::previous() const {
  if (*this == StreamId{}) return std::nullopt;
  return StreamId{sequence == 0 ? ms - 1 : ms, sequence - 1};
}

std::string to_string(StreamId id) {
  return std::to_string(id.ms) + '-' + std::to_string(id.sequence);
}

std::optional<StreamId> parse_stream_id(std::string_view text, uint64_t missing_sequence) {
  constexpr std::size_t kMaximumIdBytes = 127;
  if (text.size() > kMaximumIdBytes) return std::nullopt;
  const std::size_t dash = text.find('-');
  const std::optional<uint64_t> ms = stream_format::parse_part(text.substr(0, dash));
  const std::optional<uint64_t> sequence = dash == std::string_view::npos
                                               ? missing_sequence
                                               : stream_format::parse_part(text.substr(dash + 1));
  if (!ms || !sequence) return std::nullopt;
  return StreamId{*ms, *sequence};
}

Result<Stream> Stream::open(Store& store, Key key) {
  ASHLAR_TRY_ASSIGN(Collection collection, Collection::open(store, key, KeyType::kStream));
  return open(std::move(collection));
}

Result<Stream> Stream::open(Collection collection) {
  Stream stream(std::move(collection));
  if (stream.exists() || stream.size() > 0) ASHLAR_TRY(stream.decode_metadata());
  return stream;
}

Status Stream::decode_metadata() {
  ByteReader reader(collection_.metadata());
  for (StreamId* id : {&history_.last_id, &first_id_, &history_.max_deleted_id}) {
    id->ms = reader.varint();
    id->sequence = reader.varint();
  }
  history_.entries_added = reader.varint();
  if (reader.left() > 0) {
    group_count_ = reader.varint();
    groups_created_ = reader.varint();
  }
  const bool is_sound =
      reader.ok() && reader.left() == 0 && first_id_ <= history_.last_id && size() <= INT64_MAX;
  return is_sound ? Status() : stream_format::damaged();
}

Status Stream::save() {
  std::string metadata;
  for (const StreamId& id : {history_.last_id, first_id_, history_.max_deleted_id}) {
    append_varint(&metadata, id.ms);
    append_varint(&metadata, id.sequence);
  }
  append_varint(&metadata, history_.entries_added);
  if (groups_created_ > 0) {
    append_varint(&metadata, group_count_);
    append_varint(&metadata, groups_created_);
  }
  collection_.set_metadata(std::move(metadata));
  return collection_.save();
}

// The scan starts no earlier than the first entry, and so never passes what was trimmed.
Status Stream::walk(StreamId low, StreamId high, bool reverse, const VisitItem& visit) {
  using namespace stream_format;
  low = std::max(low, first_id_);
  high = std::min(high, history_.last_id);
  if (size() == 0 || low > high) return {};
  const ItemKey from(low);
  if (low == high) {
    std::string value;
    ASHLAR_TRY_ASSIGN(const bool found, collection_.get_item(from.view(), &value));
    return found ? visit(low, value).status() : Status();
  }
  const ItemKey to(high);
  const EntryRange items = collection_.items(from.view(), to.successor(), reverse);
  for (const auto& [key, value] : items) {
    ASHLAR_TRY_ASSIGN(const StreamId id, id_of(key));
    ASHLAR_TRY_ASSIGN(const bool goes_on, visit(id, value));
    if (!goes_on) return {};
  }
  return items.status();
}

Status Stream::for_each(StreamId low, StreamId high, bool reverse, const Visit& visit) {
  std::vector<std::string_view> fields;
  return walk(low, high, reverse, [&](StreamId id, std::string_view value) -> Result<bool> {
    ASHLAR_TRY(stream_format::decode_fields(value, collection_.store().allowance(), &fields));
    return visit(id, fields);
  });
}

Result<bool> Stream::contains(StreamId id) {
  if (size() == 0 || id < first_id_) return false;
  return collection_.get_item(stream_format::ItemKey(id).view(), nullptr);
}

Result<uint64_t> Stream::count_below(StreamId id, uint64_t limit) {
  if (id > history_.last_id) return std::min(size(), limit);
  const std::optional<StreamId> high = id.previous();
  uint64_t count = 0;
  if (!high || limit == 0) return count;
  ASHLAR_TRY(walk({}, *high, false, [&](StreamId, std::string_view) { return ++count < limit; }));
  if (count > size()) return stream_format::damaged();
  return count;
}

Status Stream::append(StreamId id, Fields fields) {
  if (id <= history_.last_id) return Status::invalid_argument("the ids of a stream must ascend");
  if (fields.empty() || fields.size() % 2 != 0) {
    return Status::invalid_argument("an entry of a stream needs pairs of a field and a value");
  }
  std::string value;
  for (const std::string_view text : fields) append_prefixed(&value, text);
  if (size() == 0) first_id_ = id;
  history_.last_id = id;
  ++history_.entries_added;
  collection_.set_size(size() + 1);
  return collection_.put_item(stream_format::ItemKey(id).view(), value);
}

// Scans from the nearer end.
Result<StreamId> Stream::locate(uint64_t index) {
  const bool reverse = index > size() / 2 + 1;
  uint64_t left = reverse ? size() - index : index + 1;
  StreamId found;
  ASHLAR_TRY(walk({}, kGreatestStreamId, reverse, [&](StreamId id, std::string_view) {
    found = id;
    return --left > 0;
  }));
  if (left > 0) return stream_format::damaged();
  return found;
}

Result<bool> Stream::erase(StreamId id) {
  if (size() == 0 || id < first_id_ || id > history_.last_id) return false;
  if (id == first_id_) {
    ASHLAR_TRY(drop(1));
  } else {
    const stream_format::ItemKey key(id);
    ASHLAR_TRY_ASSIGN(const bool found, collection_.get_item(key.view(), nullptr));
    if (!found) return false;
    ASHLAR_TRY(collection_.erase_item(key.view()));
    collection_.set_size(size() - 1);
  }
  history_.max_deleted_id = std::max(history_.max_deleted_id, id);
  return true;
}

Status Stream::drop(uint64_t count) {
  using namespace stream_format;
  if (count == 0) return {};
  StreamId first;
  if (count < size()) {
    ASHLAR_TRY_ASSIGN(first, locate(count));
  }
  if (count == 1) {
    ASHLAR_TRY(collection_.erase_item(ItemKey(first_id_).view()));
  } else if (count < kRangeErasureEntries) {
    uint64_t left = count;
    const auto erase_one = [&](StreamId id, std::string_view) -> Result<bool> {
      ASHLAR_TRY(collection_.erase_item(ItemKey(id).view()));
      return --left > 0;
    };
    ASHLAR_TRY(walk({}, kGreatestStreamId, false, erase_one));
  } else {
    // Not to the end of the items, where later entries would all be under the tombstone.
    const ItemKey end(count < size() ? first : history_.last_id);
    ASHLAR_TRY(collection_.erase_items(ItemKey(first_id_).view(),
                                       count < size() ? end.view() : end.successor()));
  }
  first_id_ = first;
  collection_.set_size(size() - count);
  return {};
}

Status Stream::verify() {
  using namespace stream_format;
  uint64_t count = 0;
  std::vector<std::string_view> fields;
  const EntryRange items = collection_.items({}, kStreamEntriesEnd);
  for (const auto& [key, value] : items) {
    ASHLAR_TRY_ASSIGN(const StreamId id, id_of(key));
    if ((count++ == 0 && id != first_id_) || id > history_.last_id) return damaged();
    ASHLAR_TRY(decode_fields(value, collection_.store().allowance(), &fields));
  }
  ASHLAR_TRY(items.status());
  return count == size() ? Status() : damaged();
}

}  // namespace ashlar::redis
