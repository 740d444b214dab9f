#include "net/tls_session.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <new>
#include <system_error>
#include <utility>

#include "base/status_subcode.h"
#include "base/try.h"
#include "net/openssl.h"

namespace ashlar::net {
namespace {

// Encrypted for one system call: four records.
constexpr std::size_t kEncryptedBytesPerSend = std::size_t{64} << 10;
constexpr std::size_t kRecordOverheadBytes = 256;  // of those four
// A peer can provoke alerts without reading them.
constexpr std::size_t kMostUnsentRecordBytes = std::size_t{256} << 10;
// In one call, so that a peer that sends only TLS's own messages cannot hold the thread.
constexpr int kReceivesPerCall = 8;

bool is_name_mismatch(long verdict) {
  return verdict == X509_V_ERR_HOSTNAME_MISMATCH || verdict == X509_V_ERR_IP_ADDRESS_MISMATCH;
}

StatusSubcode tls_error_subcode(const SSL* ssl) {
  const long verdict = SSL_get_verify_result(ssl);
  return verdict == X509_V_OK || is_name_mismatch(verdict) ? StatusSubcode::kNone
                                                           : StatusSubcode::kUntrustedCertificate;
}

std::string describe_tls_error(const SSL* ssl, const std::string& host) {
  const long verdict = SSL_get_verify_result(ssl);
  if (is_name_mismatch(verdict)) {
    return "the server's certificate is not for " + host;
  }
  if (verdict != X509_V_OK) {
    return std::string(host.empty() ? "the client's" : "the server's") +
           " certificate does not verify: " + X509_verify_cert_error_string(verdict);
  }
  const unsigned long error = ERR_peek_error();
  const int reason = ERR_GET_REASON(error);
  if (!host.empty() &&
      (reason == SSL_R_WRONG_VERSION_NUMBER || reason == SSL_R_PACKET_LENGTH_TOO_LONG)) {
    return "the server's answer is not TLS: the port is plain, or has too many clients";
  }
  if (reason > SSL_AD_REASON_OFFSET && reason <= SSL_AD_REASON_OFFSET + UINT8_MAX) {
    if (reason == SSL_R_TLSV13_ALERT_CERTIFICATE_REQUIRED) {
      return "the server requires a TLS client certificate";
    }
    return std::string("the peer sent the TLS alert \"") +
           SSL_alert_desc_string_long(reason - SSL_AD_REASON_OFFSET) + "\"";
  }
  const char* const text = ERR_reason_error_string(error);
  return std::string("TLS error: ") + (text == nullptr ? "unknown" : text);
}

}  // namespace

bool begins_handshake(std::string_view bytes) {
  return bytes == "\x16" || bytes.starts_with("\x16\x03");  // the record's type and version
}

bool discard_input(int descriptor) {
  char buffer[16 << 10];
  const ssize_t bytes = ::recv(descriptor, buffer, sizeof(buffer), MSG_DONTWAIT);
  return bytes > 0 || (bytes < 0 && (errno == EAGAIN || errno == EINTR));
}

// OpenSSL's writes always succeed, into `unsent`, so reading never has to wait for the socket to
// take output. It sees the end of the input and errors only as "try again".
struct TlsSession::Wire {
  static BIO* new_bio(Wire* wire);
  static int receive(BIO* bio, char* buffer, int size);
  static int collect(BIO* bio, const char* bytes, int size);
  void flush(bool has_more = false);

  int descriptor = -1;
  std::string unsent;
  int receives_left = 0;  // 0 also once the socket is known to be empty
  bool has_ended = false;
  int error = 0;
};

BIO* TlsSession::Wire::new_bio(Wire* wire) {
  static const BIO_METHOD* const method = [] {
    BIO_METHOD* const made = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "ashlar");
    if (made == nullptr) return made;
    BIO_meth_set_read(made, receive);
    BIO_meth_set_write(made, collect);
    BIO_meth_set_ctrl(made, [](BIO*, int command, long, void*) -> long {
      return command == BIO_CTRL_FLUSH ? 1 : 0;
    });
    return made;
  }();
  BIO* const bio = method == nullptr ? nullptr : BIO_new(method);
  if (bio == nullptr) return nullptr;
  BIO_set_data(bio, wire);
  BIO_set_init(bio, 1);
  return bio;
}

int TlsSession::Wire::receive(BIO* bio, char* buffer, int size) {
  Wire& wire = *static_cast<Wire*>(BIO_get_data(bio));
  if (wire.receives_left > 0) {
    const ssize_t bytes =
        ::recv(wire.descriptor, buffer, static_cast<std::size_t>(size), MSG_DONTWAIT);
    wire.receives_left = bytes == size ? wire.receives_left - 1 : 0;
    if (bytes > 0) return static_cast<int>(bytes);
    wire.has_ended = bytes == 0;
    if (bytes < 0 && errno != EAGAIN && errno != EINTR) wire.error = errno;
  }
  BIO_set_retry_read(bio);
  return -1;
}

