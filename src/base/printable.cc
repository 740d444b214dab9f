#include "base/printable.h"

#include "base/hex.h"

namespace ashlar {

std::string printable(std::string_view bytes) {
  std::string out;
  for (const char c : bytes) {
    if (c == '\\') {
      out += "\\\\";
    } else if (c >= 0x20 && c < 0x7f) {
      out += c;
    } else {
      append_hex_escape(&out, c);
    }
  }
  return out;
}

}  // namespace ashlar
