// Writes keys of any type and size to a server, with the commands that Redis has too.
#pragma once

#include <memory>

#include "client/connection.h"
#include "tools/backend/backend.h"

namespace ashlar::tools::on_server {

// Unlike RemoteBackend::open_key_writer(), it also writes to Redis and Valkey. It connects when
// it first writes, and again after a failure. Each key keeps the number of its database.
std::unique_ptr<KeyWriter> make_key_writer(const client::Url& url,
                                           const client::ConnectionOptions& options,
                                           ServerKind kind);

}  // namespace ashlar::tools::on_server
