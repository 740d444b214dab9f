// A place where a database's calls run: an engine, a folder's holder, or a server.
#pragma once

#include "api/direct_gate.h"
#include "base/status_subcode.h"
#include "txn/delegate.h"

namespace ashlar::remote {

using rpc::Answer;
using rpc::answer_of;
using rpc::Call;
using rpc::Method;

// Whether the other side is gone and the call had no effect, so that it may run elsewhere.
inline bool is_unreachable(const Status& status) {
  return status.subcode() == StatusSubcode::kUnreachable;
}
inline Status unreachable(std::string_view message) {
  return {StatusCode::kIoError, StatusSubcode::kUnreachable, std::string(message)};
}
inline Status uncertain(std::string_view cause) {
  return {StatusCode::kUncertain,
          "the write may or may not have taken effect: " + std::string(cause)};
}

// Threads: any.
class Endpoint : public rpc::Delegate {
 public:
  virtual Result<Transaction> begin(const TransactionOptions& options,
                                    const rpc::Attempt& attempt) = 0;
  virtual Result<Snapshot> snapshot() = 0;
  // Establishes the first connection. Without this call, the first use does so.
  virtual Status reach() { return {}; }
  virtual Status close() { return {}; }
  // The database, if its engine runs in this process.
  virtual rpc::DirectGate::Use local() { return {}; }
};

}  // namespace ashlar::remote
