// Tells the JavaScript thread of the jobs that other threads have finished.
#pragma once

#include <atomic>
#include <cstddef>
#include <memory>
#include <mutex>
#include <tuple>
#include <utility>

#include "js.h"

namespace ashlar::node {

// It keeps the event loop alive while a job is expected. Once it is destroyed or the JavaScript
// thread is ending, it delivers no more jobs.
//
// Threads: post() is for any thread, and the rest for the JavaScript thread.
class Completions {
 public:
  using Handler = void (*)(napi_env, napi_status, void* job);

  Completions(Js js, Handler handler) : state_(std::make_shared<State>(handler)) {
    auto owner = std::make_unique<std::shared_ptr<State>>(state_);
    napi_threadsafe_function function = nullptr;
    check(napi_create_threadsafe_function(js.env, nullptr, nullptr, js.ascii("ashlar"), 0, 1,
                                          owner.get(), finalize, state_.get(), deliver, &function));
    state_->function = function;
    std::ignore = owner.release();
  }
  ~Completions() { state_->close(); }
  Completions(const Completions&) = delete;
  Completions& operator=(const Completions&) = delete;

  void expect(napi_env env) {
    napi_threadsafe_function function = state_->function;
    if (state_->expected++ == 0 && function != nullptr) napi_ref_threadsafe_function(env, function);
  }

  void post(void* job) {
    const std::lock_guard lock(state_->mutex);
    // Node takes napi_closing for a release.
    if (state_->function != nullptr &&
        napi_call_threadsafe_function(state_->function, job, napi_tsfn_nonblocking) == napi_closing)
      state_->function = nullptr;
  }

 private:
  // Shared with Node, which finalizes the function before or after the destructor.
  struct State {
    explicit State(Handler given) : handler(given) {}

    void close() {
      const std::lock_guard lock(mutex);
      if (function != nullptr)
        napi_release_threadsafe_function(function.exchange(nullptr), napi_tsfn_abort);
    }

    const Handler handler;
    std::mutex mutex;  // keeps close() from releasing the function during a post()
    std::atomic<napi_threadsafe_function> function = nullptr;
    std::size_t expected = 0;
  };

  static void finalize(napi_env /*env*/, void* data, void* /*hint*/) {
    const std::unique_ptr<std::shared_ptr<State>> owner(static_cast<std::shared_ptr<State>*>(data));
    (*owner)->close();
  }

  static void deliver(napi_env env, napi_value /*callback*/, void* context, void* job) {
    if (env == nullptr) return;
    State& state = *static_cast<State*>(context);
    napi_threadsafe_function function = state.function;
    if (function == nullptr) return;
    if (--state.expected == 0) napi_unref_threadsafe_function(env, function);
    state.handler(env, napi_ok, job);
  }

  const std::shared_ptr<State> state_;
};

}  // namespace ashlar::node
