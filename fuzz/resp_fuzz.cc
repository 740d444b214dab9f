// Requests from any bytes. However the input is split, the parser gives the same requests and the
// same error, and a request that is encoded again parses to the same arguments.
#include <string>
#include <vector>

#include "base/check.h"
#include "fuzz.h"
#include "resp/numbers.h"
#include "resp/reply.h"
#include "resp/request_parser.h"

namespace ashlar::resp_fuzz {
namespace {

using redis::RequestParser;

struct Parsed {
  std::vector<std::vector<std::string>> requests;
  std::string error;

  friend bool operator==(const Parsed&, const Parsed&) = default;
};

Parsed parse_in_pieces(std::string_view bytes, std::size_t piece) {
  Parsed parsed;
  RequestParser parser;
  std::string pending;
  for (std::size_t at = 0; at < bytes.size() && parser.error().empty(); at += piece) {
    pending.append(bytes.substr(at, piece));
    std::vector<std::string_view> arguments;
    std::size_t consumed = 0;
    while (parser.parse(pending, {}, &arguments, &consumed) == RequestParser::Outcome::kRequest) {
      ASHLAR_CHECK(consumed > 0 && consumed <= pending.size());
      parsed.requests.emplace_back(arguments.begin(), arguments.end());
      arguments.clear();
      pending.erase(0, consumed);
    }
  }
  parsed.error = parser.error();
  return parsed;
}

void check_numbers(const std::string& text) {
  if (const auto whole = redis::parse_integer(text)) ASHLAR_CHECK(std::to_string(*whole) == text);
  if (const auto real = redis::parse_double(text)) {
    ASHLAR_CHECK(redis::parse_double(redis::format_double(*real)) == real);
  }
}

void check(std::string_view bytes) {
  const Parsed whole = parse_in_pieces(bytes, bytes.size() + 1);
  ASHLAR_CHECK(parse_in_pieces(bytes, 1) == whole && parse_in_pieces(bytes, 7) == whole);
  std::string encoded;
  redis::Reply reply(&encoded, redis::Protocol::kResp2);
  for (const std::vector<std::string>& request : whole.requests) {
    reply.array(request.size());
    for (const std::string& argument : request) {
      reply.bulk(argument);
      check_numbers(argument);
    }
  }
  ASHLAR_CHECK(parse_in_pieces(encoded, encoded.size() + 1).requests == whole.requests);
}

}  // namespace
}  // namespace ashlar::resp_fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  ashlar::resp_fuzz::check(ashlar::fuzz_input(data, size));
  return 0;
}
