// The head of a collection from any bytes: refused, or decoded so that it can be encoded again, and
// so that each of its members and items can be found. A sorted set's spans cover each item added,
// and inline items serve as the nodes of its rank index. The same bytes are also read as the head,
// a key and an undo record of a chunked string.
#include <string>

#include "base/check.h"
#include "base/chunked_string.h"
#include "env/sim/sim_env.h"
#include "fuzz.h"
#include "txn/transaction_state.h"
#include "types/head.h"
#include "types/inline_pairs.h"
#include "types/live_spans.h"
#include "types/sorted_set.h"

namespace ashlar::redis {
namespace {

// Any of these calls may find corruption. None may crash or hang.
void use_sorted_set(const Head& head) {
  static SimEnv env(1);
  static const auto engine = Engine::open("/db", {.env = &env}).value();
  TransactionState transaction(*engine, {});
  CollectionIds ids(1);
  Store store(transaction, ids);
  const Object object{head.type, 0, encode_head(head)};
  Result<SortedSet> set = SortedSet::open(Collection::open(store, {0, "z"}, object).value());
  if (!set.ok()) return;
  static_cast<void>(set->verify().ok());
  const auto ignore = [](std::string_view, double) { return Status(); };
  static_cast<void>(set->rank("a", 1).ok() && set->for_each({RankRange{70, 71}}, ignore).ok() &&
                    set->add("a", 1).ok() && set->remove("a").ok() && set->save().ok());
}

}  // namespace
}  // namespace ashlar::redis

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace ashlar::redis;
  const std::string_view input = ashlar::fuzz_input(data, size);
  if (const auto chunked = ashlar::ChunkedHead::decode(input); chunked.ok()) {
    ASHLAR_CHECK(ashlar::ChunkedHead::decode(chunked->encode())->length == chunked->length);
  }
  const auto record = ashlar::ChunkRecord::of_key(input);
  ASHLAR_CHECK(record.kind == ashlar::ChunkRecord::Kind::kNone || record.key() == input);
  std::string edited = "a string";
  if (ashlar::apply_undo(input, &edited).ok())
    ASHLAR_CHECK(ashlar::apply_undo(input, &edited).ok());
  ASHLAR_CHECK(edited == "a string");
  Head head;
  if (!decode_head(input, &head).ok()) return 0;
  Head again;
  ASHLAR_CHECK(decode_head(encode_head(head), &again).ok());
  ASHLAR_CHECK(encode_head(again) == encode_head(head));
  for (const std::string* pairs : {&head.members, &head.items}) {
    for (const ashlar::Entry& pair : range_of_pairs(*pairs)) {
      ASHLAR_CHECK(find_pair(*pairs, pair.key, false).is_found());
    }
  }
  if (head.type == KeyType::kSortedSet && head.id == 0) use_sorted_set(head);
  if (auto spans = LiveSpans::decode(head.metadata); spans.ok()) {
    for (const ashlar::Entry& item : range_of_pairs(head.items)) {
      if (item.key.empty()) continue;
      spans->note_put(item.key);
      ASHLAR_CHECK(spans->covers(item.key));
    }
  }
  return 0;
}
