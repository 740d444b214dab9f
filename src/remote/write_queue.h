// Decides which calls of a remote transaction need no answer.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "remote/endpoint.h"

namespace ashlar::remote {

// A counterpart may hold back a call that is marked so, and send it ahead of its next request. Its
// transaction marks the writes that cannot fail for their arguments or for the data, as far as this
// class knows the documents. Every other call is sent, so that its error comes from the other side.
//
// [QUEUE-1] If a queued call fails or is lost, the transaction commits nothing. Its later calls
//           fail with kConflict, and the counterpart calls note_queue_failure().
//
// Ownership: shared with its cursors.
// Threads:   one at a time, together with its cursors.
class WriteQueue {
 public:
  static constexpr std::size_t kBytesPerEntry = 96;

  // If it is not enabled, it admits and learns nothing.
  explicit WriteQueue(bool is_enabled) : is_enabled_(is_enabled) {}

  bool is_enabled() const { return is_enabled_; }
  // For each call: whether it may be held back.
  bool admit(std::size_t bytes, bool needs_no_answer);
  // Null unless the key is known to have this value.
  const std::string* find(std::string_view key) const;
  // The document after the update, if it is known and the update fits it.
  std::optional<std::string> patched(std::string_view key, const Update& update) const;
  void learn(std::string_view key, std::optional<std::string_view> value, bool is_written);
  void forget_prefix(std::string_view prefix);
  // Has the queue learn the documents that the rows show.
  static std::unique_ptr<Cursor> watch(std::shared_ptr<WriteQueue> queue,
                                       std::unique_ptr<Cursor> rows);

 private:
  class WatchedCursor;
  struct Known {
    std::optional<std::string> value;  // of a key that exists
    bool is_written = false;           // open cursors may show an older value
  };

  const bool is_enabled_;
  std::map<std::string, Known, std::less<>> known_;
  std::size_t known_bytes_ = 0;
  uint64_t unknown_writes_ = 0;  // after one, older cursors teach nothing
  std::size_t queued_bytes_ = 0;
};

// For a while after that, the retries of this process queue nothing, so that they get the error
// from the call that causes it.
void note_queue_failure();
Attempt without_failing_queue(Attempt attempt);

}  // namespace ashlar::remote
