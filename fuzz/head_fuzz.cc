// The head of a collection from any bytes: refused, or decoded so that it can be encoded again, and
// so that each of its members and items can be found.
#include <string>

#include "base/check.h"
#include "fuzz.h"
#include "types/head.h"
#include "types/inline_pairs.h"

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
  return 0;
}
