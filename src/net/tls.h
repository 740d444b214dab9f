// The certificates with which connections are accepted and made.
#pragma once

#include <memory>
#include <string>

#include "ashlar/result.h"

namespace ashlar::net {

enum class ClientCertificates : unsigned char { kNo, kOptional, kRequired };

// The files are PEM.
struct TlsSettings {
  bool is_enabled() const { return !certificate_file.empty(); }

  std::string certificate_file{};  // with its chain
  std::string key_file{};
  std::string ca_file{};  // empty: the system's authorities
  ClientCertificates client_certificates = ClientCertificates::kNo;
};

// Threads: any.
class TlsContext {
 public:
  // Without a certificate it can only make connections. Fails with kInvalidArgument.
  static Result<std::unique_ptr<TlsContext>> load(const TlsSettings& settings);
  // For later connections. After a failure nothing has changed.
  Status reload(const TlsSettings& settings);
};

}  // namespace ashlar::net
