// Which server to reach, and how.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "client/connection.h"
#include "net/tls.h"

namespace ashlar::remote {

struct Settings {
  client::Url url{};
  std::shared_ptr<const net::TlsContext> tls{};
  // For a reply; 0: none; unset: the defaults of client::ConnectionOptions.
  std::optional<std::chrono::milliseconds> timeout{};
  bool is_read_only = false;
  // The `ashlar` CLI documents other rules than the library:
  // - snapshots and ranges take no transaction on the server, so they have no time limit;
  // - a transaction that loses its connection fails with kIoError rather than kConflict;
  // - a change feed needs a cluster of one shard;
  // - a timeout that is set also limits queries and maintenance.
  bool is_for_cli = false;
  // True ends a wait of over a second with kAborted.
  std::function<bool()> is_interrupted = [] { return false; };
  std::function<void(const std::string& message)> on_note = [](const std::string&) {};
  // See client::ConnectionOptions.
  std::function<Status(client::Connection& connection)> check_server{};
};

// Returns null if the URL needs no TLS.
Result<std::shared_ptr<const net::TlsContext>> load_tls(const client::Url& url,
                                                        const net::TlsSettings& files);

}  // namespace ashlar::remote
