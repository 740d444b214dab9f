// The console's files, which cmake/Console.cmake compiles into the server.
#pragma once

#include <optional>
#include <string_view>

namespace ashlar::web {

struct Asset {
  std::string_view content_type;
  std::string_view content;
};

// By the path of its URL; "/" is the page.
std::optional<Asset> find_asset(std::string_view path);

}  // namespace ashlar::web
