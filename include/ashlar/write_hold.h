// For a binding whose users can turn warnings into errors: lets it show them before a write.
#pragma once

#include "ashlar/status.h"

#pragma GCC visibility push(default)
namespace ashlar {

// While an active one lives, an update, a deletion by filter or a new index that has added a
// warning to the thread's WarningScope fails with kAborted, and changes nothing. The caller shows
// the warnings, and repeats the call under an inactive one. They nest, and the innermost counts.
class WriteHold {
 public:
  explicit WriteHold(bool is_active);
  ~WriteHold();
  WriteHold(const WriteHold&) = delete;
  WriteHold& operator=(const WriteHold&) = delete;

  // The library calls this between its checks and the write.
  static Status check();
  bool has_held() const { return has_held_; }

 private:
  WriteHold* const outer_;
  const bool is_active_;
  bool has_held_ = false;
};

}  // namespace ashlar
#pragma GCC visibility pop
