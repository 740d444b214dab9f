#include "net/tls.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <ctime>
#include <system_error>
#include <utility>
#include <vector>

#include "base/try.h"
#include "base/utc_time.h"
#include "net/openssl.h"

namespace ashlar::net {
namespace {

constexpr off_t kLargestPemBytes = off_t{4} << 20;
// 112 bits: RSA keys have at least 2048 bits, and signatures do not use SHA-1.
constexpr int kSecurityLevel = 2;
// AES-128 is the fastest where the CPU has AES instructions.
constexpr char kTls13Ciphers[] =
    "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256";
constexpr char kTls12Ciphers[] = "ECDHE+AES128+AESGCM:ECDHE+AESGCM:ECDHE+CHACHA20";

using Certificate = std::unique_ptr<X509, decltype(X509_free)>;
using PrivateKey = std::unique_ptr<EVP_PKEY, decltype(EVP_PKEY_free)>;
using Bio = std::unique_ptr<BIO, decltype(BIO_free)>;

std::string last_openssl_reason() {
  const char* const reason = ERR_reason_error_string(ERR_peek_last_error());
  return reason == nullptr ? "unknown error" : reason;
}

// Stands in for OpenSSL's prompt on the terminal.
int refuse_passphrase(char* /*buffer*/, int /*size*/, int /*writes*/, void* was_asked) {
  *static_cast<bool*>(was_asked) = true;
  return -1;
}

struct PemFile {
  Status error(const std::string& what) const {
    return Status::invalid_argument("the TLS " + kind + " file " + path + " " + what);
  }
  Status unreadable() const {
    return error("cannot be read: " + std::generic_category().message(errno));
  }
  Result<Bio> open() const;
  Result<std::vector<Certificate>> read_certificates() const;
  Result<PrivateKey> read_key() const;

  std::string kind;
  std::string path;
};

Result<Bio> PemFile::open() const {
  // Without O_NONBLOCK, opening a FIFO would wait for a writer.
  const int descriptor = ::open(path.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC);
  if (descriptor < 0) return unreadable();
  std::FILE* const stream = ::fdopen(descriptor, "r");
  if (stream == nullptr) {
    ::close(descriptor);
    return unreadable();
  }
  Bio file(BIO_new_fp(stream, BIO_CLOSE), BIO_free);
  struct stat facts{};
  if (file == nullptr || ::fstat(descriptor, &facts) != 0) return unreadable();
  if (!S_ISREG(facts.st_mode)) return error("is not a regular file");
  if (facts.st_size > kLargestPemBytes) return error("is larger than 4 MiB");
  return file;
}

Result<std::vector<Certificate>> PemFile::read_certificates() const {
  ASHLAR_TRY_ASSIGN(const Bio file, open());
  std::vector<Certificate> certificates;
  bool was_asked = false;
  ERR_clear_error();
  while (X509* const next =
             PEM_read_bio_X509_AUX(file.get(), nullptr, refuse_passphrase, &was_asked)) {
    certificates.emplace_back(next, X509_free);
  }
  if (ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE) {
    return error("has a damaged certificate: " + last_openssl_reason());
  }
  if (certificates.empty()) return error("has no certificate in PEM format");
  return certificates;
}

Result<PrivateKey> PemFile::read_key() const {
  ASHLAR_TRY_ASSIGN(const Bio file, open());
  bool was_asked = false;
  PrivateKey key(PEM_read_bio_PrivateKey(file.get(), nullptr, refuse_passphrase, &was_asked),
                 EVP_PKEY_free);
  if (key != nullptr) return key;
  return error(was_asked ? "is encrypted; remove its passphrase with `openssl pkey`"
                         : "has no private key in PEM format");
}

// The epoch for a malformed time.
std::time_t seconds_of(const ASN1_TIME* time) {
  std::tm parts{};
  return ASN1_TIME_to_tm(time, &parts) == 1 ? ::timegm(&parts) : 0;
}

// Empty if the certificate is valid now.
std::string validity_problem(const Certificate& certificate) {
  const std::time_t now = std::time(nullptr);
  const std::time_t begin = seconds_of(X509_get0_notBefore(certificate.get()));
  const std::time_t end = seconds_of(X509_get0_notAfter(certificate.get()));
  if (now > end) return "expired on " + utc_text(end * 1'000'000);
  return now < begin ? "is not valid before " + utc_text(begin * 1'000'000) : "";
}

// Returns when the first certificate of the chain expires.
Result<std::chrono::sys_seconds> use_certificate(SSL_CTX* context, const TlsSettings& settings) {
  const PemFile file{"certificate", settings.certificate_file};
  const PemFile key_file{"key", settings.key_file};
  ASHLAR_TRY_ASSIGN(const auto chain, file.read_certificates());
  ASHLAR_TRY_ASSIGN(const PrivateKey key, key_file.read_key());
  if (X509_check_private_key(chain.front().get(), key.get()) != 1) {
    return key_file.error("does not match the first certificate in " + file.path);
  }
  auto expiry = std::chrono::sys_seconds::max();
  for (const Certificate& each : chain) {
    const bool is_own = each == chain.front();
    const std::string has = is_own ? "has a certificate that " : "has a chain certificate that ";
    if (const std::string problem = validity_problem(each); !problem.empty()) {
      return file.error(has + problem);
    }
    const bool is_used = is_own ? SSL_CTX_use_certificate(context, each.get()) == 1 &&
                                      SSL_CTX_use_PrivateKey(context, key.get()) == 1
                                : SSL_CTX_add1_chain_cert(context, each.get()) == 1;
    if (!is_used) return file.error(has + "cannot be used: " + last_openssl_reason());
    const std::chrono::seconds end(seconds_of(X509_get0_notAfter(each.get())));
    expiry = std::min(expiry, std::chrono::sys_seconds(end));
  }
  if (settings.accepts &&
      X509_check_purpose(chain.front().get(), X509_PURPOSE_SSL_SERVER, 0) != 1) {
    return file.error("has a certificate whose key usage does not allow a TLS server");
  }
  return expiry;
}

Status trust_authorities(SSL_CTX* context, const std::string& path) {
  if (path.empty()) {
    SSL_CTX_set_default_verify_paths(context);  // if there are none, no peer verifies
    return {};
  }
  const PemFile file{"CA", path};
  ASHLAR_TRY_ASSIGN(const auto authorities, file.read_certificates());
  // A bundle may keep old authorities beside current ones.
  const auto is_valid = [](const Certificate& each) { return validity_problem(each).empty(); };
  if (std::ranges::none_of(authorities, is_valid)) {
    return file.error("has no current certificate: the first " + validity_problem(authorities[0]));
  }
  X509_STORE* const store = SSL_CTX_get_cert_store(context);
  for (const Certificate& each : authorities) {
    // Parses the extensions now. Otherwise the first handshake does, and OpenSSL hands them to
    // other threads in a way that ThreadSanitizer cannot see.
    (void)X509_check_purpose(each.get(), -1, 0);
    if (X509_STORE_add_cert(store, each.get()) != 1) {
      return file.error("cannot be used: " + last_openssl_reason());
    }
  }
  // An intermediate certificate in the file is trusted without its root.
  X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN);
  return {};
}

bool set_policy(SSL_CTX* context) {
  // A resumed session is not verified again, so it would outlive the removal of its CA.
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(context, 0);
  SSL_CTX_set_options(context, SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION |
                                   SSL_OP_CIPHER_SERVER_PREFERENCE | SSL_OP_PRIORITIZE_CHACHA);
  // An idle connection has no record buffers, and one system call reads many small records.
  SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS);
  SSL_CTX_set_read_ahead(context, 1);
  SSL_CTX_set_security_level(context,
                             std::max(kSecurityLevel, SSL_CTX_get_security_level(context)));
  const bool is_strict = SSL_CTX_get_min_proto_version(context) >= TLS1_2_VERSION;
  return (is_strict || SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION) == 1) &&
         SSL_CTX_set_ciphersuites(context, kTls13Ciphers) == 1 &&
         SSL_CTX_set_cipher_list(context, kTls12Ciphers) == 1;
}

