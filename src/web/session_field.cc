#include "web/session_field.h"

#include "base/ascii.h"

namespace ashlar::web {
namespace {

constexpr std::string_view kSessionField = "x-ashlar-session";

}  // namespace

std::optional<std::string_view> session_token(const HttpRequest& request) {
  if (const auto token = request.field(kSessionField))
    return token == "none" ? std::nullopt : token;
  constexpr std::string_view kScheme = "bearer";
  const std::string_view field = request.field("authorization").value_or("");
  if (to_lower(field.substr(0, field.find(' '))) != kScheme) return std::nullopt;
  return field.size() > kScheme.size() ? field.substr(kScheme.size() + 1) : std::string_view();
}

HttpResponse login_required(const HttpRequest& request, std::string_view message) {
  HttpResponse response = HttpResponse::error(
      request.field(kSessionField) ? HttpStatus::kForbidden : HttpStatus::kUnauthorized, message);
  response.asks_for_login = true;
  return response;
}

}  // namespace ashlar::web
