#include "tools/input/interrupt.h"

#include <atomic>
#include <csignal>

namespace ashlar::tools {

namespace {

static_assert(std::atomic<bool>::is_always_lock_free, "a signal handler may wait for no lock");
std::atomic<bool> interrupt_seen = false;
std::atomic<bool> termination_seen = false;
std::atomic<bool> caught = false;

void remember_signal(int signal) {
  (signal == SIGTERM ? termination_seen : interrupt_seen) = true;
}

std::atomic<bool> finish_seen = false;
struct sigaction action_before_finish = {};

void remember_finish(int signal) {
  finish_seen = true;
  sigaction(signal, &action_before_finish, nullptr);
}

void handle(int signal, void (*handler)(int), int flags) {
  struct sigaction action = {};
  action.sa_handler = handler;
  // No SA_RESTART, so that a read from the terminal returns.
  action.sa_flags = flags;
  sigemptyset(&action.sa_mask);
  sigaction(signal, &action, nullptr);
}

constexpr int kOnce = static_cast<int>(SA_RESETHAND);

}  // namespace

bool interrupted() {
  if (!caught) {
    caught = true;
    handle(SIGINT, remember_signal, kOnce);
    handle(SIGTERM, remember_signal, kOnce);
  }
  return interrupt_seen || termination_seen;
}

void release_interrupts() {
  handle(SIGINT, SIG_DFL, 0);
  handle(SIGTERM, SIG_DFL, 0);
  caught = false;
}

void catch_interrupts() {
  caught = true;
  handle(SIGINT, remember_signal, 0);
  handle(SIGTERM, remember_signal, kOnce);
}

void forget_interrupt() {
  interrupt_seen = false;
}

FinishRequest::FinishRequest() {
  (void)interrupted();
  sigaction(SIGINT, nullptr, &action_before_finish);
  handle(SIGINT, remember_finish, SA_RESTART);
}

FinishRequest::~FinishRequest() {
  if (!finish_seen.exchange(false)) sigaction(SIGINT, &action_before_finish, nullptr);
}

bool FinishRequest::has_come() {
  return finish_seen;
}

bool terminated() {
  return termination_seen;
}

}  // namespace ashlar::tools
