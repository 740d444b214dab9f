#include "connect/folder_server.h"

#include <filesystem>
#include <utility>

#include "version/file_names.h"

namespace ashlar::sharing {
namespace {

// Each new holder rewrites LOCK.
bool is_url_file_current(const std::filesystem::path& folder) {
  std::error_code ignored;
  return std::filesystem::last_write_time(folder / kUrlFileName, ignored) >=
         std::filesystem::last_write_time(folder / kLockFileName, ignored);
}

// The address may since have passed to a server with another folder.
Status check_holds(const Rendezvous& place, client::Connection& server) {
  ASHLAR_TRY_ASSIGN(const client::Reply info, server.call({"INFO", "server"}));
  const bool holds =
      client::is_error(info)
          ? is_url_file_current(place.folder())
          : info.text.find("\nprocess_id:" + place.holder_id() + "\r") != std::string::npos;
  return holds ? Status() : remote::unreachable("the server does not hold " + place.folder());
}

}  // namespace

Result<remote::Settings> server_settings(client::Url url, const ConnectOptions& options) {
  if (url.user.empty()) url.user = options.user;
  if (url.password.value_or("").empty() && options.password) url.password = options.password;
  const net::TlsSettings files{options.tls_certificate_file, options.tls_key_file,
                               options.tls_ca_file};
  ASHLAR_TRY_ASSIGN(auto tls, remote::load_tls(url, files));
  const std::chrono::milliseconds timeout = url.options.timeout.value_or(options.timeout);
  return remote::Settings{.url = std::move(url), .tls = std::move(tls), .timeout = timeout};
}

std::optional<client::Url> read_url_file(const std::string& folder) {
  const std::filesystem::path file = std::filesystem::path(folder) / kUrlFileName;
  std::error_code ignored;
  if (!std::filesystem::is_regular_file(file, ignored)) return std::nullopt;
  const auto line = client::read_password_file(file);
  auto url = client::Url::parse(line.value_or(""), client::kAshlarPort);
  return url.ok() ? std::optional(*std::move(url)) : std::nullopt;
}

Result<std::shared_ptr<api::DatabaseBackend>> reach_server_socket(
    const std::shared_ptr<Rendezvous>& place, std::chrono::milliseconds timeout) {
  remote::Settings settings{.url = {.socket_path = place->short_path(kServerSocketName)},
                            .timeout = timeout};
  settings.check_server = [place](client::Connection& /*server*/) {
    return place->is_in_place() ? Status() : remote::unreachable(place->folder() + " was replaced");
  };
  auto server = std::make_shared<remote::Server>(std::move(settings));
  ASHLAR_TRY(server->reach());
  return {std::move(server)};
}

Result<std::shared_ptr<api::DatabaseBackend>> reach_folder_server(
    const std::shared_ptr<Rendezvous>& place, const ConnectOptions& options) {
  std::optional<client::Url> url = read_url_file(place->folder());
  if (!url) return remote::unreachable({});
  ASHLAR_TRY_ASSIGN(remote::Settings settings, server_settings(*std::move(url), options));
  settings.check_server = [place](client::Connection& server) {
    return check_holds(*place, server);
  };
  auto server = std::make_shared<remote::Server>(std::move(settings));
  const Status reached = server->reach();
  if (reached.ok()) return {std::move(server)};
  return is_url_file_current(place->folder()) ? reached : remote::unreachable({});
}

}  // namespace ashlar::sharing
