// All that an engine must offer to be measured. Calls have no errors: an adapter that meets one
// calls die(). bench/engines/ADDING.md has the rules.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "harness/die.h"

namespace kvb {

enum class Durability {
  kProcess,  // class A: an acknowledged write survives kill -9
  kDisk,     // class B: it has been synced
};

struct OpenOptions {
  // The number given as `--opt NAME=…`.
  long long setting(const std::string& name, long long otherwise) const {
    const auto found = settings.find(name);
    return found == settings.end() ? otherwise : found->second;
  }

  std::string folder;  // exists, and may be empty
  Durability durability = Durability::kProcess;
  std::size_t cache_bytes = std::size_t{4} << 30;  // of the engine's own cache
  std::size_t map_bytes = std::size_t{64} << 30;   // addresses for an engine that maps its file
  bool small_memory = false;                       // the data is larger than memory
  std::map<std::string, long long> settings;
};

struct Entry {
  std::string_view key;
  std::string_view value;
};

// For each entry of a scan.
using Visit = void (*)(void* context, std::string_view key, std::string_view value);
// For each key of get_many(), by its index; `value` is null if it is missing.
using VisitValue = void (*)(void* context, std::size_t index, const std::string_view* value);

// Threads: one. Writes return when they are as durable as OpenOptions says.
class Session {
 public:
  virtual ~Session() = default;
  virtual void put(std::string_view key, std::string_view value) = 0;
  virtual void del(std::string_view key) = 0;
  // All of them or none.
  virtual void put_batch(std::span<const Entry> entries) = 0;
  // False if it is missing. `value` is valid until the next call, so that nobody has to copy it.
  virtual bool get(std::string_view key, std::string_view& value) = 0;
  // In one call, where the engine has one for that.
  virtual void get_many(std::span<const std::string_view> keys, VisitValue visit, void* context) {
    for (std::size_t i = 0; i < keys.size(); ++i) {
      std::string_view value;
      const bool found = get(keys[i], value);
      visit(context, i, found ? &value : nullptr);
    }
  }
  // Up to `limit` entries, which is not 0, of the newest state in key order, from the first key
  // that is not below `from`.
  virtual void scan(std::string_view from, std::size_t limit, Visit visit, void* context) = 0;
};

// Opened once. Threads: any may call session(), one all else.
class Engine {
 public:
  virtual ~Engine() = default;
  virtual void open(const OpenOptions& options) = 0;
  // Every session is gone by then.
  virtual void close() = 0;
  virtual std::unique_ptr<Session> session() = 0;
  // Flushes, and waits until the background has nothing to do. `compact`: behind a full compaction,
  // where there is one.
  virtual void settle(bool compact) = 0;
  // For people to read.
  virtual std::string stats() { return {}; }
};

using EngineFactory = std::function<std::unique_ptr<Engine>()>;

// Those that are built in, by name.
inline std::map<std::string, EngineFactory>& engines() {
  static std::map<std::string, EngineFactory> all;
  return all;
}

// A constant of this type adds an engine to them, which is constructed with the arguments.
template <typename Adapter>
struct Registered {
  template <typename... Arguments>
  explicit Registered(const char* name, Arguments... arguments) {
    engines()[name] = [=] { return std::make_unique<Adapter>(arguments...); };
  }
};

}  // namespace kvb
