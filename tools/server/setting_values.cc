#include "tools/server/setting_values.h"

#include <cstdio>
#include <filesystem>
#include <sstream>

#include "ashlar/path.h"
#include "base/ascii.h"
#include "base/try.h"
#include "tools/server/small_file.h"

namespace ashlar::redis {
namespace {

constexpr std::size_t kMaximumPasswordFileBytes = 4096;
constexpr int64_t kMaximumMemory = int64_t{1} << 50;

}  // namespace

Status take_size(std::string_view text, int64_t minimum, std::optional<std::size_t>* target) {
  ASHLAR_TRY_ASSIGN(*target, parse_setting(text, Units::kBinary, minimum, kMaximumMemory));
  return {};
}

Status take_folder(const std::string& text, std::string* target) {
  ASHLAR_TRY(check_folder_path(text));
  std::error_code error;
  const auto path = std::filesystem::weakly_canonical(std::filesystem::absolute(text), error);
  if (error) return Status::invalid_argument("cannot use '" + text + "': " + error.message());
  *target = (path.has_filename() ? path : path.parent_path()).string();
  return {};
}

Status take_file(const std::string& text, std::string* target) {
  std::error_code error;
  *target = std::filesystem::absolute(text, error).string();
  if (error) return Status::invalid_argument("cannot use '" + text + "': " + error.message());
  return {};
}

Status take_secret(const std::string& path, std::string* target) {
  ASHLAR_TRY_ASSIGN(std::string password, read_small_file(path, kMaximumPasswordFileBytes));
  password.erase(password.find_last_not_of("\r\n") + 1);
  if (password.empty() || password.find('\n') != std::string::npos) {
    return Status::invalid_argument("'" + path + "' must hold one line, the password");
  }
  *target = std::move(password);
  return {};
}

Status take_address(const std::string& text, std::optional<net::Address>* target) {
  ASHLAR_TRY_ASSIGN(*target, net::Address::parse(text));
  return {};
}

Status take_ip_addresses(const std::string& text, std::vector<std::string>* target) {
  target->clear();
  std::istringstream list(text);
  for (std::string address; std::getline(list, address, ',');) {
    if (address == "localhost") address = "127.0.0.1";
    if (!is_loopback(address).has_value()) {
      return Status::invalid_argument("'" + address + "' is not an IPv4 or IPv6 address");
    }
    target->push_back(address);
  }
  return {};
}

Status take_host_names(const std::string& text, std::vector<std::string>* target) {
  std::istringstream list(text);
  for (std::string name; std::getline(list, name, ',');) {
    name = to_lower(name);
    if (name.empty() ||
        name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-._") != name.npos) {
      return Status::invalid_argument("'" + name + "' is not a host name without scheme and port");
    }
    target->push_back(name);
  }
  return {};
}

}  // namespace ashlar::redis
