// The admin port's requests from any bytes. However the input is split, the parser gives the same
// requests, each within its limits. Every refusal and every list of replies is valid JSON, and an
// argument that comes back as a reply reads as the same bytes.
#include <string>
#include <vector>

#include "base/check.h"
#include "document/json_reader.h"
#include "fuzz.h"
#include "web/api_json.h"
#include "web/http_parser.h"
#include "web/origin_guard.h"

namespace ashlar::http_fuzz {
namespace {

using web::HttpParser;
using web::HttpRequest;

constexpr std::size_t kBodyBytes = 2000;

void check_refusal(const web::HttpResponse& refusal) {
  ASHLAR_CHECK(refusal.status != web::HttpStatus::kOk && check_json_document(refusal.body).ok());
  const std::string head = refusal.head(false);
  ASHLAR_CHECK(head.find("\r\n\r\n") == head.size() - 4);
}

std::vector<HttpRequest> parse_in_pieces(std::string_view bytes, std::size_t piece) {
  std::vector<HttpRequest> requests;
  HttpParser parser;
  for (std::size_t at = 0; at < bytes.size(); at += piece) {
    parser.append(bytes.substr(at, piece));
    for (auto event = parser.advance(); event != HttpParser::Event::kNeedsMore;
         event = parser.advance()) {
      if (event == HttpParser::Event::kRefused) {
        check_refusal(parser.refusal());
        return requests;
      }
      if (event == HttpParser::Event::kHead) parser.allow_body(kBodyBytes);
      if (event == HttpParser::Event::kRequest) requests.push_back(parser.take_request());
    }
    ASHLAR_CHECK(parser.unparsed_bytes() <= web::kLargestHeadBytes);
  }
  return requests;
}

void check_body(std::string_view body) {
  if (const auto login = web::parse_login(body); login.ok()) ASHLAR_CHECK(!login->user.empty());
  const auto commands = web::parse_commands(body);
  if (!commands.ok()) return;
  std::vector<redis::ReplyValue> echoes;
  for (const web::CommandLine& command : *commands) {
    ASHLAR_CHECK(!command.empty());
    echoes.emplace_back().kind = redis::ReplyValue::Kind::kArray;
    for (const std::string& argument : command)
      echoes.back().items.push_back({redis::ReplyValue::Kind::kBulk, 0, argument, {}});
  }
  Result<std::string> text = web::replies_json(echoes);
  ASHLAR_CHECK(text.ok());
  const auto again = web::parse_commands(text->replace(2, std::size("replies") - 1, "commands"));
  ASHLAR_CHECK(again.ok() && *again == *commands);
}

void check(std::string_view bytes) {
  static const web::OriginGuard kGuard({"db.example"}, false);
  const std::vector<HttpRequest> requests = parse_in_pieces(bytes, bytes.size() + 1);
  ASHLAR_CHECK(parse_in_pieces(bytes, 1) == requests && parse_in_pieces(bytes, 7) == requests);
  for (const HttpRequest& request : requests) {
    ASHLAR_CHECK(request.body.size() <= kBodyBytes && request.path.starts_with('/'));
    if (const auto refusal = kGuard.check(request, request.path == "/")) check_refusal(*refusal);
    check_body(request.body);
  }
  check_body(bytes);
}

}  // namespace
}  // namespace ashlar::http_fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  ashlar::http_fuzz::check(ashlar::fuzz_input(data, size));
  return 0;
}
