// Parsers for the values of settings. Each fails with kInvalidArgument, and says what it expects.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/try.h"
#include "net/stream.h"
#include "server/admin/tunable_specs.h"

namespace ashlar::redis {

template <typename Value>
using Choices = std::initializer_list<std::pair<std::string_view, Value>>;

template <typename Value>
Status choose(std::string_view text, Choices<Value> choices, Value* chosen) {
  std::string names;
  for (const auto& [name, value] : choices) {
    if (text == name) {
      *chosen = value;
      return {};
    }
    names.append(names.empty() ? "" : ", ").append(name);
  }
  return Status::invalid_argument("argument must be one of " + names);
}

template <typename Target>
Status take_number(std::string_view text, int64_t maximum, Target* target) {
  ASHLAR_TRY_ASSIGN(*target, parse_setting(text, Units::kNone, 0, maximum));
  return {};
}

Status take_size(std::string_view text, int64_t minimum, std::optional<std::size_t>* target);
// Makes it absolute, without a slash at the end.
Status take_folder(const std::string& text, std::string* target);
// Makes it absolute. Links stay, so that a reload follows them anew.
Status take_file(const std::string& text, std::string* target);
// The one line of the file.
Status take_secret(const std::string& path, std::string* target);
Status take_address(const std::string& text, std::optional<net::Address>* target);
// Numeric addresses or "localhost", separated by commas.
Status take_ip_addresses(const std::string& text, std::vector<std::string>* target);
// Separated by commas; they are stored in lower case.
Status take_host_names(const std::string& text, std::vector<std::string>* target);

}  // namespace ashlar::redis
