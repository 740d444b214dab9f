#include "server/io/refusals.h"

#include <chrono>
#include <cstdint>
#include <utility>

#include "base/mutex.h"
#include "net/socket.h"
#include "server/state/client_registry.h"

namespace ashlar::redis {
namespace {

constexpr uint64_t kLogWindowNs = 10'000'000'000;
constexpr int kLinesPerWindow = 10;
// Their descriptors are beyond the limit for clients.
constexpr long kMostTlsRefusals = 16;
// For the handshake, and for the client to read the error.
constexpr std::chrono::seconds kTlsRefusalTime{2};

struct LogWindow {
  Mutex mutex;
  uint64_t end_ns ASHLAR_GUARDED_BY(mutex) = 0;
  int lines ASHLAR_GUARDED_BY(mutex) = 0;
  uint64_t suppressed ASHLAR_GUARDED_BY(mutex) = 0;
};

struct TlsRefusal final : net::SocketEvents {
  TlsRefusal(net::EventLoop& loop, int descriptor, const net::TlsContext* tls, std::string text)
      : socket(loop, descriptor, tls), error(std::move(text)) {}

  void on_readable() override {}
  void on_writable() override {
    socket.write(error);
    socket.end_output();
  }
  void on_failure() override {}

  net::Socket socket;
  const std::string error;
};

}  // namespace

net::TlsContext::Reporter handshake_failure_log(Log log) {
  return [log = std::move(log), window = std::make_shared<LogWindow>()](const std::string& address,
                                                                        const std::string& reason) {
    const Locked lock(window->mutex);
    if (const uint64_t now_ns = steady_ns(); now_ns >= window->end_ns) {
      window->end_ns = now_ns + kLogWindowNs;
      window->lines = 0;
    }
    if (window->lines == kLinesPerWindow) {
      ++window->suppressed;
      return;
    }
    ++window->lines;
    log(LogLevel::kWarning, "TLS handshake failed",
        {{"address", address},
         {"reason", reason},
         {"suppressed", std::to_string(std::exchange(window->suppressed, 0))}});
  };
}

void Refuser::refuse(const net::Accepted& accepted, std::string_view error) {
  if (tls_ == nullptr || accepted.is_unix || token_.use_count() > kMostTlsRefusals) {
    return net::refuse(accepted, error);
  }
  loop_.post([this, token = token_, descriptor = accepted.descriptor, text = std::string(error)] {
    const auto refusal = std::make_shared<TlsRefusal>(loop_, descriptor, tls_, text);
    refusal->socket.wait_until_writable(refusal);
    loop_.post_after(kTlsRefusalTime, [refusal, token] { refusal->socket.close(); });
  });
}

}  // namespace ashlar::redis
