#include "tools/remote/target.h"

#include <algorithm>
#include <cctype>
#include <cstdlib>
#include <filesystem>

#include "api/database_internals.h"
#include "base/try.h"
#include "connect/folder_role.h"
#include "connect/folder_server.h"
#include "connect/shared_folder.h"
#include "env/posix/posix_env.h"
#include "tools/input/interrupt.h"
#include "version/file_names.h"

namespace ashlar::tools {
namespace {

// Beyond those that the library names.
constexpr sharing::Rendezvous::Mark kScriptMark{64};

// A server that is starting has not written its URL yet.
bool has_script_or_server(const std::string& folder) {
  const auto place = sharing::Rendezvous::open(folder);
  return place.ok() && ((*place)->is_set_by_another(kScriptMark) ||
                        (*place)->is_set_by_another(sharing::Rendezvous::Mark::kServer));
}

Status choose_password(const TargetOptions& options, client::Url* url) {
  if (!url->password.value_or("").empty()) return {};
  if (!options.password_file.empty()) {
    ASHLAR_TRY_ASSIGN(url->password, client::read_password_file(options.password_file));
  } else if (const char* const text = std::getenv("ASHLAR_PASSWORD");
             text != nullptr && *text != '\0') {
    url->password = text;
  }
  return {};
}

std::optional<std::string> read_url_file(const std::string& folder) {
  const std::optional<client::Url> url = sharing::read_url_file(folder);
  return url ? std::optional(url->to_string()) : std::nullopt;
}

bool is_running_node(const std::filesystem::path& folder) {
  const std::filesystem::path lock = folder / sharing::kNodeLogFolderName / kLockFileName;
  std::error_code ignored;
  return std::filesystem::exists(lock, ignored) && is_locked_out(real_env()->lock(lock).status());
}

}  // namespace

Result<Target> make_target(std::string_view url, const TargetOptions& options) {
  Target target{.timeout = options.timeout, .is_for_cli = true, .is_interrupted = interrupted};
  ASHLAR_TRY_ASSIGN(target.url, client::Url::parse(url, client::kAshlarPort));
  if (!target.timeout) target.timeout = target.url.options.timeout;
  if (!options.user.empty()) target.url.user = options.user;
  ASHLAR_TRY(choose_password(options, &target.url));
  if (options.tls.certificate_file.empty() != options.tls.key_file.empty()) {
    return Status::invalid_argument("--tls-cert-file and --tls-key-file belong together");
  }
  ASHLAR_TRY_ASSIGN(target.tls, remote::load_tls(target.url, options.tls));
  return target;
}

Result<std::unique_ptr<Database>> open_folder(const std::string& folder, const Options& options) {
  const auto joins = [&] { return !options.read_only && sharing::is_shared(folder); };
  if (!joins()) {
    auto opened = DatabaseInternals::open(folder, options);
    const bool may_share = !options.read_only && options.lock_wait.count() == 0 &&
                           !read_url_file(folder) && !has_script_or_server(folder) &&
                           sharing::role_of_folder(folder) != sharing::FolderRole::kNode;
    if (!is_locked_out(opened.status()) || (!may_share && !joins())) return opened;
  }
  return sharing::connect_to_folder(folder, {.database = options}, true);
}

std::shared_ptr<void> keep_commands_out(const std::string& folder) {
  auto place = sharing::Rendezvous::open(folder).value_or(nullptr);
  if (place != nullptr) place->set(kScriptMark, true);
  return place;
}

bool is_mistaken_url(std::string_view text) {
  const std::size_t colon = text.find(":/");
  if (colon == std::string_view::npos || colon < 2 || client::is_url(text)) return false;
  const std::string scheme(text.substr(0, colon));
  const auto is_in_scheme = [](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '+';
  };
  const bool looks_like_url =
      text.substr(colon).starts_with("://") || client::is_url(scheme + "://");
  std::error_code ignored;
  return looks_like_url && std::ranges::all_of(scheme, is_in_scheme) &&
         !std::filesystem::exists(scheme + ":", ignored);
}

std::optional<std::string> url_of_holder(const std::string& folder, const Status& failure) {
  std::optional<std::string> url = read_url_file(folder);
  if (url && (is_locked_out(failure) || is_running_node(folder))) return url;
  // One of the databases in a node's folder.
  const std::filesystem::path parent = std::filesystem::path(folder) / "..";
  if (is_locked_out(failure) && is_running_node(parent)) return read_url_file(parent);
  return std::nullopt;
}

void remove_stale_url(const std::string& folder) {
  std::error_code ignored;
  if (read_url_file(folder))
    std::filesystem::remove(std::filesystem::path(folder) / sharing::kUrlFileName, ignored);
}

}  // namespace ashlar::tools
