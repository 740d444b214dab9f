// URLs and redirections from any text. A URL that is printed parses to the same, less its password,
// and no message quotes a password.
#include <string>

#include "base/check.h"
#include "client/router.h"
#include "client/url.h"
#include "fuzz.h"

namespace ashlar::url_fuzz {
namespace {

void check_url(std::string_view text) {
  Result<client::Url> url = client::Url::parse(text, client::kAshlarPort);
  if (!url.ok()) return;
  ASHLAR_CHECK(client::is_url(text));
  const Result<client::Url> again = client::Url::parse(url->to_string(), client::kRedisPort);
  url->password.reset();
  url->options = {};
  ASHLAR_CHECK(again.ok() && *again == *url);
}

void check_password(std::string_view text) {
  constexpr std::string_view kSecret = "sesame";
  (void)client::hide_passwords(text);
  if (text.find(kSecret) != std::string_view::npos) return;
  const std::string url = "redis://:" + std::string(kSecret) + "@" + std::string(text);
  const Result<client::Url> parsed = client::Url::parse(url, client::kAshlarPort);
  ASHLAR_CHECK(parsed.status().message().find(kSecret) == std::string_view::npos);
  ASHLAR_CHECK(client::hide_passwords(url).find(kSecret) == std::string::npos);
  const std::string query = "redis://h:1?password=" + std::string(kSecret) + std::string(text);
  ASHLAR_CHECK(client::hide_passwords(query).find(kSecret) == std::string::npos);
}

void check_redirection(std::string_view text) {
  client::Reply reply;
  reply.kind = client::Reply::Kind::kError;
  reply.text = text;
  const auto to = client::Redirection::of(reply);
  ASHLAR_CHECK(!to || (to->slot >= 0 && to->slot < redis::kHashSlots && to->address.port != 0));
}

}  // namespace
}  // namespace ashlar::url_fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view text = ashlar::fuzz_input(data, size);
  ashlar::url_fuzz::check_url(text);
  ashlar::url_fuzz::check_password(text);
  ashlar::url_fuzz::check_redirection(text);
  return 0;
}