int TlsSession::Wire::collect(BIO* bio, const char* bytes, int size) {
  Wire& wire = *static_cast<Wire*>(BIO_get_data(bio));
  if (wire.unsent.size() > kMostUnsentRecordBytes) wire.error = ENOBUFS;
  try {
    if (wire.error == 0) wire.unsent.append(bytes, static_cast<std::size_t>(size));
  } catch (const std::bad_alloc&) {
    wire.error = ENOMEM;  // an exception must not pass through OpenSSL
  }
  return size;
}

void TlsSession::Wire::flush(bool has_more) {
  if (unsent.empty() || error != 0) return;
  const int flags = MSG_DONTWAIT | MSG_NOSIGNAL | (has_more ? MSG_MORE : 0);
  const ssize_t sent = ::send(descriptor, unsent.data(), unsent.size(), flags);
  if (sent < 0) {
    if (errno != EAGAIN && errno != EINTR) error = errno;
  } else if (static_cast<std::size_t>(sent) < unsent.size()) {
    unsent.erase(0, static_cast<std::size_t>(sent));
  } else {
    std::string().swap(unsent);
  }
}

TlsSession::TlsSession(const TlsCredentials& credentials)
    : wire_(std::make_unique<Wire>()), ssl_(SSL_new(credentials.context.get())) {
  BIO* const bio = ssl_ == nullptr ? nullptr : Wire::new_bio(wire_.get());
  if (bio == nullptr) {
    failure_ = Status::io_error("no memory for a TLS connection");
  } else {
    SSL_set_bio(ssl_, bio, bio);
  }
}

TlsSession::~TlsSession() {
  SSL_free(ssl_);
}

std::shared_ptr<TlsSession> TlsSession::accept(const TlsContext& context, std::string_view refusal,
                                               bool is_from_server) {
  const TlsCredentials credentials = context.credentials();
  auto session = std::make_shared<TlsSession>(credentials);
  if (!session->failure_.ok()) return session;
  session->refusal_ = refusal;
  session->awaits_first_byte_ = true;
  SSL* const ssl = session->ssl_;
  SSL_set_accept_state(ssl);
  if (is_from_server) SSL_set_purpose(ssl, X509_PURPOSE_SSL_SERVER);
  if (is_from_server || credentials.client_certificates == ClientCertificates::kRequired) {
    SSL_set_verify(ssl, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
  } else if (credentials.client_certificates == ClientCertificates::kOptional) {
    SSL_set_verify(ssl, SSL_VERIFY_PEER, nullptr);
  }
  return session;
}

std::shared_ptr<TlsSession> TlsSession::dial(const TlsContext& context, const std::string& host) {
  auto session = std::make_shared<TlsSession>(context.credentials());
  if (!session->failure_.ok()) return session;
  session->host_ = host;
  SSL* const ssl = session->ssl_;
  SSL_set_connect_state(ssl);
  SSL_set_verify(ssl, SSL_VERIFY_PEER, nullptr);
  SSL_set_hostflags(ssl, X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS);
  std::string name = host.substr(0, host.find('%'));  // without an IPv6 zone
  if (name.ends_with('.')) name.pop_back();
  if (X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl), name.c_str()) == 1) return session;
  // OpenSSL would check nothing for an empty name, and take a leading dot as a wildcard.
  if (name.empty() || name.starts_with('.') || SSL_set1_host(ssl, name.c_str()) != 1 ||
      SSL_set_tlsext_host_name(ssl, name.c_str()) != 1) {
    session->failure_ = Status::io_error("a certificate cannot be checked for that host name");
  }
  return session;
}

void TlsSession::prepare(int descriptor) {
  wire_->descriptor = descriptor;
  wire_->receives_left = kReceivesPerCall;
  // SSL_get_error() takes any error in the thread's queue for this connection's.
  if (ERR_peek_error() != 0) ERR_clear_error();
}

// After a call of OpenSSL has returned `result`: OK unless the connection is broken.
Status TlsSession::explain_stop(int result) {
  const int kind = result > 0 ? SSL_ERROR_NONE : SSL_get_error(ssl_, result);
  if (kind == SSL_ERROR_ZERO_RETURN) {
    wire_->has_ended = true;
  } else if (kind != SSL_ERROR_NONE && kind != SSL_ERROR_WANT_READ) {
    failure_ = {StatusCode::kIoError, tls_error_subcode(ssl_), describe_tls_error(ssl_, host_)};
    ERR_clear_error();
    wire_->flush();  // the alert
  }
  if (failure_.ok() && wire_->error != 0) {
    failure_ = Status::io_error(std::generic_category().message(wire_->error));
  }
  return failure_;
}

