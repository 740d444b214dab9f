#include "ashlar/path.h"

#include <algorithm>
#include <string>
#include <string_view>

#include "base/printable.h"
#include "env/posix/posix_env.h"

namespace ashlar {
namespace folder_path {
namespace {

constexpr std::string_view kServerAdvice =
    "To reach a server, give redis://HOST:PORT to connect, a Redis client or 'ashlar'.";

bool consists_of(std::string_view text, std::string_view characters) {
  return !text.empty() && text.find_first_not_of(characters) == std::string_view::npos;
}

// Path libraries reduce "redis://host" to "redis:/host", so one slash is enough unless the folder
// "redis:" exists.
bool is_url(std::string_view first, std::string_view rest, Env& env) {
  if (first.size() < 3 || !first.ends_with(':') || first == ":memory:" || rest.empty())
    return false;
  return rest.starts_with("//") || !env.exists(std::string(first)).value_or(false);
}

bool is_host(std::string_view name) {
  return name == "localhost" ||
         (consists_of(name, "0123456789.") && std::ranges::count(name, '.') == 3);
}

// A short number counts as a port only after an evident host, so that "shard:12" passes.
bool is_address(std::string_view name) {
  const std::size_t colon = name.rfind(':');
  if (colon == std::string_view::npos) return is_host(name);
  const std::string_view host = name.substr(0, colon), port = name.substr(colon + 1);
  if (!consists_of(port, "0123456789") || port.size() > 5) return false;
  return port.size() >= 4 || is_host(host) || host.ends_with(']') ||
         host.find('.') != std::string_view::npos;
}

// Returns an empty text if the name is ordinary.
std::string_view advice_on(std::string_view name) {
  if (name.find(":memory:") != std::string_view::npos) {
    return "For an in-memory database, call memory() of the library.";
  }
  if (name.starts_with("file:")) return "Ashlar takes a path without 'file:'.";
  if (name == "~") return "Ashlar does not expand '~' to the home folder.";
  return is_address(name) ? kServerAdvice : std::string_view();
}

// Messages leave out the parts of the path that may hold a password.
Status check_name(std::string_view path, Env& env) {
  const std::string_view first = path.substr(0, path.find('/'));
  if (is_url(first, path.substr(first.size()), env)) {
    return Status::invalid_argument("'" + printable(first) +
                                    "//...' is a URL; give the path of a local folder instead. " +
                                    std::string(kServerAdvice));
  }
  const std::string_view name = first.substr(first.rfind('@') + 1);
  const std::string_view advice = advice_on(name);
  if (advice.empty()) return {};
  return Status::invalid_argument("'" + printable(name) +
                                  "' would become a local folder on disk. " + std::string(advice) +
                                  " If you want this folder, start the path with './'.");
}

}  // namespace
}  // namespace folder_path

Status check_folder_path(argument_internal::Text path, Env* env) {
  Env& files = env != nullptr ? *env : *real_env();
  Status named = folder_path::check_name(path, files);
  if (named.ok()) return named;
  const auto entries = files.list(std::string(path));
  return entries.ok() && !entries->empty() ? Status() : named;
}

}  // namespace ashlar
