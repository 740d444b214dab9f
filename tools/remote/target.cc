#include "tools/remote/target.h"

#include <algorithm>
#include <cctype>
#include <cstdlib>
#include <filesystem>

#include "base/try.h"
#include "env/posix/posix_env.h"
#include "version/file_names.h"

namespace ashlar::tools {
namespace {

// Written by src/server/state/url_file.cc.
constexpr char kUrlFileName[] = "SERVER";
constexpr char kNodeLogFolder[] = "raft-log";

Status choose_password(const TargetOptions& options, client::Url* url) {
  if (url->password) return {};
  if (!options.password_file.empty()) {
    ASHLAR_TRY_ASSIGN(url->password, client::read_password_file(options.password_file));
  } else if (const char* const text = std::getenv("ASHLAR_PASSWORD");
             text != nullptr && *text != '\0') {
    url->password = text;
  }
  return {};
}

Result<std::shared_ptr<const net::TlsContext>> load_tls(const client::Url& url,
                                                        const net::TlsSettings& files) {
  if (files.certificate_file.empty() != files.key_file.empty()) {
    return Status::invalid_argument("--tls-cert-file and --tls-key-file belong together");
  }
  const bool has_files = files.is_enabled() || !files.ca_file.empty();
  // A cluster's node may have a plain socket, and redirect to ports with TLS.
  if (has_files && !url.uses_tls && url.socket_path.empty()) {
    return Status::invalid_argument("the TLS options need a URL with rediss://");
  }
  std::shared_ptr<const net::TlsContext> context;
  if (has_files || url.uses_tls) {
    ASHLAR_TRY_ASSIGN(context, net::TlsContext::load(files));
  }
  return context;
}

std::optional<std::string> read_url_file(const std::filesystem::path& folder) {
  std::error_code ignored;
  if (!std::filesystem::is_regular_file(folder / kUrlFileName, ignored)) return std::nullopt;
  const auto line = client::read_password_file(folder / kUrlFileName);
  const auto url = client::Url::parse(line.value_or(""), client::kAshlarPort);
  return url.ok() ? std::optional(url->to_string()) : std::nullopt;
}

bool is_running_node(const std::filesystem::path& folder) {
  const std::filesystem::path lock = folder / kNodeLogFolder / kLockFileName;
  std::error_code ignored;
  return std::filesystem::exists(lock, ignored) && is_locked_out(real_env()->lock(lock).status());
}

}  // namespace

Result<Target> Target::make(std::string_view url, const TargetOptions& options) {
  Target target;
  target.timeout = options.timeout;
  ASHLAR_TRY_ASSIGN(target.url, client::Url::parse(url, client::kAshlarPort));
  if (!options.user.empty()) target.url.user = options.user;
  ASHLAR_TRY(choose_password(options, &target.url));
  ASHLAR_TRY_ASSIGN(target.tls, load_tls(target.url, options.tls));
  return target;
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
    std::filesystem::remove(std::filesystem::path(folder) / kUrlFileName, ignored);
}

}  // namespace ashlar::tools
