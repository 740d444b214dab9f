// A HyperLogLog from any bytes: refused, or its registers survive both encodings, and adding an
// element has the same effect on it as on a dense copy.
#include <string>

#include "base/check.h"
#include "fuzz.h"
#include "types/hyperloglog.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  namespace sketches = ashlar::redis::hyperloglog;
  std::string sketch(ashlar::fuzz_input(data, size));
  if (!sketches::is_sketch(sketch)) return 0;
  const std::string element = sketch.substr(0, 8 + size % 16);
  sketches::Registers registers{};
  if (!sketches::merge(sketch, &registers)) {
    sketches::add(element, &sketch);
    ASHLAR_CHECK(sketches::is_sketch(sketch));
    return 0;
  }
  ASHLAR_CHECK(sketches::estimate(sketch).has_value());
  std::string dense = sketches::encode(registers, false);
  ASHLAR_CHECK(sketches::estimate(dense) == sketches::estimate(sketches::encode(registers, true)));
  ASHLAR_CHECK(sketches::add(element, &sketch) == sketches::add(element, &dense));
  ASHLAR_CHECK(sketches::merge(sketch, &registers) && sketches::encode(registers, false) == dense);
  return 0;
}
