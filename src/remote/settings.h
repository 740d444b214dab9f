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
  // For a WaitLimit. The CLI's timeout is for each single wait.
  std::chrono::milliseconds call_timeout() const {
    return timeout && !is_for_cli ? *timeout : std::chrono::milliseconds(0);
  }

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
  std::shared_ptr<client::AddressBook> addresses{};
  // How long calls that have not been sent wait for a restart or a failover.
  std::chrono::milliseconds patience{0};
};

// Returns null if the URL needs no TLS. The URL's own files come first.
Result<std::shared_ptr<const net::TlsContext>> load_tls(const client::Url& url,
                                                        net::TlsSettings files);

}  // namespace ashlar::remote
