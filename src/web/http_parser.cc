#include "web/http_parser.h"

// Beast 1.74 asserts on a valid empty chunked body that arrives byte by byte.
#define BOOST_DISABLE_ASSERTS

#include <algorithm>
#include <boost/beast/http/basic_parser.hpp>
#include <cstdint>
#include <utility>

#include "base/ascii.h"

namespace ashlar::web {
namespace {

namespace beast = boost::beast;

constexpr std::size_t kMostFields = 100;

std::string_view view_of(beast::string_view text) {
  return {text.data(), text.size()};
}

}  // namespace

// One request. Beast's own limits are off: its limit on the head starts anew with each piece.
class HttpParser::Message final : public beast::http::basic_parser<true> {
 public:
  Message() {
    header_limit(UINT32_MAX);
    body_limit(UINT64_MAX);
  }

  HttpRequest request;
  bool is_http_11 = false;
  std::size_t head_bytes = 0;
  std::size_t most_body_bytes = 0;

 private:
  using Error = beast::error_code;
  using Text = beast::string_view;

  void on_request_impl(beast::http::verb /*verb*/, Text method, Text target, int version,
                       Error& /*error*/) override {
    request.method = view_of(method);
    request.path = view_of(target.substr(0, target.find('?')));
    is_http_11 = version == 11;
  }

  void on_field_impl(beast::http::field /*field*/, Text name, Text value, Error& error) override {
    if (is_header_done()) return;  // a trailer must not change what was checked
    const auto [field, is_new] = request.fields.try_emplace(to_lower(view_of(name)));
    field->second.append(is_new ? "" : ", ").append(view_of(value));
    if (request.fields.size() > kMostFields) error = beast::http::error::header_limit;
  }

  // Only newer versions of Beast declare this, and pass trailers to it.
  // NOLINTNEXTLINE(modernize-use-override,readability-convert-member-functions-to-static)
  void on_trailer_field_impl(beast::http::field /*field*/, Text /*name*/, Text /*value*/,
                             Error& /*error*/) {}

  std::size_t on_body_impl(Text bytes, Error& /*error*/) override {
    request.body.append(view_of(bytes));
    return bytes.size();
  }

  void on_chunk_header_impl(uint64_t size, Text /*extensions*/, Error& error) override {
    if (size > most_body_bytes - request.body.size()) error = beast::http::error::body_limit;
  }

  std::size_t on_chunk_body_impl(uint64_t /*remaining*/, Text bytes, Error& error) override {
    return on_body_impl(bytes, error);
  }

  void on_response_impl(int /*code*/, Text /*reason*/, int /*version*/, Error& /*error*/) override {
  }
  void on_header_impl(Error& /*error*/) override {}
  void on_body_init_impl(const boost::optional<uint64_t>& /*size*/, Error& /*error*/) override {}
  void on_finish_impl(Error& /*error*/) override {}
};

HttpParser::HttpParser() : message_(std::make_unique<Message>()) {}
HttpParser::~HttpParser() = default;

const HttpRequest& HttpParser::request() const {
  return message_->request;
}

void HttpParser::allow_body(std::size_t most_bytes) {
  message_->most_body_bytes = most_bytes;
}

bool HttpParser::has_body() const {
  return !message_->is_done();
}

bool HttpParser::is_body_too_large() const {
  return message_->content_length().value_or(0) > message_->most_body_bytes;
}

HttpRequest HttpParser::take_request() {
  input_.shrink_to_fit();
  return std::move(std::exchange(message_, std::make_unique<Message>())->request);
}

HttpParser::Event HttpParser::refuse(HttpStatus status, std::string_view message) {
  refusal_ = HttpResponse::error(status, message);
  return Event::kRefused;
}

HttpParser::Event HttpParser::advance() {
  std::string_view rest = input_;
  const Event event = parse(&rest);
  input_.erase(0, input_.size() - rest.size());
  return event;
}

HttpParser::Event HttpParser::parse(std::string_view* rest) {
  Message& message = *message_;
  const bool is_in_head = !message.is_header_done();
  beast::error_code error;
  if (!is_in_head && is_body_too_large()) error = beast::http::error::body_limit;
  if (!message.got_some())  // empty lines may precede a request
    rest->remove_prefix(std::min(rest->find_first_not_of("\r\n"), rest->size()));
  while (!error && !message.is_done()) {
    if (rest->empty()) return Event::kNeedsMore;
    const std::size_t allowed = kLargestHeadBytes - (is_in_head ? message.head_bytes : 0);
    const std::string_view piece = rest->substr(0, allowed);
    const std::size_t used = message.put(boost::asio::buffer(piece.data(), piece.size()), error);
    rest->remove_prefix(used);
    if (is_in_head) message.head_bytes += used;
    if (is_in_head && !error) return check_head();
    if (error != beast::http::error::need_more) continue;
    if (piece.size() < allowed) return Event::kNeedsMore;
    error = beast::http::error::header_limit;
  }
  if (!error) return Event::kRequest;
  if (error == beast::http::error::body_limit) {
    return refuse(HttpStatus::kContentTooLarge, "the body is too large; the limit here is " +
                                                    std::to_string(message.most_body_bytes) +
                                                    " bytes");
  }
  if (error == beast::http::error::header_limit) {
    return refuse(HttpStatus::kHeadTooLarge, "the header is too large; the limit is " +
                                                 std::to_string(kLargestHeadBytes) + " bytes in " +
                                                 std::to_string(kMostFields) + " fields");
  }
  return refuse(
      HttpStatus::kBadRequest,
      "this is Ashlar's admin port, and the request is not valid HTTP/1.1: " + error.message());
}

HttpParser::Event HttpParser::check_head() {
  HttpRequest& request = message_->request;
  request.keeps_alive = message_->keep_alive();
  if (const auto coding = request.field("transfer-encoding");
      coding && to_lower(*coding) != "chunked") {
    return refuse(HttpStatus::kNotImplemented, "the only Transfer-Encoding supported is chunked");
  }
  const std::optional<std::string_view> host = request.field("host");
  if (host ? host->find(',') != std::string_view::npos : message_->is_http_11)
    return refuse(HttpStatus::kBadRequest, "the request needs exactly one Host field");
  if (!request.path.starts_with('/'))
    return refuse(HttpStatus::kBadRequest, "the request's target must be a path");
  if (!message_->is_http_11) request.fields.erase("expect");
  if (to_lower(request.field("expect").value_or("100-continue")) != "100-continue")
    return refuse(HttpStatus::kExpectationFailed, "the only Expect supported is 100-continue");
  return Event::kHead;
}

}  // namespace ashlar::web