Status TlsSession::check_first_byte() {
  char first = 0;
  const ssize_t bytes = ::recv(wire_->descriptor, &first, 1, MSG_PEEK | MSG_DONTWAIT);
  if (bytes < 0 && (errno == EAGAIN || errno == EINTR)) return {};
  if (bytes <= 0) return failure_ = Status::io_error("the connection was closed");
  awaits_first_byte_ = false;
  std::string refusal = std::exchange(refusal_, {});
  if (begins_handshake({&first, 1})) return {};
  wire_->unsent = std::move(refusal);
  wire_->flush();
  return failure_ = Status::io_error("the client does not speak TLS");
}

Result<TlsSession::Progress> TlsSession::shake_hands(int descriptor) {
  const Locked lock(mutex_);
  ASHLAR_TRY(failure_);
  prepare(descriptor);
  if (awaits_first_byte_) ASHLAR_TRY(check_first_byte());
  if (awaits_first_byte_) return Progress::kWantsInput;
  const int result = SSL_do_handshake(ssl_);
  wire_->flush();
  ASHLAR_TRY(explain_stop(result));
  if (!wire_->unsent.empty()) return Progress::kWantsOutput;
  has_pending_ = SSL_has_pending(ssl_) == 1;
  if (result == 1) {
    // Nothing answers the client's last message, and Nagle's algorithm would hold its first request
    // until the delayed acknowledgement.
    const int on = 1;
    ::setsockopt(descriptor, IPPROTO_TCP, TCP_QUICKACK, &on, sizeof(on));
    return Progress::kDone;
  }
  if (!wire_->has_ended) return Progress::kWantsInput;
  return failure_ = Status::io_error("the connection was closed during the TLS handshake");
}

void TlsSession::report(const TlsContext& context, std::string_view reason,
                        const std::string& address) {
  if (const Locked lock(mutex_); awaits_first_byte_ && !failure_.ok()) return;
  context.note_failure(address, reason);
}

Result<Socket::Received> TlsSession::read(int descriptor, std::span<char> buffer) {
  const Locked lock(mutex_);
  ASHLAR_TRY(failure_);
  prepare(descriptor);
  std::size_t filled = 0;
  int result = 1;
  do {
    std::size_t bytes = 0;
    result = SSL_read_ex(ssl_, buffer.data() + filled, buffer.size() - filled, &bytes);
    filled += bytes;
    has_pending_ = result == 1 && SSL_has_pending(ssl_) == 1;
  } while (result == 1 && filled < buffer.size() && (has_pending_ || wire_->receives_left > 0));
  wire_->flush();  // such as the refusal of a renegotiation
  const bool is_broken = !explain_stop(result).ok();
  if (filled == 0 && is_broken) return failure_;
  const bool has_ended = result != 1 && wire_->has_ended;
  // The bytes come first, and the next call tells of the end or the error.
  if (filled > 0 && (has_ended || is_broken)) has_pending_ = true;
  return Socket::Received{filled, filled == 0 && has_ended};
}

bool TlsSession::has_pending() const {
  const Locked lock(mutex_);
  return has_pending_;
}

bool TlsSession::has_input(int descriptor) {
  const Locked lock(mutex_);
  if (!failure_.ok()) return true;
  prepare(descriptor);
  char byte = 0;
  const int result = SSL_peek(ssl_, &byte, 1);
  has_pending_ = !explain_stop(result).ok() || result > 0 || wire_->has_ended;
  return has_pending_;
}

// Bytes count as written only once the kernel has their records, so that nothing is left to send
// after the caller's last byte.
Result<std::size_t> TlsSession::write(int descriptor, std::string_view bytes, bool has_more) {
  std::size_t written = 0;
  while (written < bytes.size()) {
    const Locked lock(mutex_);  // for each part, so that a reader gets its turn
    ASHLAR_TRY(failure_);
    prepare(descriptor);
    const std::string_view rest = bytes.substr(written);
    int result = 1;
    if (unreported_bytes_ == 0) {
      const std::string_view part = rest.substr(0, kEncryptedBytesPerSend);
      wire_->unsent.reserve(part.size() + kRecordOverheadBytes);
      result = SSL_write_ex(ssl_, part.data(), part.size(), &unreported_bytes_);
    }
    wire_->flush(has_more || unreported_bytes_ < rest.size());
    ASHLAR_TRY(explain_stop(result));
    if (result != 1) return failure_ = Status::io_error("the connection was closed");
    if (!wire_->unsent.empty()) break;
    const std::size_t reported = std::min(unreported_bytes_, rest.size());
    unreported_bytes_ -= reported;
    written += reported;
  }
  return written;
}

void TlsSession::end_output(int descriptor) {
  const Locked lock(mutex_);
  if (!failure_.ok() || SSL_is_init_finished(ssl_) != 1) return;
  if ((SSL_get_shutdown(ssl_) & SSL_SENT_SHUTDOWN) != 0) return;
  prepare(descriptor);
  SSL_shutdown(ssl_);
  wire_->flush();
}

}  // namespace ashlar::net
