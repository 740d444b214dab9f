#include "web/origin_guard.h"

#include <arpa/inet.h>
#include <unistd.h>

#include <array>
#include <climits>

#include "base/ascii.h"
#include "base/printable.h"

namespace ashlar::web {
namespace {

constexpr std::size_t kLongestEchoedField = 100;

// Of "name", "name:port" or "[IPv6]:port".
std::string name_of_host(std::string_view host) {
  const std::size_t last = host.find_last_not_of("0123456789");
  if (last != std::string_view::npos && host[last] == ':') host = host.substr(0, last);
  if (host.ends_with('.')) host.remove_suffix(1);
  return to_lower(host);
}

bool is_ip_address(const std::string& name) {
  in6_addr ignored{};
  if (name.starts_with('[') && name.ends_with(']'))
    return inet_pton(AF_INET6, name.substr(1, name.size() - 2).c_str(), &ignored) == 1;
  return inet_pton(AF_INET, name.c_str(), &ignored) == 1;
}

std::string echoed(std::string_view field) {
  return "'" + printable(field.substr(0, kLongestEchoedField)) + "'";
}

HttpResponse forbidden(const std::string& message) {
  return HttpResponse::error(HttpStatus::kForbidden, message);
}

}  // namespace

OriginGuard::OriginGuard(const std::vector<std::string>& names, bool uses_tls)
    : uses_tls_(uses_tls) {
  for (const std::string& name : names) listed_names_.insert(name_of_host(name));
  names_ = listed_names_;
  names_.insert("localhost");
  std::array<char, HOST_NAME_MAX + 1> own{};
  if (gethostname(own.data(), own.size() - 1) == 0) names_.insert(name_of_host(own.data()));
  names_.erase("");
}

bool OriginGuard::is_own_host(std::string_view host) const {
  const std::string name = name_of_host(host);
  return names_.contains(name) || is_ip_address(name);
}

// A listed name may be that of a proxy which terminates TLS.
bool OriginGuard::accepts_origin(const std::string& origin, const std::string& host,
                                 std::string_view site) const {
  if (const std::size_t scheme = origin.find("://");
      site == "same-origin" && scheme != std::string::npos) {
    return is_own_host(std::string_view(origin).substr(scheme + 3));
  }
  if (origin == "http://" + host) return !uses_tls_;
  return origin == "https://" + host && (uses_tls_ || listed_names_.contains(name_of_host(host)));
}

std::optional<HttpResponse> OriginGuard::check(const HttpRequest& request,
                                               bool may_be_linked) const {
  const std::string host = to_lower(request.field("host").value_or(""));
  if (!is_own_host(host)) {
    return forbidden("the Host " + echoed(name_of_host(host)) +
                     " is not one of this server's names; use its IP address, or add the name to "
                     "--admin-hosts");
  }
  const std::string way_out =
      "; open the console at this port's own address, or use a client that is not a browser";
  const std::optional<std::string_view> origin = request.field("origin");
  const std::string_view site = request.field("sec-fetch-site").value_or("none");
  if (origin && !accepts_origin(to_lower(*origin), host, site))
    return forbidden(
        "requests from the Origin " + echoed(*origin) + " are refused" + way_out +
        "; a reverse proxy must pass on Host with its port, and be named in --admin-hosts");
  const bool follows_link = may_be_linked && request.field("sec-fetch-dest") == "document";
  if (site != "none" && site != "same-origin" && !follows_link)
    return forbidden("requests from a page of another origin are refused" + way_out);
  return std::nullopt;
}

}  // namespace ashlar::web
