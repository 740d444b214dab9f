#include "net/tls.h"

namespace ashlar::net {

Result<std::unique_ptr<TlsContext>> TlsContext::load(const TlsSettings&) {
  return Status::invalid_argument("this build has no TLS");
}

Status TlsContext::reload(const TlsSettings&) {
  return Status::invalid_argument("this build has no TLS");
}

}  // namespace ashlar::net
