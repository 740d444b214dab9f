// How two nodes prove the shared secret to each other, at the start of every connection.
//
//   caller  kHello   a Hello, with a random nonce
//   callee  kProof   another nonce
//   caller  kProof   HMAC-SHA256(secret, "caller", Hello, nonce)
//   callee  kProof   HMAC-SHA256(secret, "callee", Hello, nonce)
//   callee  kAnswer, or kError if it refuses
//
// The secret never crosses the network. With TLS, its handshake comes first; without, what follows
// is not encrypted.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "cluster/model/node_profile.h"
#include "replication/channel.h"
#include "replication/versions.h"

namespace ashlar::cluster {

enum class Purpose : unsigned char {
  kGreet,     // what cluster the callee belongs to; see control/formation.h
  kJoin,      // the caller wants a node id
  kRaft,      // the caller's Raft messages, reports and published messages follow
  kSnapshot,  // a checkpoint follows
  kRetired,   // refused; release 0.6.0 asks for it until it has heard from the callee
  kCalls,     // the frames of call_hub.h follow
};

struct Hello {
  std::string encode() const;
  // Also reads enough of the greeting of a release that is refused, so that it can be named.
  static Result<Hello> decode(std::string_view bytes);
  void set_versions(const replication::Versions& versions);
  // kInvalidArgument if the caller speaks another protocol.
  Result<replication::Versions> versions() const;

  Purpose purpose = Purpose::kGreet;
  uint64_t cluster = 0;
  NodeId from = 0;
  NodeId to = 0;
  net::Address address{};  // the caller's
  std::string argument{};
  std::string nonce{};  // filled in by Peer::call()
  std::string compatibility{};
  uint64_t newest_format = kBaselineFormat;
  uint64_t meta_index = 0;  // the last entry of the meta group that the caller has applied
  NodeProfile profile{};
  std::string release{};  // the caller's; empty if it is too old to tell
};

// A connection between two nodes.
//
// Threads: one reads and one writes; any may shut the stream down.
class Peer : public std::enable_shared_from_this<Peer> {
 public:
  static constexpr std::chrono::milliseconds kUsualTimeout{5000};

  explicit Peer(std::unique_ptr<net::Stream> connected);
  Peer(const Peer&) = delete;
  Peer& operator=(const Peer&) = delete;

  // Returns the callee's answer.
  //   kInvalidArgument  the secrets differ, or the callee refuses; the message says why.
  //   kAborted          the callee says that this node was removed from the cluster.
  Result<std::string> call(Hello hello, std::string_view secret);
  // The callee's side, up to its answer.
  Result<Hello> greet(std::string_view secret);
  // Passes on the packets that have arrived, without waiting. The socket stays readable if it
  // leaves any. From the first call on, `in` must not be used directly.
  Status read_available(const std::function<Status(const replication::Packet&)>& take);

  const std::shared_ptr<net::Stream> stream;
  net::Stream::Timeout timeout = kUsualTimeout;  // of each read and write
  replication::ChannelReader in;
  replication::ChannelWriter out;

 private:
  Result<std::size_t> read(std::span<char> buffer);

  bool is_polled_ = false;
  bool has_run_dry_ = false;
};

}  // namespace ashlar::cluster
