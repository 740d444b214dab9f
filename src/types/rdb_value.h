// Reads one value of an RDB file or of a DUMP payload, an element at a time.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "types/elements.h"
#include "types/rdb_format.h"
#include "types/rdb_input.h"

namespace ashlar::redis::rdb {

// The elements of a collection, in an order that CollectionBuilder accepts. Errors are in the
// status of the input, which must outlive it.
//
// Threads: one.
class ElementReader {
 public:
  virtual ~ElementReader() = default;

  // False at the end of the value, and after an error. It must not be called again then.
  virtual bool next(Element* element) = 0;
  // Reads to the end of the value, only to find errors.
  virtual void skip() = 0;
  // Of a stream, at its end.
  virtual std::optional<StreamHistory> history() const { return std::nullopt; }
};

struct Value {
  KeyType type = KeyType::kNone;
  std::string text{};  // a string's bytes; with kNone, the name of a type that Ashlar lacks
  std::unique_ptr<ElementReader> elements{};  // of a collection; it may have none
};

// Reads the start of a collection, or all of another value. A document of RedisJSON or Valkey JSON
// becomes a string. A type whose end cannot be found fails the input with kUnsupported.
Value read_value(Input& input, Type type, unsigned version);
// Passes the id of a module and what it has saved. Returns the name in the id.
std::string skip_module_data(Input& input);

std::unique_ptr<ElementReader> read_stream(Input& input, Type type);

}  // namespace ashlar::redis::rdb
