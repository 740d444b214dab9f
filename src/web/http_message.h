// HTTP requests and responses.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace ashlar::web {

enum class HttpStatus : int {
  kOk = 200,
  kBadRequest = 400,
  kUnauthorized = 401,
  kForbidden = 403,
  kNotFound = 404,
  kMethodNotAllowed = 405,
  kRequestTimeout = 408,
  kContentTooLarge = 413,
  kUnsupportedMediaType = 415,
  kExpectationFailed = 417,
  kTooManyRequests = 429,
  kHeadTooLarge = 431,
  kNotImplemented = 501,
  kUnavailable = 503,
  kGatewayTimeout = 504,
};

struct HttpRequest {
  // `name` is in lower case.
  std::optional<std::string_view> field(std::string_view name) const;

  std::string method;
  std::string path;  // without the query, and not decoded
  // By name in lower case. The values of a repeated field are joined with commas.
  std::map<std::string, std::string, std::less<>> fields;
  std::string body;
  bool keeps_alive = false;

  friend bool operator==(const HttpRequest&, const HttpRequest&) = default;
};

// [WEB-1] Only the body may hold a client's text. The views refer to constants.
struct HttpResponse {
  static HttpResponse json(std::string text);
  static HttpResponse text(HttpStatus status, std::string text);
  // {"error": message}. The message may be any bytes.
  static HttpResponse error(HttpStatus status, std::string_view message);

  // The status line and the fields, with the empty line after them.
  std::string head(bool keeps_alive) const;

  HttpStatus status = HttpStatus::kOk;
  std::string_view content_type{};
  std::string body{};
  std::string_view allowed_methods{};  // for kMethodNotAllowed
  bool asks_for_login = false;
  bool asks_for_retry = false;
};

}  // namespace ashlar::web
