// From ConnectOptions to a server: one that a URL names, or the one that holds a folder.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "connect/rendezvous.h"
#include "remote/server.h"

namespace ashlar::sharing {

// Written by src/server/state/url_file.cc.
inline constexpr char kUrlFileName[] = "SERVER";

Result<remote::Settings> server_settings(client::Url url, const ConnectOptions& options);

// The URL that a server has left in its folder. The server may have been killed since.
std::optional<client::Url> read_url_file(const std::string& folder);

// Through the folder's socket, which needs no login. remote::unreachable() if no server listens.
Result<std::shared_ptr<api::DatabaseBackend>> reach_server_socket(
    const std::shared_ptr<Rendezvous>& place, std::chrono::milliseconds timeout);

// Through the URL of a server with --folder-socket false. The folder is locked.
// remote::unreachable() unless a running server holds it.
Result<std::shared_ptr<api::DatabaseBackend>> reach_folder_server(
    const std::shared_ptr<Rendezvous>& place, const ConnectOptions& options);

}  // namespace ashlar::sharing
