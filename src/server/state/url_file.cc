#include "server/state/url_file.h"

#include <filesystem>

#include "env/posix/posix_env.h"

namespace ashlar::redis {
namespace {

std::string url_of(const Settings& settings) {
  std::error_code ignored;
  if (!settings.port || settings.bind.empty()) {
    return "unix://" + std::filesystem::absolute(settings.unix_socket, ignored).string();
  }
  net::Address address{settings.bind.front(), *settings.port};
  if (address.host == "0.0.0.0") address.host = "127.0.0.1";
  if (address.host == "::") address.host = "::1";
  return (settings.tls.is_enabled() ? "rediss://" : "redis://") + address.to_string();
}

}  // namespace

void write_url_file(const Settings& settings) {
  if (settings.env != nullptr) return;
  remove_url_file(settings);
  const auto file = real_env()->open_file(settings.dir + "/SERVER", {.mode = OpenMode::kCreate});
  if (file.ok()) static_cast<void>((*file)->write(0, url_of(settings) + '\n').ok());
}

void remove_url_file(const Settings& settings) {
  std::error_code ignored;
  if (settings.env == nullptr) std::filesystem::remove(settings.dir + "/SERVER", ignored);
}

}  // namespace ashlar::redis
