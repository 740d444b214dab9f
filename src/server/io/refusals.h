// Turning connections away, and logging that without flooding the log.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "net/listener.h"
#include "net/tls.h"
#include "server/state/log.h"

namespace ashlar::redis {

// Logs failed TLS handshakes: at most ten in ten seconds. The next line counts those left out.
//
// Threads: any may call the result.
net::TlsContext::Reporter handshake_failure_log(Log log);

// Sends an error to a client that will not be served. On a TLS port that takes a handshake first.
//
// Threads: any.
class Refuser {
 public:
  Refuser(net::EventLoop* loop, const net::TlsContext* tls) : loop_(*loop), tls_(tls) {}

  // If many handshakes are under way, the error goes out in plain text, which ends a TLS client's
  // handshake too.
  void refuse(const net::Accepted& accepted, std::string_view error);

 private:
  net::EventLoop& loop_;
  const net::TlsContext* const tls_;
  // Each refusal under way has a copy.
  const std::shared_ptr<int> token_ = std::make_shared<int>();
};

}  // namespace ashlar::redis
