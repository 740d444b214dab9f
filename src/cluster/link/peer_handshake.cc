#include "cluster/link/peer_handshake.h"

#include <openssl/crypto.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>

#include <array>
#include <utility>

#include "base/printable.h"
#include "base/try.h"
#include "net/tls_session.h"
#include "replication/protocol.h"

namespace ashlar::cluster {
namespace {

using replication::Type;

constexpr std::size_t kNonceBytes = 16;
// Before the secret is proved.
constexpr std::size_t kLargestHelloBytes = 4096;
constexpr std::string_view kClusterProtocol = "cluster=1,";
// Releases before 0.7.0 send no name. Their greetings end with an index into this list, or sooner.
constexpr std::array<std::string_view, 4> kUnnamedReleases = {"", "0.4.0", "0.5.0", "0.6.0"};

Result<std::string> new_nonce() {
  unsigned char bytes[kNonceBytes];
  if (RAND_bytes(bytes, sizeof(bytes)) != 1) return Status::io_error("no random numbers");
  return std::string(reinterpret_cast<const char*>(bytes), sizeof(bytes));
}

// Empty on failure, and then no proof matches it.
std::string proof_of(std::string_view secret, const std::string& text) {
  unsigned char digest[EVP_MAX_MD_SIZE];
  unsigned size = 0;
  const auto* const made =
      HMAC(EVP_sha256(), secret.data(), static_cast<int>(secret.size()),
           reinterpret_cast<const unsigned char*>(text.data()), text.size(), digest, &size);
  return {reinterpret_cast<const char*>(digest), made == nullptr ? 0 : size};
}

Status check_proof(std::string_view proof, const std::string& expected) {
  if (!expected.empty() && proof.size() == expected.size() &&
      CRYPTO_memcmp(proof.data(), expected.data(), proof.size()) == 0) {
    return {};
  }
  return Status::invalid_argument("the nodes have different cluster secrets");
}

}  // namespace

std::string Hello::encode() const {
  std::string bytes;
  append_prefixed(&bytes, compatibility);
  append_prefixed(&bytes, nonce);
  for (const uint64_t number :
       {static_cast<uint64_t>(purpose), cluster, uint64_t{from}, uint64_t{to}}) {
    append_varint(&bytes, number);
  }
  append_address(&bytes, address);
  append_prefixed(&bytes, argument);
  append_varint(&bytes, newest_format);
  append_varint(&bytes, meta_index);
  profile.append_to(&bytes);
  append_varint(&bytes, kUnnamedReleases.size() - 1);
  append_prefixed(&bytes, release);
  return bytes;
}

Result<Hello> Hello::decode(std::string_view bytes) {
  ByteReader in(bytes);
  Hello hello;
  hello.compatibility = in.prefixed();
  hello.nonce = in.prefixed();
  const uint64_t purpose = in.varint();
  hello.cluster = in.varint();
  const uint64_t from = in.varint();
  const uint64_t to = in.varint();
  hello.address = read_address(&in);
  hello.argument = in.prefixed();
  if (!in.ok() || purpose > static_cast<uint64_t>(Purpose::kCalls) ||
      (from | to) > raft::kLargestNodeId) {
    return replication::malformed("greeting");
  }
  hello.purpose = static_cast<Purpose>(purpose);
  hello.from = static_cast<NodeId>(from);
  hello.to = static_cast<NodeId>(to);
  hello.newest_format = in.varint();
  hello.meta_index = in.varint();
  hello.profile = NodeProfile::read(&in);
  const uint64_t unnamed = in.varint();
  if (in.ok() && in.left() > 0) {
    hello.release = in.prefixed();
  } else if (in.ok() && unnamed < kUnnamedReleases.size()) {
    hello.release = kUnnamedReleases[unnamed];
  }
  return hello;
}

void Hello::set_versions(const replication::Versions& versions) {
  compatibility = std::string(kClusterProtocol) + versions.to_text();
  newest_format = versions.newest_format;
}

Result<replication::Versions> Hello::versions() const {
  if (!compatibility.starts_with(kClusterProtocol)) {
    return Status::invalid_argument("the nodes are not compatible: their protocols differ: " +
                                    printable(compatibility));
  }
  return replication::Versions::parse(compatibility.substr(kClusterProtocol.size()), newest_format);
}

Peer::Peer(std::unique_ptr<net::Stream> connected)
    : stream(std::move(connected)),
      in([this](std::span<char> buffer) { return read(buffer); }, kLargestHelloBytes),
      out([this](std::string_view bytes) { return stream->write(bytes, timeout); }) {}

Result<std::size_t> Peer::read(std::span<char> buffer) {
  if (!is_polled_) return stream->read(buffer, timeout);
  ASHLAR_TRY_ASSIGN(const std::size_t bytes, stream->try_read(buffer));
  has_run_dry_ = bytes == 0;
  if (has_run_dry_) return Status::busy("no input");
  return bytes;
}

Status Peer::read_available(const std::function<Status(const replication::Packet&)>& take) {
  is_polled_ = true;
  has_run_dry_ = false;
  do {
    const Result<replication::Packet> packet = in.next();
    if (!packet.ok()) return has_run_dry_ ? Status() : packet.status();
    ASHLAR_TRY(take(*packet));
  } while (in.has_buffered() || (stream->session() != nullptr && stream->session()->has_pending()));
  return {};
}

Result<std::string> Peer::call(Hello hello, std::string_view secret) {
  ASHLAR_TRY_ASSIGN(hello.nonce, new_nonce());
  std::string transcript = hello.encode();
  ASHLAR_TRY(out.send(Type::kHello, {transcript}));
  ASHLAR_TRY_ASSIGN(const std::string_view nonce, in.expect(Type::kProof));
  transcript.append(nonce);
  ASHLAR_TRY(out.send(Type::kProof, {proof_of(secret, "caller" + transcript)}));
  const Result<std::string_view> proof = in.expect(Type::kProof);
  // The callee has proved nothing yet, so it cannot declare this node removed.
  if (proof.status().is(StatusCode::kAborted)) return replication::malformed("refusal");
  ASHLAR_TRY(proof.status());
  ASHLAR_TRY(check_proof(*proof, proof_of(secret, "callee" + transcript)));
  in.set_limit(replication::kLargestPayloadBytes);
  ASHLAR_TRY_ASSIGN(const std::string_view answer, in.expect(Type::kAnswer));
  return std::string(answer);
}

Result<Hello> Peer::greet(std::string_view secret) {
  ASHLAR_TRY_ASSIGN(const std::string_view greeting, in.expect(Type::kHello));
  ASHLAR_TRY_ASSIGN(Hello hello, Hello::decode(greeting));
  ASHLAR_TRY_ASSIGN(const std::string nonce, new_nonce());
  const std::string transcript = std::string(greeting) + nonce;
  ASHLAR_TRY(out.send(Type::kProof, {nonce}));
  ASHLAR_TRY_ASSIGN(const std::string_view proof, in.expect(Type::kProof));
  ASHLAR_TRY(check_proof(proof, proof_of(secret, "caller" + transcript)));
  ASHLAR_TRY(out.send(Type::kProof, {proof_of(secret, "callee" + transcript)}));
  in.set_limit(replication::kLargestPayloadBytes);
  return hello;
}

}  // namespace ashlar::cluster
