// How a request names its session. Programs send `Authorization: Bearer TOKEN`. The console sends
// `X-Ashlar-Session: TOKEN`, or `none`, because a reverse proxy may use Authorization itself.
#pragma once

#include <optional>
#include <string_view>

#include "web/http_message.h"

namespace ashlar::web {

// Nullopt if the request names no session.
std::optional<std::string_view> session_token(const HttpRequest& request);

// The status is 401, but 403 for the console: a 401 makes a browser forget the proxy's password.
HttpResponse login_required(const HttpRequest& request, std::string_view message);

}  // namespace ashlar::web
