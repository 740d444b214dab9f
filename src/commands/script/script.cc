#include "commands/script/script.h"

#include <openssl/evp.h>

#include <algorithm>
#include <string>

#include "base/hex.h"
#include "base/try.h"
#include "commands/core/errors.h"

namespace ashlar::redis::script_commands {
namespace {

// Removes the text up to the first of the separators, and that separator.
std::string_view take_until(std::string_view* text, std::string_view separators) {
  const std::string_view taken = text->substr(0, text->find_first_of(separators));
  text->remove_prefix(std::min(taken.size() + 1, text->size()));
  return taken;
}

Status parse_shebang_flags(std::string_view flags, Script* script) {
  while (!flags.empty()) {
    const std::string_view flag = take_until(&flags, ",");
    if (std::ranges::find(kScriptFlags, flag) == kScriptFlags.end()) {
      return command_error("ERR Unexpected flag in script shebang: " + excerpt(flag));
    }
    if (flag == kScriptFlags[0]) script->has_no_writes_flag = true;
  }
  return {};
}

Status parse_shebang(std::string_view line, Script* script) {
  constexpr std::string_view kSpaces = " \t\r";
  if (const std::string_view engine = take_until(&line, kSpaces); engine != "#!lua") {
    return command_error("ERR Unexpected engine in script shebang: " + excerpt(engine));
  }
  while (!line.empty()) {
    const std::string_view option = take_until(&line, kSpaces);
    if (option.starts_with("flags=")) {
      ASHLAR_TRY(parse_shebang_flags(option.substr(option.find('=') + 1), script));
    } else if (!option.empty()) {
      return command_error("ERR Unknown lua shebang option: " + excerpt(option));
    }
  }
  return {};
}

}  // namespace

bool compute_digest(std::string_view bytes, Digest* digest) {
  std::array<unsigned char, EVP_MAX_MD_SIZE> hash{};
  if (EVP_Digest(bytes.data(), bytes.size(), hash.data(), nullptr, EVP_sha1(), nullptr) != 1) {
    return false;
  }
  for (std::size_t i = 0; i < digest->size(); ++i) {
    (*digest)[i] = kHexadecimalDigits[i % 2 == 0 ? hash[i / 2] >> 4 : hash[i / 2] & 15];
  }
  return true;
}

Result<Script> parse_script(std::string_view text) {
  Script script{.code = text, .has_shebang = text.starts_with("#!")};
  if (!compute_digest(text, &script.digest)) return Status::unsupported("OpenSSL has no SHA-1");
  if (script.has_shebang) {
    const std::size_t line_end = text.find('\n');
    if (line_end == std::string_view::npos) return command_error("ERR Invalid script shebang");
    ASHLAR_TRY(parse_shebang(text.substr(0, line_end), &script));
    script.code = text.substr(line_end);
  }
  return script;
}

}  // namespace ashlar::redis::script_commands