Result<TlsCredentials> read_credentials(const TlsSettings& settings) {
  if (settings.certificate_file.empty() != settings.key_file.empty()) {
    return Status::invalid_argument("TLS needs both a certificate file and a key file");
  }
  // With the system's authorities, anyone could obtain a certificate that passes.
  if (settings.client_certificates != ClientCertificates::kNo && settings.ca_file.empty()) {
    return Status::invalid_argument("verifying TLS client certificates needs a CA file");
  }
  TlsCredentials credentials{
      {SSL_CTX_new(TLS_method()), SSL_CTX_free}, settings.client_certificates, {}};
  SSL_CTX* const context = credentials.context.get();
  if (context == nullptr || !set_policy(context)) {
    return Status::invalid_argument("OpenSSL cannot be set up: " + last_openssl_reason());
  }
  if (settings.is_enabled()) {
    ASHLAR_TRY_ASSIGN(credentials.expiry, use_certificate(context, settings));
  }
  ASHLAR_TRY(trust_authorities(context, settings.ca_file));
  return credentials;
}

}  // namespace

Result<std::unique_ptr<TlsContext>> TlsContext::load(const TlsSettings& settings) {
  ASHLAR_TRY(load_openssl());
  std::unique_ptr<TlsContext> context(new TlsContext());
  ASHLAR_TRY(context->reload(settings));
  return context;
}

Status TlsContext::reload(const TlsSettings& settings) {
  Result<TlsCredentials> read = read_credentials(settings);
  ERR_clear_error();
  ASHLAR_TRY(read.status());
  const Locked lock(mutex_);
  std::swap(credentials_, *read);
  return {};
}

TlsCredentials TlsContext::credentials() const {
  const Locked lock(mutex_);
  return credentials_;
}

void TlsContext::note_failure(const std::string& address, std::string_view reason) const {
  ++failed_handshakes_;
  if (reporter_) reporter_(address, std::string(reason));
}

}  // namespace ashlar::net
