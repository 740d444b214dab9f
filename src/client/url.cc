#include "client/url.h"

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <charconv>
#include <fstream>
#include <system_error>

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
  const auto lower = [](char c) { return std::tolower(static_cast<unsigned char>(c)); };
  for (const std::string_view scheme : {"redis", "rediss", "unix", "redis+unix"}) {
    if (std::ranges::equal(text.substr(0, scheme.size()), scheme, {}, lower) &&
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

Status parse_socket(std::string_view text, Url* url) {
  constexpr std::string_view kDatabaseQuery = "?db=";
  if (const std::size_t query = text.find('?'); query != kNowhere) {
    if (!text.substr(query).starts_with(kDatabaseQuery)) return bad_url("only ?db=N may follow");
    ASHLAR_TRY(parse_database(text.substr(query + kDatabaseQuery.size()), url));
    text = text.substr(0, query);
  }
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
  const std::size_t at = is_socket && text.starts_with('/') ? kNowhere : text.rfind('@');
  if (at != kNowhere) {
    ASHLAR_TRY(parse_credentials(text.substr(0, at), &url));
    text.remove_prefix(at + 1);
  }
  ASHLAR_TRY(is_socket ? parse_socket(text, &url) : parse_host(text, default_port, &url));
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
    const std::string_view url = text.substr(0, text.find(kSchemeEnd));
    const std::size_t at = url.substr(0, url.find(end)).rfind('@');
    const std::size_t colon = url.find(':');
    if (at == kNowhere || colon > at) continue;
    shown.append(text.substr(0, colon)).append(":***");
    text.remove_prefix(at);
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
