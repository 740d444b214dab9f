#include "client/url.h"

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <charconv>
#include <fstream>
#include <system_error>

#include "base/ascii.h"
#include "base/decimal.h"
#include "base/try.h"

namespace ashlar::client {
namespace {

constexpr std::string_view kSchemeEnd = "://";
constexpr std::size_t kLongestPasswordLine = 4096;
constexpr std::size_t kNowhere = std::string_view::npos;

Status bad_url(std::string_view reason) {
  return Status::invalid_argument("bad URL: " + std::string(reason));
}

// In lower case; empty unless it is one of ours.
std::string_view scheme_of(std::string_view text) {
  for (const std::string_view scheme : {"redis", "rediss", "unix", "redis+unix"}) {
    if (is_word(text.substr(0, scheme.size()), scheme) &&
        text.substr(scheme.size()).starts_with(kSchemeEnd)) {
      return scheme;
    }
  }
  return {};
}

Result<std::string> percent_decoded(std::string_view text) {
  std::string bytes;
  for (std::size_t at = 0; at < text.size(); ++at) {
    auto byte = static_cast<unsigned char>(text[at]);
    if (byte == '%') {
      const std::string_view digits = text.substr(at + 1, 2);
      const char* const end = std::from_chars(digits.begin(), digits.end(), byte, 16).ptr;
      if (end - digits.begin() != 2) return bad_url("% needs two hexadecimal digits; % is %25");
      at += 2;
    }
    bytes += static_cast<char>(byte);
  }
  return bytes;
}

std::string percent_encoded(std::string_view bytes, std::string_view plain) {
  constexpr std::string_view kDigits = "0123456789ABCDEF";
  std::string text;
  for (const char c : bytes) {
    const auto byte = static_cast<unsigned char>(c);
    if (std::isalnum(byte) != 0 || plain.find(c) != kNowhere) {
      text += c;
    } else {
      text += {'%', kDigits[byte >> 4U], kDigits[byte & 15U]};
    }
  }
  return text;
}

Status parse_credentials(std::string_view text, Url* url) {
  const std::size_t colon = text.find(':');
  ASHLAR_TRY_ASSIGN(url->user, percent_decoded(text.substr(0, colon)));
  if (colon == kNowhere) return {};
  ASHLAR_TRY_ASSIGN(url->password, percent_decoded(text.substr(colon + 1)));
  return {};
}

Status parse_database(std::string_view text, Url* url) {
  url->names_database = true;
  const auto [end, error] = std::from_chars(text.begin(), text.end(), url->database);
  if (error == std::errc() && end == text.end() && url->database >= 0) return {};
  return bad_url("the database must be a number");
}

Status parse_seconds(std::string_view text, std::optional<std::chrono::milliseconds>* time) {
  constexpr double kMostSeconds = 1e8;
  const double seconds = decimal_to_double(text).value_or(0);
  if (seconds <= 0 || seconds > kMostSeconds)
    return bad_url("a timeout must be a positive number of seconds");
  *time = std::chrono::ceil<std::chrono::milliseconds>(std::chrono::duration<double>(seconds));
  return {};
}

bool is_known_option(std::string_view name) {
  // Those from client_name on only tune redis-py itself.
  constexpr std::string_view kNames =
      " db username password socket_timeout socket_connect_timeout ssl_ca_certs ssl_certfile"
      " ssl_keyfile ssl_cert_reqs ssl_check_hostname client_name decode_responses encoding"
      " health_check_interval max_connections protocol retry_on_timeout socket_keepalive timeout ";
  return name.find(' ') == kNowhere && kNames.find(std::string(" ").append(name) + ' ') != kNowhere;
}

// A password may have an unencoded ?, and an option's value an unencoded @.
std::size_t find_known_option(std::string_view text) {
  constexpr std::size_t kLongestName = 32;
  for (std::size_t at = text.find('?'); at != kNowhere; at = text.find_first_of("?&", at + 1)) {
    const std::string_view start = text.substr(at + 1, kLongestName);
    if (is_known_option(start.substr(0, start.find('=')))) return at;
  }
  return kNowhere;
}

// Whether the option concerns TLS in some client, as ssl_cert_reqs, tls and caCert do.
bool is_tls_option(std::string_view name) {
  constexpr std::string_view kParts[] = {"ssl", "tls", "cert", "secure", "verif", "unauthorized"};
  const std::string lower = to_lower(name);
  return std::ranges::any_of(kParts, [&](auto part) { return lower.find(part) != kNowhere; });
}

// Such as ssl=false, and a file name that is empty.
bool asks_for_no_tls(std::string_view name, std::string_view value) {
  if (name != "ssl" && name != "tls") return name.starts_with("ssl_") && value.empty();
  return value == "0" || is_word(value, "false");
}

// A socket takes TLS options, since a cluster's node may redirect to ports with TLS.
bool is_plain(const Url& url) {
  return !url.uses_tls && url.socket_path.empty();
}

Status tls_needs_rediss() {
  return bad_url("redis:// is not encrypted, and the TLS options need a URL with rediss://");
}

Status parse_option(std::string_view name, const std::string& value, Url* url) {
  if (is_plain(*url) && is_tls_option(name))
    return asks_for_no_tls(name, value) ? Status() : tls_needs_rediss();
  if (name == "db") return parse_database(value, url);
  if (name == "socket_timeout") return parse_seconds(value, &url->options.timeout);
  if (name == "socket_connect_timeout") return parse_seconds(value, &url->options.connect_timeout);
  if (name == "username") {
    if (url->user.empty()) url->user = value;
  } else if (name == "password") {
    if (url->password.value_or("").empty()) url->password = value;
  } else if (name == "ssl_ca_certs") {
    url->options.ca_file = value;
  } else if (name == "ssl_certfile") {
    url->options.certificate_file = value;
  } else if (name == "ssl_keyfile") {
    url->options.key_file = value;
  } else if (name == "ssl_cert_reqs" || name == "ssl_check_hostname") {
    if (value != "required" && value != "CERT_REQUIRED" && value != "true" && value != "True")
      return bad_url("certificates are always verified; ssl_ca_certs names their authority");
  } else if (!is_known_option(name)) {
    return bad_url(
        "an option after ? is unknown; db and socket_timeout are examples of known ones");
  }
  return {};
}

// `text` starts with the question mark, or is empty.
Status parse_query(std::string_view text, Url* url) {
  while (text.size() > 1) {
    std::string option(text.substr(1, text.find('&', 1) - 1));
    text.remove_prefix(1 + option.size());
    std::ranges::replace(option, '+', ' ');
    const std::size_t equals = option.find('=');
    if (equals == kNowhere && is_plain(*url) && is_tls_option(option)) return tls_needs_rediss();
    if (equals == kNowhere) return bad_url("an option after ? needs a value");
    ASHLAR_TRY_ASSIGN(const std::string value, percent_decoded(option.substr(equals + 1)));
    ASHLAR_TRY(parse_option(option.substr(0, equals), value, url));
  }
  return {};
}

// The position of the value of the option `password`.
std::size_t find_password_option(std::string_view text) {
  constexpr std::string_view kFirst = "?password=";
  const std::size_t at = std::min(text.find(kFirst), text.find("&password=", text.find('?')));
  return at == kNowhere ? at : at + kFirst.size();
}

Status parse_socket(std::string_view text, Url* url) {
  ASHLAR_TRY_ASSIGN(url->socket_path, percent_decoded(text));
  if (url->socket_path.starts_with('/') && url->socket_path.find('\0') == kNowhere) return {};
  return bad_url("the socket's path must be absolute: unix:///PATH");
}

Result<net::Address> parse_address(std::string_view text, uint16_t default_port) {
  if (!text.starts_with('[') && std::ranges::count(text, ':') > 1) {
    return bad_url("an IPv6 address needs brackets: [::1]");
  }
  std::string place(text);
  if (text.ends_with(']') || text.find(':') == kNowhere)
    place += ":" + std::to_string(default_port);
  Result<net::Address> address = net::Address::parse(place);
  if (!address.ok()) return bad_url(address.status().message());
  return address;
}

Status parse_host(std::string_view text, uint16_t default_port, Url* url) {
  if (const std::size_t slash = text.find('/'); slash != kNowhere) {
    if (slash + 1 < text.size()) ASHLAR_TRY(parse_database(text.substr(slash + 1), url));
    text = text.substr(0, slash);
  }
  std::size_t comma = text.find(',');
  ASHLAR_TRY_ASSIGN(url->address, parse_address(text.substr(0, comma), default_port));
  while (comma != kNowhere) {
    text.remove_prefix(comma + 1);
    comma = text.find(',');
    ASHLAR_TRY_ASSIGN(url->fallbacks.emplace_back(),
                      parse_address(text.substr(0, comma), default_port));
  }
  return {};
}

}  // namespace

Result<Url> Url::parse(std::string_view text, uint16_t default_port) {
  const std::string_view scheme = scheme_of(text);
  if (scheme.empty()) return bad_url("it must start with redis://, rediss:// or unix://");
  text.remove_prefix(scheme.size() + kSchemeEnd.size());
  Url url{.uses_tls = scheme == "rediss"};
  const bool is_socket = scheme.ends_with("unix");
  // The last @, since people paste passwords without encoding them.
  const std::size_t at =
      is_socket && text.starts_with('/') ? kNowhere : text.rfind('@', find_known_option(text));
  if (at != kNowhere) {
    ASHLAR_TRY(parse_credentials(text.substr(0, at), &url));
    text.remove_prefix(at + 1);
  }
  const std::string_view place = text.substr(0, text.find('?'));
  ASHLAR_TRY(is_socket ? parse_socket(place, &url) : parse_host(place, default_port, &url));
  ASHLAR_TRY(parse_query(text.substr(place.size()), &url));
  return url;
}

std::string Url::to_string() const {
  const std::string login = user.empty() ? "" : percent_encoded(user, "-._") + "@";
  const bool is_default = database == 0 && !names_database;
  const std::string number = std::to_string(database);
  if (!socket_path.empty()) {
    return "unix://" + login + percent_encoded(socket_path, "-._/") +
           (is_default ? "" : "?db=" + number);
  }
  std::string places = address.to_string();
  for (const net::Address& fallback : fallbacks) places += "," + fallback.to_string();
  return (uses_tls ? "rediss://" : "redis://") + login + places + (is_default ? "" : "/" + number);
}

bool is_url(std::string_view text) {
  return !scheme_of(text).empty();
}

std::string hide_passwords(std::string_view text) {
  std::string shown;
  while (!text.empty()) {
    const std::size_t scheme = scheme_of(text).size();
    // A password in quotes may have blanks.
    const bool is_quoted = shown.ends_with('"') || shown.ends_with('\'');
    const char end = is_quoted ? shown.back() : ' ';
    const std::size_t plain = scheme == 0 ? 1 : scheme + kSchemeEnd.size();
    shown += text.substr(0, plain);
    text.remove_prefix(plain);
    if (scheme == 0) continue;
    const std::string_view word = text.substr(0, text.find(end));
    const std::size_t option = find_password_option(word);
    const std::string_view url = word.substr(0, std::min(option, word.find(kSchemeEnd)));
    const std::size_t at = url.rfind('@');
    const std::size_t colon = url.find(':');
    std::size_t done = 0;
    if (at != kNowhere && colon < at) {
      shown.append(url.substr(0, colon)).append(":***");
      done = at;
    }
    if (option == url.size()) {
      shown.append(url.substr(done)).append("***");
      done = word.size();
    }
    text.remove_prefix(done);
  }
  return shown;
}

Result<std::string> read_password_file(const std::string& path) {
  std::ifstream file(path);
  if (!file) {
    return Status::invalid_argument("cannot read the password file " + path + ": " +
                                    std::generic_category().message(errno));
  }
  std::string line;
  for (char c = 0; line.size() <= kLongestPasswordLine && file.get(c) && c != '\n';) line += c;
  if (line.ends_with('\r')) line.pop_back();
  if (!line.empty() && line.size() <= kLongestPasswordLine) return line;
  return Status::invalid_argument("the first line of " + path + " must be a password of 1 to " +
                                  std::to_string(kLongestPasswordLine) + " bytes");
}

}  // namespace ashlar::client
