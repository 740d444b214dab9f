# Compiles the console into the layer web.
file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/console/assets.cc CONTENT [[
#include "web/assets.h"
std::optional<ashlar::web::Asset> ashlar::web::find_asset(std::string_view path) {
  if (path != "/") return std::nullopt;
  return Asset{"text/html; charset=utf-8", "<!doctype html><title>Ashlar</title>No console."};
}
]])
target_sources(ashlar_web PRIVATE ${PROJECT_BINARY_DIR}/console/assets.cc)
