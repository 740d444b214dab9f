#include "web/http_message.h"

#include <utility>

#include "base/json_object.h"
#include "document/utf8.h"

namespace ashlar::web {
namespace {

constexpr std::string_view kJsonType = "application/json";
constexpr std::string_view kSecurityFields =
    "Cache-Control: no-store\r\n"
    "Content-Security-Policy: default-src 'self'; img-src 'self' data:; object-src 'none'; "
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'\r\n"
    "Cross-Origin-Resource-Policy: same-origin\r\n"
    "Referrer-Policy: same-origin\r\n"
    "X-Content-Type-Options: nosniff\r\n"
    "X-Frame-Options: DENY\r\n";

std::string_view reason_phrase(HttpStatus status) {
  switch (status) {
    case HttpStatus::kOk:
      return "OK";
    case HttpStatus::kBadRequest:
      return "Bad Request";
    case HttpStatus::kUnauthorized:
      return "Unauthorized";
    case HttpStatus::kForbidden:
      return "Forbidden";
    case HttpStatus::kNotFound:
      return "Not Found";
    case HttpStatus::kMethodNotAllowed:
      return "Method Not Allowed";
    case HttpStatus::kRequestTimeout:
      return "Request Timeout";
    case HttpStatus::kContentTooLarge:
      return "Content Too Large";
    case HttpStatus::kUnsupportedMediaType:
      return "Unsupported Media Type";
    case HttpStatus::kExpectationFailed:
      return "Expectation Failed";
    case HttpStatus::kTooManyRequests:
      return "Too Many Requests";
    case HttpStatus::kHeadTooLarge:
      return "Request Header Fields Too Large";
    case HttpStatus::kNotImplemented:
      return "Not Implemented";
    case HttpStatus::kUnavailable:
      return "Service Unavailable";
    case HttpStatus::kGatewayTimeout:
      return "Gateway Timeout";
  }
  return {};
}

}  // namespace

std::optional<std::string_view> HttpRequest::field(std::string_view name) const {
  const auto found = fields.find(name);
  if (found == fields.end()) return std::nullopt;
  return found->second;
}

HttpResponse HttpResponse::json(std::string text) {
  return {HttpStatus::kOk, kJsonType, std::move(text)};
}

HttpResponse HttpResponse::text(HttpStatus status, std::string text) {
  return {status, "text/plain; charset=utf-8", std::move(text)};
}

HttpResponse HttpResponse::error(HttpStatus status, std::string_view message) {
  return {status, kJsonType, "{\"error\":" + json_quoted(utf8_or_printable(message)) + "}\n"};
}

std::string HttpResponse::head(bool keeps_alive) const {
  std::string out = "HTTP/1.1 " + std::to_string(static_cast<int>(status)) + " ";
  out.append(reason_phrase(status)).append("\r\n");
  const auto add = [&](std::string_view name, std::string_view value) {
    out.append(name).append(": ").append(value).append("\r\n");
  };
  add("Content-Type", content_type);
  add("Content-Length", std::to_string(body.size()));
  add("Connection", keeps_alive ? "keep-alive" : "close");
  if (asks_for_login) add("WWW-Authenticate", "Bearer");
  if (status == HttpStatus::kMethodNotAllowed) add("Allow", allowed_methods);
  if (asks_for_retry || status == HttpStatus::kTooManyRequests) add("Retry-After", "1");
  return out.append(kSecurityFields).append("\r\n");
}

}  // namespace ashlar::web
