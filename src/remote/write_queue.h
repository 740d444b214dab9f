// Decides which calls of a remote transaction need no answer.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "remote/endpoint.h"

namespace ashlar::remote {

// A counterpart may hold back a call that is_queued, and send it ahead of its next request. This
// class marks the writes that cannot fail for their arguments or for the data, as far as it knows
// the documents. Every other call is sent, so that its error comes from the other side.
//
// [QUEUE-1] If a queued call fails or is lost, the transaction commits nothing. Its later calls
//           fail with kConflict, and the counterpart calls note_queue_failure().
//
// Ownership: shared with its cursors.
// Threads:   one at a time, together with its cursors.
class WriteQueue : public std::enable_shared_from_this<WriteQueue> {
 public:
  Result<Answer> run(rpc::Delegate& counterpart, const Call& call);
  // Learns the documents that the result of `call` shows.
  std::unique_ptr<DocumentCursor> watch(std::unique_ptr<DocumentCursor> rows, const Call& call);

 private:
  class WatchedCursor;
  struct Known {
    std::optional<std::string> value;  // of a key that exists
    bool is_written = false;           // open cursors may show an older value
  };

  const std::string* find(std::string_view key) const;
  void learn(std::string_view key, std::optional<std::string_view> value, bool is_written);
  void forget_prefix(std::string_view prefix);
  std::optional<std::string> apply_locally(const Call& call) const;
  bool needs_no_answer(const Call& call) const;
  void note_outcome(const Call& call, const Result<Answer>& answer);

  std::map<std::string, Known, std::less<>> known_;
  std::size_t known_bytes_ = 0;
  uint64_t unknown_writes_ = 0;  // after one, older cursors teach nothing
  std::size_t queued_bytes_ = 0;
  std::vector<std::string> savepoints_;
};

// For a while after that, the retries of this process queue nothing, so that they get the error
// from the call that causes it.
void note_queue_failure();
rpc::Attempt without_failing_queue(rpc::Attempt attempt);

}  // namespace ashlar::remote
