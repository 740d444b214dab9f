#include "remote/settings.h"

#include "base/try.h"

namespace ashlar::remote {

Result<std::shared_ptr<const net::TlsContext>> load_tls(const client::Url& url,
                                                        net::TlsSettings files) {
  if (!url.options.ca_file.empty()) files.ca_file = url.options.ca_file;
  if (!url.options.certificate_file.empty()) files.certificate_file = url.options.certificate_file;
  if (!url.options.key_file.empty()) files.key_file = url.options.key_file;
  const bool has_files = files.is_enabled() || !files.key_file.empty() || !files.ca_file.empty();
  // A cluster's node may have a plain socket, and redirect to ports with TLS.
  if (has_files && !url.uses_tls && url.socket_path.empty()) {
    return Status::invalid_argument("the TLS options need a URL with rediss://");
  }
  std::shared_ptr<const net::TlsContext> context;
  if (!has_files && !url.uses_tls) return context;
  if constexpr (net::kHasTls) {
    ASHLAR_TRY_ASSIGN(context, net::TlsContext::load(files));
    return context;
  }
  return Status::unsupported("this build has no TLS; install libssl-dev and build Ashlar again");
}

}  // namespace ashlar::remote
