// Processes that a test starts and kills.
#pragma once

#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <chrono>
#include <csignal>
#include <functional>
#include <thread>

#include "base/check.h"

namespace ashlar {

// Polls for up to a minute.
inline bool eventually(const std::function<bool()>& holds) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::minutes(1);
  while (!holds()) {
    if (std::chrono::steady_clock::now() > deadline) return false;
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  return true;
}

// Runs `body` in a forked process, which is killed with this object or with the test.
class ChildProcess {
 public:
  explicit ChildProcess(const std::function<bool()>& body) : id_(::fork()) {
    ASHLAR_CHECK(id_ >= 0);
    if (id_ != 0) return;
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    ::_exit(body() ? 0 : 1);
  }
  ChildProcess(const ChildProcess&) = delete;
  ChildProcess& operator=(const ChildProcess&) = delete;
  ~ChildProcess() { kill(); }

  pid_t id() const { return id_; }
  void kill() {
    if (!has_ended_) ::kill(id_, SIGKILL);
    succeeds();
  }
  void suspend() {
    ::kill(id_, SIGSTOP);
    ::waitpid(id_, &status_, WUNTRACED);
  }
  void resume() const { ::kill(id_, SIGCONT); }
  // Waits for the end, and returns the result of `body`.
  bool succeeds() {
    if (!has_ended_) ::waitpid(id_, &status_, 0);
    has_ended_ = true;
    return status_ == 0;
  }

 private:
  const pid_t id_;
  int status_ = 0;
  bool has_ended_ = false;
};

}  // namespace ashlar
