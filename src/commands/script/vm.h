// A LuaJIT state whose time, memory and C stack are limited.
#pragma once

#include <atomic>
#include <csetjmp>
#include <cstddef>
#include <cstdint>
#include <lua.hpp>

#include "ashlar/status.h"
#include "types/allowance.h"

namespace ashlar::redis::script_commands {

struct Budget {
  uint64_t time_ms = 0;  // 0: unlimited
  std::size_t memory_bytes = 0;
  // Both may be null.
  const std::atomic<bool>* killed = nullptr;
  Allowance* allowance = nullptr;  // each check of the limits spends a step
  bool is_memory_share = false;    // a lack of memory is then kTooLarge, not kAborted
};

// The limits are checked at every function call, every allocation and every few instructions. A C
// function that can work longer than it takes to read the Lua heap once must call spend().
//
// A run is stopped with longjmp(), not with a Lua error, which a script could catch. The state may
// then be inconsistent, so it is never used again: its memory is freed block by block, and the next
// run creates a new one. Therefore NO OBJECT WITH A DESTRUCTOR may be alive on the stack inside a
// run while Lua is called.
//
// Threads: one at a time.
class Vm {
 public:
  // `prepare` is called once for each new state.
  explicit Vm(void (*prepare)(lua_State*)) : prepare_(prepare) {}
  Vm(const Vm&) = delete;
  Vm& operator=(const Vm&) = delete;
  ~Vm() { discard(); }

  static Vm& of(lua_State* lua) {
    void* vm = nullptr;
    lua_getallocf(lua, &vm);
    return *static_cast<Vm*>(vm);
  }

  // Calls `body`, which finds `context` in context(). Fails with kAborted at a limit, after a kill
  // or if `body` raises an error, and with the status that was given to set_failure().
  Status run(const Budget& budget, lua_CFunction body, void* context);
  // Frees the state. Not inside a run.
  void discard();

  // --- Inside a run ---
  void* context() const { return context_; }
  std::size_t memory_limit() const { return budget_.memory_bytes; }
  // Stops the run if it was killed or has passed its time or stack limit.
  void check();
  // Counts work, in units of a few nanoseconds. May collect garbage or stop the run.
  void spend(lua_State* lua, std::size_t work = 1) {
    work_ += work;
    if (work_ >= kWorkBetweenChecks) [[unlikely]]
      check_and_collect(lua);
  }
  // Stops the run unless so many more bytes fit into its memory. May collect garbage.
  void require(lua_State* lua, std::size_t bytes);
  // Counts memory outside Lua until the end of the run.
  void hold(lua_State* lua, std::size_t bytes);
  // Like lua_pcall() with all results, but the run is not stopped meanwhile. For a library that
  // calls malloc(); the caller must have bounded its work and memory.
  int call_uninterrupted(lua_State* lua, int arguments);

  // Stopping takes two statements, so that the temporaries of the first are destroyed.
  void set_failure(Status failure) { failure_ = std::move(failure); }
  [[noreturn]] void stop() { std::longjmp(exit_, 1); }
  [[noreturn]] void stop_for_memory();

 private:
  static constexpr std::size_t kWorkBetweenChecks = 1024;

  // Precedes each allocation.
  struct Block {
    Block* previous;
    Block* next;
  };

  static void* allocate(void* self, void* pointer, std::size_t old_bytes, std::size_t new_bytes);
  static void hook(lua_State* lua, lua_Debug* event);
  static int enter(lua_State* lua);

  bool run_or_stop();
  void run_body();
  void admit(std::size_t bytes);
  void* resize(void* pointer, std::size_t bytes);
  bool fits(std::size_t bytes) const;
  bool must_stop();
  void check_and_collect(lua_State* lua);
  void collect(lua_State* lua);
  void plan_collection();
  static int shrink(lua_State* lua);

  void (*const prepare_)(lua_State*);
  lua_State* state_ = nullptr;
  bool is_prepared_ = false;
  Block blocks_{&blocks_, &blocks_};
  std::size_t used_bytes_ = 0;

  // Of the current run.
  Budget budget_;
  lua_CFunction body_ = nullptr;
  void* context_ = nullptr;
  uint64_t start_ms_ = 0;
  uintptr_t stack_base_ = 0;
  std::size_t held_bytes_ = 0;
  std::size_t collect_at_bytes_ = 0;
  bool is_collection_due_ = false;
  bool is_interruptible_ = true;
  std::size_t work_ = 0;
  Status failure_;
  std::jmp_buf exit_{};
};

}  // namespace ashlar::redis::script_commands
