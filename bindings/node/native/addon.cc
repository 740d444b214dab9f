// Loads the addon into a JavaScript thread, and closes what is still open when that thread ends.
#include "addon.h"

#include <cstdlib>
#include <deque>

namespace ashlar::node {
namespace {

struct BoundExport {
  Addon* addon;
  napi_value (*function)(const Call&);
};

// A thread has several instances if it loads the addon again, as test runners do.
struct Instance {
  Addon addon;
  std::deque<BoundExport> exports;
  Instance* next = nullptr;
};

// A plain pointer, because exit() destroys thread_local objects before it calls its handlers.
thread_local Instance* instances = nullptr;

void close_databases(Addon& addon) {
  std::vector<std::shared_ptr<Store>> stores;
  for (const auto& weak : addon.stores) {
    if (auto store = weak.lock()) stores.push_back(std::move(store));
  }
  for (const auto& [handle, feed] : addon.feeds) feed.interrupt();
  for (const auto& store : stores) store->scheduler->abandon();
  addon.feeds.clear();
  addon.readers.clear();
  addon.sources.clear();
  for (const auto& store : stores) store->database.reset();
}

// process.exit() skips cleanup hooks on the main thread. Closing syncs the WAL, and stops the
// background threads before the libraries that they use are torn down.
void close_databases_at_exit() {
  for (Instance* instance = instances; instance != nullptr; instance = instance->next) {
    close_databases(instance->addon);
  }
}

void unload(void* data) {
  const std::unique_ptr<Instance> instance(static_cast<Instance*>(data));
  Instance** link = &instances;
  while (*link != instance.get()) link = &(*link)->next;
  *link = instance->next;
  close_databases(instance->addon);
}

template <typename Function>
napi_value throw_failures_to_js(napi_env env, Function function) {
  try {
    try {
      return function();
    } catch (...) {
      napi_throw(env, Js{env}.error(current_failure()));
      return nullptr;
    }
  } catch (...) {
    napi_throw_error(env, "ASHLAR_ERROR", "the call failed");
    return nullptr;
  }
}

napi_value enter(napi_env env, napi_callback_info info) {
  return throw_failures_to_js(env, [&] {
    decltype(Call::arguments) arguments;
    std::size_t count = arguments.size();
    void* data = nullptr;
    check(napi_get_cb_info(env, info, &count, arguments.data(), nullptr, &data));
    const auto& [addon, function] = *static_cast<BoundExport*>(data);
    return function({*addon, {env}, arguments});
  });
}

napi_value load(napi_env env, napi_value exports) {
  [[maybe_unused]] static const int registered = std::atexit(close_databases_at_exit);
  instances = new Instance{{}, {}, instances};
  check(napi_add_env_cleanup_hook(env, unload, instances));
  for (const auto group : {database_exports(), feed_exports(), key_exports(), key_part_exports(),
                           query_exports(), transaction_exports()}) {
    for (const auto& [name, function] : group) {
      instances->exports.push_back({&instances->addon, function});
      napi_value value = nullptr;
      check(napi_create_function(env, name, NAPI_AUTO_LENGTH, enter, &instances->exports.back(),
                                 &value));
      check(napi_set_named_property(env, exports, name, value));
    }
  }
  return exports;
}

}  // namespace
}  // namespace ashlar::node

NAPI_MODULE_INIT() {
  return ashlar::node::throw_failures_to_js(env, [&] { return ashlar::node::load(env, exports); });
}
