// The server or folder that the command line names, and how to reach it.
#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "ashlar/database.h"
#include "remote/settings.h"

namespace ashlar::tools {

// The program's options for a server; empty if not given.
struct TargetOptions {
  std::string user;
  std::string password_file;
  net::TlsSettings tls;
  std::optional<std::chrono::milliseconds> timeout;
};

using Target = remote::Settings;

// The password is that of the URL, else of the file, else of ASHLAR_PASSWORD.
Result<Target> make_target(std::string_view url, const TargetOptions& options);

// A writer joins the processes that share the folder, if there are any, and otherwise takes the
// lock. If another has that, it joins too, unless it is to wait its turn, or a server or a script
// is involved.
Result<std::unique_ptr<Database>> open_folder(const std::string& folder, const Options& options);

// While the result lives, other commands do not join the folder's writer: a script that has written
// may rely on being alone. Null if there is no such folder.
std::shared_ptr<void> keep_commands_out(const std::string& folder);

// Whether the text is a mistaken URL rather than a folder: it has another scheme, or a slash too
// few.
bool is_mistaken_url(std::string_view text);

// The URL of the server that holds this folder, given the failure to open it.
std::optional<std::string> url_of_holder(const std::string& folder, const Status& failure);
// For the holder of the folder's lock: forgets the URL of a server that was killed.
void remove_stale_url(const std::string& folder);

}  // namespace ashlar::tools
