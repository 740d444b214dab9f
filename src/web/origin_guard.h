// Keeps pages of other sites from using the admin port through a visitor's browser.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "web/http_message.h"

namespace ashlar::web {

// [WEB-3] Host must be a name that no stranger's DNS controls, which defeats DNS rebinding. Origin,
//         if it is sent, must be that same host and port. A proxy may have changed Host, so
//         such a name is enough for Origin if the browser says that the request is same-origin.
//
// Threads: any.
class OriginGuard {
 public:
  // `names` are accepted besides IP addresses, localhost and the machine's host name.
  OriginGuard(const std::vector<std::string>& names, bool uses_tls);

  // The refusal, if any. With `may_be_linked`, a link on another site may lead to the resource.
  std::optional<HttpResponse> check(const HttpRequest& request, bool may_be_linked) const;

 private:
  bool is_own_host(std::string_view host) const;
  bool accepts_origin(const std::string& origin, const std::string& host,
                      std::string_view site) const;

  std::set<std::string, std::less<>> listed_names_;
  std::set<std::string, std::less<>> names_;  // all of them
  const bool uses_tls_;
};

}  // namespace ashlar::web
