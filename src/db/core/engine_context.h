// What every part of the engine knows about the open database.
#pragma once

#include <atomic>
#include <string>
#include <string_view>
#include <utility>

#include "ashlar/options.h"
#include "db/core/engine_hosting.h"
#include "env/env.h"
#include "read/expiry_clock.h"

namespace ashlar {

// Threads: any.
struct EngineContext {
  EngineContext(const std::string& folder, Options given, Env& world, EngineHosting host = {})
      : path(world.absolute_path(folder)),
        options(std::move(given)),
        hosting(std::move(host)),
        env(world),
        clock(world) {}

  void log(LogLevel level, std::string_view message) const {
    if (options.logger) options.logger(level, message);
  }
  void tell(const Event& event) const {
    if (options.listener) options.listener(event);
  }

  const std::string path;
  const Options options;
  const EngineHosting hosting;
  Env& env;
  mutable ExpiryClock clock;
  std::atomic<bool> stopping{false};  // the database is closing: background jobs end early
};

}  // namespace ashlar
