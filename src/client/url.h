// The URL of a server.
//
//   redis://[user[:password]@]host[:port][/database]      rediss://… with TLS
//   unix://[user[:password]@]/path[?db=database]          also redis+unix://…
//
// A list such as host1:port,host2:port names further servers to try.
// User, password and path are percent-decoded. Either form may end with redis-py's ?name=value&….
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "ashlar/result.h"
#include "net/stream.h"

namespace ashlar::client {

inline constexpr uint16_t kAshlarPort = 6479;
inline constexpr uint16_t kRedisPort = 6379;

// From a URL's query; empty if not given.
struct UrlOptions {
  friend bool operator==(const UrlOptions&, const UrlOptions&) = default;

  std::optional<std::chrono::milliseconds> timeout{};
  std::optional<std::chrono::milliseconds> connect_timeout{};
  std::string ca_file{};
  std::string certificate_file{};
  std::string key_file{};
};

struct Url {
  // kInvalidArgument says what is wrong without quoting the text, which may hold a password.
  static Result<Url> parse(std::string_view text, uint16_t default_port);
  // Without the password and the options.
  std::string to_string() const;
  // "host:port", or the socket's path.
  std::string place() const { return socket_path.empty() ? address.to_string() : socket_path; }

  friend bool operator==(const Url&, const Url&) = default;

  net::Address address{};
  std::string socket_path{};  // if not empty, `address` is unused
  bool uses_tls = false;
  std::string user{};  // empty: default
  std::optional<std::string> password{};
  int database = 0;
  bool names_database = false;            // even if it is 0
  std::vector<net::Address> fallbacks{};  // the addresses after the first
  UrlOptions options{};
};

// Whether the text starts with one of the schemes above and "://", in any case.
bool is_url(std::string_view text);

// The text with "***" for the password of each such URL in it, also of a malformed one.
std::string hide_passwords(std::string_view text);

// The first line of a file, which may be a pipe. kInvalidArgument if it is unreadable or empty.
Result<std::string> read_password_file(const std::string& path);

}  // namespace ashlar::client
