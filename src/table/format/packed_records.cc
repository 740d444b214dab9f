#include "table/format/packed_records.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "base/coding.h"
#include "base/key_prefix.h"
#include "table/format/packed_form.h"
#include "table/format/value_file_format.h"

namespace ashlar {
namespace {

struct PackedFront {
  uint64_t value_bytes;
  uint64_t shared_bytes;
  std::string_view key_end;
};

PackedFront take_packed_front(ByteReader* fronts) {
  return {fronts->varint(), fronts->varint(), fronts->prefixed()};
}

}  // namespace

void pack_records(std::string_view stretch, std::size_t lead, std::string* packed) {
  std::string fronts;
  std::string checksums;
  std::string rest;
  rest.reserve(stretch.size());
  rest.append(stretch.substr(0, lead));
  std::string_view last_key;
  std::size_t at = rest.size();
  while (at + kValueRecordHeaderBytes < stretch.size()) {
    const auto [checksum, key_bytes, value_bytes] = ValueRecordHeader::decode(stretch.data() + at);
    ByteReader record(stretch.substr(at + kValueRecordHeaderBytes));
    const std::string_view key = record.bytes(key_bytes);
    if (key.empty()) break;  // it goes on in the next stretch, or these are the file's last zeros
    const std::size_t shared = common_prefix_bytes(last_key, key, key.size());
    append_varint(&fronts, value_bytes);
    append_varint(&fronts, shared);
    append_prefixed(&fronts, key.substr(shared));
    append_fixed(&checksums, checksum);
    rest.append(record.at(), std::min<std::size_t>(value_bytes, record.left()));
    last_key = key;
    at = std::min<uint64_t>(next_value_record(at, key_bytes, value_bytes), stretch.size());
  }
  packed->assign(1, static_cast<char>(PackedForm::kValueRecords));
  append_varint(packed, lead);
  append_varint(packed, checksums.size() / sizeof(uint32_t));
  packed->append(fronts).append(checksums).append(rest).append(stretch.substr(at));

  std::string again = std::move(rest);
  again.resize(stretch.size());
  again.resize(unpack_records(*packed, again.data(), again.size()));
  if (again != stretch) packed->clear();
}

bool are_packed_records(std::string_view packed) {
  return packed.starts_with(static_cast<char>(PackedForm::kValueRecords));
}

std::size_t unpack_records(std::string_view packed, char* to, std::size_t bytes) {
  if (!are_packed_records(packed)) return 0;
  ByteReader in(packed.substr(1));
  const uint64_t lead = in.varint();
  const uint64_t count = in.varint();
  ByteReader fronts = in;
  for (uint64_t i = 0; i < count && in.ok(); ++i) take_packed_front(&in);
  ByteReader checksums(in.bytes(count * sizeof(uint32_t)));
  if (!in.ok()) return 0;

  std::size_t at = 0;
  const auto copy_whole = [&](uint64_t wanted) {
    const auto copied = std::min<uint64_t>({wanted, in.left(), bytes - at});
    at += in.bytes(copied).copy(to + at, copied);
    return copied == wanted;
  };
  if (!copy_whole(lead)) return at;
  std::string_view last_key;
  for (uint64_t i = 0; i < count; ++i) {
    const auto [value_bytes, shared, key_end] = take_packed_front(&fronts);
    const uint64_t key_bytes = shared + key_end.size();
    if (shared > last_key.size() || kValueRecordHeaderBytes + key_bytes > bytes - at) return at;
    const ValueRecordHeader header{checksums.fixed<uint32_t>(), static_cast<uint32_t>(key_bytes),
                                   static_cast<uint32_t>(value_bytes)};
    header.encode(to + at);
    char* const key = to + at + kValueRecordHeaderBytes;
    key_end.copy(key + last_key.copy(key, shared), key_end.size());
    last_key = {key, key_bytes};
    at += kValueRecordHeaderBytes + key_bytes;
    if (!copy_whole(value_bytes)) return at;
    while (at % kValueRecordAlignment != 0 && at < bytes) to[at++] = '\0';
  }
  copy_whole(bytes - at);
  return at;
}

}  // namespace ashlar
