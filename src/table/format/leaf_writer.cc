#include "table/format/leaf_writer.h"

#include <algorithm>
#include <cstring>

#include "base/check.h"
#include "base/coding.h"
#include "base/key_prefix.h"

namespace ashlar {

inline LeafWriter::Staged::Staged(const EntryView& entry, uint64_t its_tag, bool is_tagged)
    : key_bytes(entry.key.size()),
      body_bytes(entry.key.size() + entry.value.size()),
      tag(its_tag),
      tagged(is_tagged) {
  auto all_flags = static_cast<unsigned>(entry.kind);
  if (entry.value_is_pointer) all_flags |= record_flags::kPointer;
  char* to = store_varint(front_end.data(), entry.value.size());
  if (entry.sequence != 0) {
    all_flags |= record_flags::kSequence;
    to = store_varint(to, entry.sequence);
  }
  if (entry.expires_at_ms != 0) {
    all_flags |= record_flags::kExpires;
    store(to, entry.expires_at_ms);
    to += sizeof(entry.expires_at_ms);
  }
  front_end_bytes = static_cast<unsigned char>(to - front_end.data());
  flags = static_cast<unsigned char>(all_flags);
}

inline std::size_t LeafWriter::Staged::record_bytes(std::size_t prefix_bytes) const {
  return 1 + varint_bytes(key_bytes - prefix_bytes) + front_end_bytes + body_bytes - prefix_bytes;
}

inline char* LeafWriter::Staged::store_record(char* to, const char* body,
                                              std::size_t prefix_bytes) const {
  *to++ = static_cast<char>(flags);
  to = store_varint(to, key_bytes - prefix_bytes);
  std::memcpy(to, front_end.data(), front_end.size());
  return std::copy(body + prefix_bytes, body + body_bytes, to + front_end_bytes);
}

[[gnu::noinline]] std::size_t LeafWriter::records_bytes(std::size_t prefix_bytes) const {
  std::size_t bytes = 0;
  for (const Staged& staged : staged_) bytes += round_up4(staged.record_bytes(prefix_bytes));
  return bytes;
}

bool LeafWriter::is_narrow() const {
  return leaf_bytes(prefix_bytes_, staged_.size(), records_bytes_) <= kPageContentBytes;
}

[[gnu::noinline]] bool LeafWriter::make_room_for_first() {
  const uint64_t span_if_wide = wide_span(staged_.front().record_bytes(0));
  if (span_if_wide > kMaximumLeafSpan) return false;
  prefix_bytes_ = staged_.front().key_bytes;
  records_bytes_ = records_bytes(prefix_bytes_);
  span_ = is_narrow() ? 1 : static_cast<uint32_t>(span_if_wide);
  return true;
}

inline bool LeafWriter::make_room_for_last(std::string_view key) {
  if (span_ == 0) [[unlikely]]
    return make_room_for_first();
  // A page has no room for more records than a leaf may have, as each takes four bytes at least.
  static_assert(leaf_bytes(0, kMaximumLeafRecords + 1, 4 * (kMaximumLeafRecords + 1)) >
                kPageContentBytes);
  const std::size_t prefix = common_prefix_bytes(first_key(), key, prefix_bytes_);
  const std::size_t records = prefix == prefix_bytes_
                                  ? records_bytes_ + round_up4(staged_.back().record_bytes(prefix))
                                  : records_bytes(prefix);
  if (leaf_bytes(prefix, staged_.size(), records) > kPageContentBytes) return false;
  prefix_bytes_ = prefix;
  records_bytes_ = records;
  return true;
}

bool LeafWriter::try_add(const EntryView& entry, uint64_t tag, bool tagged) {
  staged_.emplace_back(entry, tag, tagged);
  if (!make_room_for_last(entry.key)) [[unlikely]] {
    staged_.pop_back();
    return false;
  }
  char* const to = bodies_.extend(entry.key.size() + entry.value.size());
  copy_key_bytes(to, entry.key.data(), entry.key.size());
  entry.value.copy(to + entry.key.size(), entry.value.size());
  return true;
}

void LeafWriter::write(std::string* pages, std::vector<Placed>* placed) {
  ASHLAR_CHECK(!empty());
  pages->assign(span_ * kPageBytes + sizeof(FrontEnd), '\0');
  char* const page = pages->data();
  page[0] = static_cast<char>(PageKind::kLeaf);
  page[1] = static_cast<char>(span_);
  store(page + 2, static_cast<uint16_t>(staged_.size()));
  if (is_narrow()) {
    write_narrow(page, placed);
  } else {
    write_wide(page, placed);
  }
  pages->resize(span_ * kPageBytes);
  bodies_.clear();
  staged_.clear();
  span_ = 0;
}

void LeafWriter::write_narrow(char* page, std::vector<Placed>* placed) const {
  const std::size_t prefix = prefix_bytes_;
  const std::size_t count = staged_.size();
  store(page + 4, static_cast<uint16_t>(prefix));
  first_key().copy(page + kLeafHeaderBytes, prefix);
  placed->resize(count);
  auto next_placed = placed->begin();
  char* slot = page + leaf_bytes(prefix, 0, 0);
  std::size_t at = leaf_bytes(prefix, count, 0);
  const char* body = bodies_.data();
  for (const Staged& staged : staged_) {
    store(slot, static_cast<uint16_t>(at));
    store(slot + 2 * count, order_prefix16({body + prefix, staged.key_bytes - prefix}));
    slot += 2;
    if (staged.tagged) *next_placed++ = {at, staged.tag};
    at = round_up4(static_cast<std::size_t>(staged.store_record(page + at, body, prefix) - page));
    body += staged.body_bytes;
  }
  placed->erase(next_placed, placed->end());
  ASHLAR_CHECK(at <= round_up4(kPageContentBytes));
}

void LeafWriter::write_wide(char* pages, std::vector<Placed>* placed) const {
  const Staged& staged = staged_.front();
  store(pages + kLeafHeaderBytes, static_cast<uint16_t>(kWideRecordOffset));
  store(pages + kLeafHeaderBytes + 2, order_prefix16(first_key()));
  placed->assign(staged.tagged ? 1 : 0, {kWideRecordOffset, staged.tag});

  std::string memory(staged.record_bytes(0) + sizeof(FrontEnd), '\0');
  std::string_view rest(memory.data(), staged.store_record(memory.data(), bodies_.data(), 0));
  rest.remove_prefix(rest.copy(pages + kWideRecordOffset, kPageContentBytes - kWideRecordOffset));
  for (uint32_t index = 1; index < span_; ++index) {
    char* page = pages + index * kPageBytes;
    page[0] = static_cast<char>(PageKind::kContinued);
    page[1] = static_cast<char>(index);
    rest.remove_prefix(rest.copy(page + kContinuedHeaderBytes, kContinuedContentBytes));
  }
  ASHLAR_CHECK(rest.empty());
}

}  // namespace ashlar
