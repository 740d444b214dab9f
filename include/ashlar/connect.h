// The options of Database::connect(), whose target is a shared folder or a server.
//
//   ashlar::Database::connect("shop");
//   ashlar::Database::connect("rediss://app@db1:6479,db2:6479", {.password = secret});
//   ashlar::Database::connect("unix:///run/ashlar/ashlar.sock");
//
// The first process that connects to a folder holds its engine, and serves the others. When that
// holder ends, another process takes over. Open transactions then fail with kConflict, and
// snapshots with kAborted, as do ranges if the holder was killed; other calls only pause. A write
// whose outcome cannot be learned fails with kUncertain, and is never repeated.
//
// After fork() the child may use the Database, but not the parent's transactions, snapshots and
// ranges. docs/reference/CONNECT.md lists the calls that need a folder.
#pragma once

#include <chrono>
#include <optional>
#include <string>

#include "ashlar/options.h"

namespace ashlar {

struct ConnectOptions {
  // `read_only` applies to every target, and `durability` to this handle's writes to a folder. The
  // engine's settings apply while this handle is the holder. `env` must be null. `log_archive` is
  // refused on a server, and while the holder has another one or none.
  Options database{};

  // The longest wait for a holder or a server that does not answer; zero: no limit. Queries and
  // maintenance may take longer, as long as the other side shows that it is alive.
  std::chrono::milliseconds timeout{10'000};

  // For a server, unless the URL has them.
  std::string user{};
  std::optional<std::string> password{};

  // PEM files for rediss://. Without `tls_ca_file`, the system's authorities are trusted.
  std::string tls_ca_file{};
  std::string tls_certificate_file{};
  std::string tls_key_file{};
};

}  // namespace ashlar
