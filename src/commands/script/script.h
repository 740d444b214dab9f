// A script's source text, its name and its flags.
#pragma once

#include <array>
#include <string_view>

#include "ashlar/result.h"

namespace ashlar::redis::script_commands {

// A SHA-1 in lower-case hexadecimal.
using Digest = std::array<char, 40>;

// False if OpenSSL fails.
bool compute_digest(std::string_view bytes, Digest* digest);

inline std::string_view digest_text(const Digest& digest) {
  return {digest.data(), digest.size()};
}

// The flags of shebangs and functions. A function has them as bits, in this order.
inline constexpr std::array<std::string_view, 5> kScriptFlags = {
    "no-writes", "allow-oom", "allow-stale", "no-cluster", "allow-cross-slot-keys"};

struct Script {
  Digest digest{};
  // Without the shebang, but with its line end. A view of the text that was parsed.
  std::string_view code;
  bool has_shebang = false;
  bool has_no_writes_flag = false;
};

// Reads the shebang, if there is one. The Lua code is not checked.
Result<Script> parse_script(std::string_view text);

}  // namespace ashlar::redis::script_commands
