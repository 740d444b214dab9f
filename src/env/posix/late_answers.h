// Whether it is worth staying awake for the device, going by how it has answered lately
// (docs/decisions/0042-what-passes-the-system-cache.md).
#pragma once

#include <utility>

namespace ashlar {

// Late answers come in stretches. On a busy host, whoever does a virtual machine's reads may be
// waiting for the very processor on which the reader stays awake, and gets it when that gives up.
//
// Threads: one.
class LateAnswers {
 public:
  // So many reads sleep behind a late answer, and behind two in a row: the device may be slow.
  static constexpr int kReadsBehindOne = 16;
  static constexpr int kReadsBehindTwo = 64;

  // For each read that begins.
  bool may_stay_awake() {
    if (reads_to_sleep_ == 0) return true;
    --reads_to_sleep_;
    return false;
  }

  // For each that did.
  void note_answer(bool is_late) {
    const bool was_late = std::exchange(last_was_late_, is_late);
    if (is_late) reads_to_sleep_ = was_late ? kReadsBehindTwo : kReadsBehindOne;
  }

 private:
  int reads_to_sleep_ = 0;
  bool last_was_late_ = false;
};

}  // namespace ashlar
