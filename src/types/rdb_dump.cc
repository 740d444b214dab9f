#include <algorithm>
#include <bit>
#include <cstddef>
#include <utility>
#include <vector>

#include "base/checksum.h"
#include "base/coding.h"
#include "base/try.h"
#include "types/elements.h"
#include "types/hash.h"
#include "types/rdb_format.h"
#include "types/rdb_packed.h"
#include "types/rdb_payload.h"
#include "types/stream_group.h"

namespace ashlar::redis::rdb {
namespace {

// Redis's defaults for a node of a stream.
constexpr int64_t kNodeEntries = 100;
constexpr std::size_t kNodeBytes = 4096;

class PayloadWriter {
 public:
  PayloadWriter(Allowance* allowance, unsigned version)
      : allowance_(*allowance), version_(version) {}
  PayloadWriter(Allowance* allowance, Type type, unsigned version)
      : PayloadWriter(allowance, version) {
    opcode(static_cast<unsigned char>(type));
  }

  void opcode(unsigned char byte) { bytes_.push_back(static_cast<char>(byte)); }
  void little_endian(uint64_t number) { append_fixed(&bytes_, number); }
  void length(uint64_t number) {
    if (number < 0x40) {
      bytes_.push_back(static_cast<char>(number));
    } else if (number < 0x4000) {
      append_fixed(&bytes_, __builtin_bswap16(static_cast<uint16_t>(0x4000 | number)));
    } else if (number <= UINT32_MAX) {
      append_fixed(&bytes_.append(1, '\x80'), __builtin_bswap32(static_cast<uint32_t>(number)));
    } else {
      append_fixed(&bytes_.append(1, '\x81'), __builtin_bswap64(number));
    }
  }
  void id(StreamId id) {
    length(id.ms);
    length(id.sequence);
  }
  void raw_id(StreamId id) {
    little_endian(__builtin_bswap64(id.ms));
    little_endian(__builtin_bswap64(id.sequence));
  }
  Status string(std::string_view text) {
    length(text.size());
    ASHLAR_TRY(charge(text.size()));
    bytes_.append(text);
    return {};
  }
  // For what was written since the last call, and for `coming` bytes.
  Status charge(std::size_t coming = 0) {
    const std::size_t total = bytes_.size() + coming;
    return allowance_.charge(total - std::exchange(charged_, total));
  }
  // Inserts a length at a position() that was taken before it was known.
  std::size_t position() const { return bytes_.size(); }
  void insert_length(std::size_t at, uint64_t number) {
    const auto end = static_cast<std::ptrdiff_t>(bytes_.size());
    length(number);
    std::rotate(bytes_.begin() + static_cast<std::ptrdiff_t>(at), bytes_.begin() + end,
                bytes_.end());
  }

  std::string finish() {
    append_fixed(&bytes_, static_cast<uint16_t>(version_));
    append_fixed(&bytes_, crc64(bytes_));
    return std::move(bytes_);
  }

 private:
  Allowance& allowance_;
  std::string bytes_;
  const unsigned version_;
  std::size_t charged_ = 0;
};

// The entries of one node of a stream; types/rdb_stream.cc has the layout.
class StreamNode {
 public:
  bool is_empty() const { return count_ == 0; }
  bool is_full() const { return count_ == kNodeEntries || entries_.bytes() >= kNodeBytes; }

  void add(StreamId id, Stream::Fields fields) {
    std::vector<std::string> names;
    for (std::size_t at = 0; at < fields.size(); at += 2) names.emplace_back(fields[at]);
    if (count_++ == 0) {
      id_ = id;
      master_fields_ = names;
    }
    const bool has_master_fields = names == master_fields_;
    entries_.add(has_master_fields ? kEntryHasMasterFields : 0);
    entries_.add(static_cast<int64_t>(id.ms - id_.ms));
    entries_.add(static_cast<int64_t>(id.sequence - id_.sequence));
    if (!has_master_fields) entries_.add(std::ssize(names));
    for (std::size_t at = 0; at < fields.size(); ++at) {
      if (at % 2 == 1 || !has_master_fields) entries_.add(fields[at]);
    }
    entries_.add(has_master_fields ? 3 + std::ssize(names) : 4 + std::ssize(fields));
  }

  Status write(PayloadWriter& out) const {
    ListpackWriter node;
    for (const int64_t number : {count_, int64_t{0}, std::ssize(master_fields_)}) node.add(number);
    for (const std::string& name : master_fields_) node.add(name);
    node.add(int64_t{0});
    node.add(entries_);
    out.length(2 * sizeof(uint64_t));
    out.raw_id(id_);
    return out.string(node.finish());
  }

