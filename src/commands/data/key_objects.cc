// OBJECT and MEMORY USAGE: how a key is stored.
#include <algorithm>
#include <utility>

#include "base/chunked_string.h"
#include "commands/core/call.h"
#include "commands/data/key_commands.h"
#include "resp/numbers.h"
#include "types/list.h"
#include "types/stream.h"

namespace ashlar::redis::key_commands {
namespace {

constexpr std::size_t kLongestEmbeddedString = 44;
// About what the engine adds to a key and its value, and to a member: id, hash and record header.
constexpr uint64_t kKeyOverheadBytes = 16;
constexpr uint64_t kElementOverheadBytes = 32;
constexpr int64_t kDefaultSamples = 5;
constexpr int64_t kMaximumSamples = 1000;

// Redis's nearest name. A collection in its head counts as one of Redis's compact encodings.
Result<std::string_view> encoding_of(const Call& call, const Object& object) {
  using Name = std::string_view;
  if (object.type == KeyType::kString) {
    if (object.is_chunked || object.value.size() > kLongestEmbeddedString) return Name("raw");
    return Name(parse_integer(object.value) ? "int" : "embstr");
  }
  if (object.type == KeyType::kList) return Name("quicklist");
  if (object.type == KeyType::kStream) return Name("stream");
  ASHLAR_TRY_ASSIGN(Collection collection, Collection::open(call.store, call.key(2), object));
  if (!collection.is_inline()) {
    return Name(object.type == KeyType::kSortedSet ? "skiplist" : "hashtable");
  }
  if (object.type != KeyType::kSet) return Name("listpack");
  const EntryRange members = collection.members();
  for (const Entry& member : members) {
    if (!parse_integer(member.key)) return Name("hashtable");
  }
  ASHLAR_TRY(members.status());
  return Name("intset");
}

Status object_encoding(Call& call) {
  Object object;
  ASHLAR_TRY(call.store.load_entry(call.key(2), &object));
  if (!object.exists()) {
    call.reply.null();
    return {};
  }
  ASHLAR_TRY_ASSIGN(const std::string_view name, encoding_of(call, object));
  call.reply.bulk(name);
  return {};
}

// Values are never shared, and accesses are not tracked: the answer is the same for every key.
template <int64_t kAnswer>
Status object_constant(Call& call) {
  ASHLAR_TRY_ASSIGN(const bool exists, call.store.exists(call.key(2)));
  exists ? call.reply.integer(kAnswer) : call.reply.null();
  return {};
}

Status object_freq(Call& call) {
  ASHLAR_TRY_ASSIGN(const bool exists, call.store.exists(call.key(2)));
  if (exists) {
    return command_error(
        "ERR An LFU maxmemory policy is not selected, access frequency not tracked.");
  }
  call.reply.null();
  return {};
}

// The sizes of the first elements of a collection.
struct SizeSample {
  uint64_t wanted = 0;
  uint64_t count = 0;
  uint64_t bytes = 0;

  // Whether more are wanted.
  bool add(std::size_t element_bytes) {
    bytes += kElementOverheadBytes + element_bytes;
    return ++count < wanted;
  }
};

Status sample_elements(Collection collection, KeyType type, SizeSample* sample) {
  if (type == KeyType::kList) {
    ASHLAR_TRY_ASSIGN(List list, List::open(std::move(collection)));
    return list.for_each([&](std::string_view element) { return sample->add(element.size()); });
  }
  if (type == KeyType::kStream) {
    ASHLAR_TRY_ASSIGN(Stream stream, Stream::open(std::move(collection)));
    return stream.for_each([&](StreamId, Stream::Fields fields) {
      std::size_t bytes = 0;
      for (const std::string_view field : fields) bytes += 1 + field.size();
      return sample->add(bytes);
    });
  }
  const EntryRange members = collection.members();
  for (const auto& [name, value] : members) {
    if (!sample->add(name.size() + value.size())) break;
  }
  // A sorted set stores each member a second time, in the order of scores.
  if (type == KeyType::kSortedSet) sample->bytes *= 2;
  return members.status();
}

// Of the elements that are stored outside the head.
Result<uint64_t> estimate_element_bytes(const Call& call, const Object& object, uint64_t samples) {
  if (object.is_chunked) {
    ASHLAR_TRY_ASSIGN(const ChunkedHead head, ChunkedHead::decode(object.value));
    return head.chunks * (kStringChunkBytes + kElementOverheadBytes);
  }
  if (object.type == KeyType::kString) return uint64_t{0};
  ASHLAR_TRY_ASSIGN(Collection collection, Collection::open(call.store, call.key(2), object));
  if (collection.is_inline()) return uint64_t{0};
  const uint64_t size = collection.size();
  SizeSample sample{samples};
  ASHLAR_TRY(sample_elements(std::move(collection), object.type, &sample));
  return sample.bytes / std::max<uint64_t>(sample.count, 1) * size;
}

Status memory_usage(Call& call) {
  int64_t samples = kDefaultSamples;
  for (std::size_t i = 3; i < call.args.size(); i += 2) {
    if (!is_word(call.args[i], "samples") || i + 1 == call.args.size()) return syntax_error();
    ASHLAR_TRY_ASSIGN(samples, integer_argument(call.args[i + 1]));
    if (samples < 0) return syntax_error();
  }
  if (samples == 0 || samples > kMaximumSamples) samples = kMaximumSamples;
  Object object;
  ASHLAR_TRY(call.store.load_entry(call.key(2), &object));
  if (!object.exists()) {
    call.reply.null();
    return {};
  }
  ASHLAR_TRY_ASSIGN(const uint64_t elements, estimate_element_bytes(call, object, samples));
  const uint64_t bytes = kKeyOverheadBytes + call.args[2].size() + object.value.size() + elements;
  call.reply.integer(static_cast<int64_t>(bytes));
  return {};
}

}  // namespace

void add_object_commands(CommandTable* table) {
  table->add(
      "generic",
      {
          {"object|encoding", 3, kRead | kNondeterministic, "@keyspace", key_at(2, use::kInspect),
           object_encoding, "Returns Redis's nearest name for how a value is stored."},
          {"object|refcount", 3, kRead | kNondeterministic, "@keyspace", key_at(2, use::kInspect),
           object_constant<1>, "Returns 1: values are not shared."},
          {"object|idletime", 3, kRead | kNondeterministic, "@keyspace", key_at(2, use::kInspect),
           object_constant<0>, "Returns 0: access times are not tracked."},
          {"object|freq", 3, kRead | kNondeterministic, "@keyspace", key_at(2, use::kInspect),
           object_freq, "Fails: access frequencies are not tracked."},
      });
  table->add("server", {{"memory|usage", -3, kRead, "", key_at(2, use::kInspect), memory_usage,
                         "Estimates the uncompressed size of a key and its value."}});
}

}  // namespace ashlar::redis::key_commands
