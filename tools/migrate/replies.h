// Helpers for reading the RESP2 replies of the server that an import copies.
#pragma once

#include <charconv>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/printable.h"
#include "client/connection.h"

namespace ashlar::tools::migrate {

using client::Reply;

// The value after `name` in an array of names and values; a null reply if there is none.
inline const Reply& field_of(const Reply& pairs, std::string_view name) {
  static const Reply absent;
  for (std::size_t at = 0; at + 1 < pairs.items.size(); at += 2) {
    if (pairs.items[at].text == name) return pairs.items[at + 1];
  }
  return absent;
}

// The value of a line "name:value" of INFO; empty if there is none.
inline std::string info_field(const Reply& info, std::string_view name) {
  const std::size_t at = info.text.find("\n" + std::string(name) + ":");
  if (at == std::string::npos) return "";
  const std::size_t begin = at + name.size() + 2;
  return info.text.substr(begin, info.text.find('\r', begin) - begin);
}

// The number after `label`; 0 if there is none.
inline uint64_t number_after(const std::string& text, std::string_view label) {
  uint64_t number = 0;
  if (const std::size_t at = text.find(label); at != std::string::npos) {
    std::from_chars(text.data() + at + label.size(), text.data() + text.size(), number);
  }
  return number;
}

// An error reply as a failure, or any other reply as one that the command never gives.
inline Status unexpected(std::string_view command, const Reply& reply) {
  constexpr std::size_t kShownBytes = 200;
  const std::string answer = client::is_error(reply)
                                 ? "the error " + printable(reply.text.substr(0, kShownBytes))
                                 : "a reply of the wrong form";
  return Status::io_error("the source answers " + std::string(command) + " with " + answer);
}

}  // namespace ashlar::tools::migrate
