// The JSON of the admin port's API. docs/reference/MONITORING.md describes it.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "ashlar/result.h"
#include "document/json_value.h"
#include "resp/reply_parser.h"

namespace ashlar::web {

inline constexpr std::size_t kMostCommandsPerRequest = 10'000;
inline constexpr std::size_t kMostValuesPerRequest = 100'000;
// Of all replies to one request, as they are held in memory and as JSON.
inline constexpr std::size_t kLargestRepliesBytes = std::size_t{16} << 20;

using CommandLine = std::vector<std::string>;  // a name and its arguments

struct Credentials {
  std::string user;
  std::string password;
};

// Both fail with kInvalidArgument or kTooLarge. No message quotes the body.
Result<Credentials> parse_login(std::string_view body);

// The response to POST /api/filter. A filter that does not parse is no failure.
Result<std::string> filter_problem_json(std::string_view body);
Result<std::vector<CommandLine>> parse_commands(std::string_view body);

// {"replies": […]}. Fails with replies_too_large().
Result<std::string> replies_json(const std::vector<redis::ReplyValue>& replies);
Status replies_too_large();

}  // namespace ashlar::web
