// Lets a shell that waits for input give its folder to another process.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "connect/folder_watch.h"
#include "connect/rendezvous.h"

namespace ashlar::tools {

// A shell may be stopped at any time, and an application must not depend on it then.
//
// Threads: the shell's.
class IdleHandover {
 public:
  struct EndUse {
    void operator()(IdleHandover* owner) const;
  };
  // The database stays open during its life. It may be nested.
  using Use = std::unique_ptr<IdleHandover, EndUse>;

  // Both run between uses. `close` runs on another thread, if `can_close` was true after the last.
  IdleHandover(std::function<bool()> can_close, std::function<void()> close)
      : can_close_(std::move(can_close)), close_(std::move(close)) {}

  Use use();
  // During a use: the shell has locked the folder.
  void watch(const std::string& folder);
  // The shell is about to close the database itself.
  void stop();

 private:
  bool try_to_hand_over();

  const std::function<bool()> can_close_;
  const std::function<void()> close_;
  std::recursive_mutex mutex_;  // held during a use
  std::shared_ptr<sharing::Rendezvous> place_;
  std::chrono::steady_clock::time_point idle_since_;
  bool is_yielding_ = false;
  std::optional<sharing::FolderWatch> watch_;
};

}  // namespace ashlar::tools
