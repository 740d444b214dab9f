// The head of a collection from any bytes: refused, or decoded so that it can be encoded again, and
// so that each of its members and items can be found. A sorted set's spans cover each item added.
#include <string>

#include "base/check.h"
#include "fuzz.h"
#include "types/head.h"
#include "types/inline_pairs.h"
#include "types/live_spans.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace ashlar::redis;
  Head head;
  if (!decode_head(ashlar::fuzz_input(data, size), &head).ok()) return 0;
  Head again;
  ASHLAR_CHECK(decode_head(encode_head(head), &again).ok());
  ASHLAR_CHECK(encode_head(again) == encode_head(head));
  for (const std::string* pairs : {&head.members, &head.items}) {
    for (const ashlar::Entry& pair : range_of_pairs(*pairs)) {
      ASHLAR_CHECK(find_pair(*pairs, pair.key, false).is_found());
    }
  }
  if (auto spans = LiveSpans::decode(head.metadata); spans.ok()) {
    for (const ashlar::Entry& item : range_of_pairs(head.items)) {
      if (item.key.empty()) continue;
      spans->note_put(item.key);
      ASHLAR_CHECK(spans->covers(item.key));
    }
  }
  return 0;
}
