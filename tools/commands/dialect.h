// What a session remembers of earlier statements.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <string>

namespace ashlar::tools {

// The value of an expression in a call.
struct CallValue {
  std::string bytes;
  bool is_json = false;  // else a string

  bool is_none() const { return is_json && bytes == "null"; }
};

struct Dialect {
  std::map<std::string, CallValue, std::less<>> variables;
  std::size_t variable_bytes = 0;
  // A statement has ended with a semicolon, so later ones may too.
  bool has_terminators = false;
};

}  // namespace ashlar::tools
