// The server that the command line names, and how to reach it.
#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "client/url.h"
#include "net/tls.h"

namespace ashlar::tools {

// The program's options for a server; empty if not given.
struct TargetOptions {
  std::string user;
  std::string password_file;
  net::TlsSettings tls;
  std::optional<std::chrono::milliseconds> timeout;
};

struct Target {
  // The password is that of the URL, else of the file, else of ASHLAR_PASSWORD.
  static Result<Target> make(std::string_view url, const TargetOptions& options);

  client::Url url;
  std::shared_ptr<const net::TlsContext> tls;
  // For every reply; 0: none. If it is unset, commands that may take long have none.
  std::optional<std::chrono::milliseconds> timeout;
};

// Whether the text is a mistaken URL rather than a folder: it has another scheme, or a slash too
// few.
bool is_mistaken_url(std::string_view text);

// The URL of the server that holds this folder, given the failure to open it.
std::optional<std::string> url_of_holder(const std::string& folder, const Status& failure);
// For the holder of the folder's lock: forgets the URL of a server that was killed.
void remove_stale_url(const std::string& folder);

}  // namespace ashlar::tools
