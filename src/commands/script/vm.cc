#include "commands/script/vm.h"

#include <algorithm>
#include <cstdlib>
#include <ctime>
#include <string>
#include <utility>

#include "commands/script/script_cache.h"

namespace ashlar::redis::script_commands {
namespace {

constexpr int kHookEvents = LUA_MASKCALL | LUA_MASKCOUNT;
constexpr int kInstructionsBetweenChecks = 100;
// LuaJIT does not limit recursion through C functions and coroutines.
constexpr uintptr_t kMaxStackBytes = uintptr_t{1} << 20;
// What a state may keep between runs: compiled scripts and garbage.
constexpr std::size_t kMaxIdleBytes = std::size_t{8} << 20;
// Our list links and malloc's own header.
constexpr std::size_t kBlockOverheadBytes = 32;

uint64_t coarse_clock_ms() {
  timespec time{};
  clock_gettime(CLOCK_MONOTONIC_COARSE, &time);
  return static_cast<uint64_t>(time.tv_sec) * 1000 + static_cast<uint64_t>(time.tv_nsec) / 1000000;
}

uintptr_t stack_position() {
  return reinterpret_cast<uintptr_t>(__builtin_frame_address(0));
}

std::size_t with_overhead(std::size_t bytes) {
  return bytes == 0 ? 0 : bytes + kBlockOverheadBytes;
}

}  // namespace

Status Vm::run(const Budget& budget, lua_CFunction body, void* context) {
  budget_ = budget;
  body_ = body;
  context_ = context;
  start_ms_ = coarse_clock_ms();
  stack_base_ = stack_position();
  held_bytes_ = 0;
  is_interruptible_ = true;
  const std::size_t idle_limit = std::min(kMaxIdleBytes, budget.memory_bytes / 4);
  if (used_bytes_ > idle_limit) discard();  // the limit was lowered
  plan_collection();
  if (!run_or_stop()) {
    discard();
    return std::exchange(failure_, Status());
  }
  if (used_bytes_ > idle_limit) {
    is_interruptible_ = false;
    if (lua_cpcall(state_, shrink, nullptr) != 0 || used_bytes_ > idle_limit / 2) discard();
  }
  return {};
}

int Vm::shrink(lua_State* lua) {
  of(lua).collect(lua);
  return 0;
}

bool Vm::run_or_stop() {
  if (setjmp(exit_) != 0) return false;
  run_body();
  return true;
}

void Vm::run_body() {
  if (state_ == nullptr) state_ = lua_newstate(allocate, this);
  if (state_ == nullptr) stop_for_memory();
  lua_sethook(state_, hook, kHookEvents, kInstructionsBetweenChecks);
  const int result = lua_cpcall(state_, enter, nullptr);
  if (result == 0) return;
  if (result == LUA_ERRMEM) stop_for_memory();
  const char* text = lua_type(state_, -1) == LUA_TSTRING ? lua_tostring(state_, -1) : "no message";
  set_failure(Status::aborted(std::string("the script failed and was rolled back: ") + text));
  stop();
}

int Vm::enter(lua_State* lua) {
  Vm& vm = of(lua);
  if (!vm.is_prepared_) {
    luaJIT_setmode(lua, 0, LUAJIT_MODE_ENGINE | LUAJIT_MODE_OFF);
    vm.prepare_(lua);
    vm.is_prepared_ = true;
  }
  lua_settop(lua, 0);
  return vm.body_(lua);
}

void Vm::discard() {
  for (Block* block = blocks_.next; block != &blocks_;) {
    std::free(std::exchange(block, block->next));
  }
  blocks_ = {&blocks_, &blocks_};
  used_bytes_ = 0;
  state_ = nullptr;
  is_prepared_ = false;
}

void* Vm::allocate(void* self, void* pointer, std::size_t old_bytes, std::size_t new_bytes) {
  Vm& vm = *static_cast<Vm*>(self);
  const std::size_t before = pointer == nullptr ? 0 : with_overhead(old_bytes);
  const std::size_t after = with_overhead(new_bytes);
  if (after > before) vm.admit(after - before);
  void* result = vm.resize(pointer, new_bytes);
  if (result != nullptr || new_bytes == 0) {
    vm.used_bytes_ = vm.used_bytes_ - before + after;
  } else if (vm.is_interruptible_) {
    vm.stop_for_memory();
  }
  return result;
}

void Vm::admit(std::size_t bytes) {
  if (!is_interruptible_) return;
  if (!fits(bytes)) stop_for_memory();
  check();
  // LuaJIT cannot collect inside an allocation, and its own pace ignores the limit.
  if (used_bytes_ + bytes > collect_at_bytes_ && !is_collection_due_ && state_ != nullptr) {
    is_collection_due_ = true;
    lua_sethook(state_, hook, kHookEvents, 1);
  }
}

void* Vm::resize(void* pointer, std::size_t bytes) {
  Block* old = pointer == nullptr ? nullptr : static_cast<Block*>(pointer) - 1;
  const Block links = old == nullptr ? Block{&blocks_, blocks_.next} : *old;
  if (bytes == 0) {
    links.previous->next = links.next;
    links.next->previous = links.previous;
    std::free(old);
    return nullptr;
  }
  auto* block = static_cast<Block*>(std::realloc(old, sizeof(Block) + bytes));
  if (block == nullptr) return nullptr;
  *block = links;
  links.previous->next = block;
  links.next->previous = block;
  return block + 1;
}

bool Vm::fits(std::size_t bytes) const {
  const std::size_t taken = used_bytes_ + held_bytes_;
  return taken <= budget_.memory_bytes && bytes <= budget_.memory_bytes - taken;
}

void Vm::require(lua_State* lua, std::size_t bytes) {
  if (fits(bytes)) return;
  collect(lua);
  if (!fits(bytes)) stop_for_memory();
}

void Vm::hold(lua_State* lua, std::size_t bytes) {
  require(lua, bytes);
  held_bytes_ += bytes;
}

void Vm::stop_for_memory() {
  set_failure(Status(budget_.is_memory_share ? StatusCode::kTooLarge : StatusCode::kAborted,
                     "the script needs more than " + std::to_string(budget_.memory_bytes) +
                         " bytes of memory and was rolled back"));
  stop();
}

int Vm::call_uninterrupted(lua_State* lua, int arguments) {
  const bool was_interruptible = std::exchange(is_interruptible_, false);
  const int result = lua_pcall(lua, arguments, LUA_MULTRET, 0);
  is_interruptible_ = was_interruptible;
  return result;
}

void Vm::hook(lua_State* lua, lua_Debug* event) {
  Vm& vm = of(lua);
  event->event == LUA_HOOKCOUNT ? vm.check_and_collect(lua) : vm.check();
}

bool Vm::must_stop() {
  if (budget_.killed != nullptr && budget_.killed->load(std::memory_order_relaxed)) {
    failure_ = {StatusCode::kAborted,
                {},
                "Script killed by user with SCRIPT KILL, and rolled back",
                kScriptKill};
  } else if (budget_.time_ms != 0 && coarse_clock_ms() - start_ms_ > budget_.time_ms) {
    failure_ = Status::aborted("the script ran longer than " + std::to_string(budget_.time_ms) +
                               " ms and was rolled back");
  } else if (stack_position() + kMaxStackBytes < stack_base_) {
    failure_ = Status::aborted("the script caused a C stack overflow and was rolled back");
  } else if (budget_.allowance != nullptr) {
    failure_ = budget_.allowance->spend();
  }
  return !failure_.ok();
}

void Vm::check() {
  if (is_interruptible_ && must_stop()) stop();
}

void Vm::check_and_collect(lua_State* lua) {
  work_ = 0;
  check();
  if (is_collection_due_) collect(lua);
}

void Vm::collect(lua_State* lua) {
  lua_gc(lua, LUA_GCCOLLECT, 0);
  plan_collection();
  lua_sethook(lua, hook, kHookEvents, kInstructionsBetweenChecks);
}

void Vm::plan_collection() {
  const std::size_t taken = std::min(used_bytes_ + held_bytes_, budget_.memory_bytes);
  collect_at_bytes_ = used_bytes_ + (budget_.memory_bytes - taken) / 3;
  is_collection_due_ = false;
}

}  // namespace ashlar::redis::script_commands