 private:
  StreamId id_;
  std::vector<std::string> master_fields_;
  ListpackWriter entries_;
  int64_t count_ = 0;
};

Status dump_entries(Stream& stream, PayloadWriter& out) {
  const std::size_t count_position = out.position();
  uint64_t nodes = 0;
  StreamNode node;
  ASHLAR_TRY(stream.for_each([&](StreamId id, Stream::Fields fields) -> Result<bool> {
    if (node.is_empty()) ++nodes;
    node.add(id, fields);
    if (node.is_full()) ASHLAR_TRY(std::exchange(node, {}).write(out));
    return true;
  }));
  if (!node.is_empty()) ASHLAR_TRY(node.write(out));
  out.insert_length(count_position, nodes);
  return {};
}

Status dump_group(StreamGroup& group, PayloadWriter& out) {
  ASHLAR_TRY(out.string(group.name()));
  out.id(group.last_id());
  out.length(static_cast<uint64_t>(group.entries_read()));
  out.length(group.pending_count());
  const auto write_delivery = [&](const PendingEntry& entry) -> Result<bool> {
    out.raw_id(entry.id);
    out.little_endian(static_cast<uint64_t>(entry.delivered_ms));
    out.length(static_cast<uint64_t>(entry.deliveries));
    ASHLAR_TRY(out.charge());
    return true;
  };
  ASHLAR_TRY(group.for_each_pending(nullptr, {}, kGreatestStreamId, write_delivery));
  out.length(group.consumer_count());
  return group.for_each_consumer([&](const Consumer& consumer) -> Status {
    ASHLAR_TRY(out.string(consumer.name));
    out.little_endian(static_cast<uint64_t>(consumer.seen_ms));
    out.length(consumer.pending.size);
    return group.for_each_pending(&consumer, {}, kGreatestStreamId, [&](const PendingEntry& entry) {
      out.raw_id(entry.id);
      return true;
    });
  });
}

// The next version adds only the consumers' times of last delivery, and Redis 7.0 refuses it.
Result<std::string> dump_stream(Collection collection) {
  PayloadWriter out(&collection.store().allowance(), Type::kStreamWithCounters, kRedis70Version);
  ASHLAR_TRY_ASSIGN(Stream stream, Stream::open(std::move(collection)));
  ASHLAR_TRY(dump_entries(stream, out));
  out.length(stream.size());
  out.id(stream.history().last_id);
  out.id(stream.first_id());
  out.id(stream.history().max_deleted_id);
  out.length(stream.history().entries_added);
  out.length(stream.group_count());
  ASHLAR_TRY(
      StreamGroup::for_each(stream, [&](StreamGroup& group) { return dump_group(group, out); }));
  return out.finish();
}

Type plain_type(KeyType type) {
  if (type == KeyType::kList) return Type::kList;
  if (type == KeyType::kSet) return Type::kSet;
  return type == KeyType::kHash ? Type::kHash : Type::kSortedSet;
}

// 0 if no field that is alive has a deadline.
Result<uint64_t> first_deadline_of(Collection collection) {
  if (collection.type() != KeyType::kHash) return uint64_t{0};
  ASHLAR_TRY_ASSIGN(Hash hash, Hash::open(std::move(collection)));
  return hash.first_deadline();
}

Result<std::string> dump_elements(const Collection& collection) {
  ASHLAR_TRY_ASSIGN(const uint64_t first_ms, first_deadline_of(collection));
  const Type type = first_ms != 0 ? Type::kHashWithDeadlines : plain_type(collection.type());
  PayloadWriter out(&collection.store().allowance(), type,
                    first_ms != 0 ? kRedis74Version : kRedis5Version);
  if (first_ms != 0) out.little_endian(first_ms);
  const std::size_t count_position = out.position();
  uint64_t count = 0;
  const auto write = [&](const Element& element) -> Status {
    const uint64_t at_ms = element.expires_at_ms;
    if (first_ms != 0) out.length(at_ms == 0 ? 0 : at_ms - first_ms + 1);
    for (const std::string& text : element.texts) ASHLAR_TRY(out.string(text));
    if (type == Type::kSortedSet) out.little_endian(std::bit_cast<uint64_t>(element.score));
    ++count;
    return {};
  };
  ASHLAR_TRY(for_each_element(collection, write).status());
  out.insert_length(count_position, count);
  return out.finish();
}

}  // namespace

Result<std::string> dump_payload(Store& store, Key key, const Object& object) {
  if (object.type == KeyType::kString) {
    PayloadWriter out(&store.allowance(), Type::kString, kRedis5Version);
    ASHLAR_TRY(out.string(object.value));
    return out.finish();
  }
  ASHLAR_TRY_ASSIGN(Collection collection, Collection::open(store, key, object));
  if (object.type == KeyType::kStream) return dump_stream(std::move(collection));
  return dump_elements(collection);
}

Result<std::string> dump_libraries(const std::vector<std::string_view>& codes,
                                   Allowance* allowance) {
  PayloadWriter out(allowance, kRedis70Version);
  for (const std::string_view code : codes) {
    out.opcode(kLibraryOpcode);
    ASHLAR_TRY(out.string(code));
  }
  return out.finish();
}

}  // namespace ashlar::redis::rdb
