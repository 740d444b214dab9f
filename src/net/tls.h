// The certificates and the policy that TLS connections are made with.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "ashlar/result.h"
#include "base/mutex.h"

struct ssl_ctx_st;

namespace ashlar::net {

// False in a library that was built without OpenSSL's headers. TlsContext and TlsSession are then
// not defined.
#ifdef ASHLAR_WITHOUT_TLS
inline constexpr bool kHasTls = false;
#else
inline constexpr bool kHasTls = true;
#endif

enum class ClientCertificates : unsigned char { kNo, kOptional, kRequired };

// The files are in PEM format.
struct TlsSettings {
  bool is_enabled() const { return !certificate_file.empty(); }

  std::string certificate_file{};  // the certificate, then any intermediate ones
  std::string key_file{};
  std::string ca_file{};  // empty: the system's
  ClientCertificates client_certificates = ClientCertificates::kNo;
  bool accepts = false;  // so the certificate must be one for a server
};

// What was read from the files at one time. A connection keeps the one that it began with.
struct TlsCredentials {
  std::shared_ptr<ssl_ctx_st> context;
  ClientCertificates client_certificates = ClientCertificates::kNo;
  std::optional<std::chrono::sys_seconds> expiry;
};

// Ownership: must outlive the sockets that accept with it.
// Threads:   any.
class TlsContext {
 public:
  using Reporter = std::function<void(const std::string& address, const std::string& reason)>;

  // Without a certificate, the context can only dial. kInvalidArgument names the file at fault and
  // says what is wrong with it.
  static Result<std::unique_ptr<TlsContext>> load(const TlsSettings& settings);
  // Applies to new connections. After an error nothing has changed.
  Status reload(const TlsSettings& settings);

  // When the certificate or one of its chain expires; nullopt without a certificate.
  std::optional<std::chrono::sys_seconds> expiry() const { return credentials().expiry; }
  // Of accepted connections, since the start.
  uint64_t failed_handshakes() const { return failed_handshakes_; }
  // `reporter` is called for each failed handshake of an accepted connection, on that connection's
  // thread. Set it before the first connection.
  void report_failures_to(Reporter reporter) { reporter_ = std::move(reporter); }

  // For this layer.
  TlsCredentials credentials() const;
  void note_failure(const std::string& address, std::string_view reason) const;

 private:
  TlsContext() = default;

  mutable Mutex mutex_;
  TlsCredentials credentials_ ASHLAR_GUARDED_BY(mutex_);
  Reporter reporter_;
  mutable std::atomic<uint64_t> failed_handshakes_{0};
};

}  // namespace ashlar::net
