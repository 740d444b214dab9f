#include "cluster/peer_service.h"

#include <utility>

#include "base/release.h"
#include "cluster/front/index_records.h"
#include "replication/protocol.h"

namespace ashlar::cluster {
namespace {

// False also if the replica is behind `known_index`. A node that has missed the drop of an index
// must accept the connections over which it learns of the drop.
Result<bool> records_collated_index(const Replica* meta, uint64_t known_index) {
  if (meta == nullptr || meta->state().applied_index < known_index) return false;
  const redis::Shard::Lease lease = meta->shard->try_lease();
  if (!lease) return false;
  return has_collated_index(meta->shard->database());
}

Status check_release(const Hello& hello) {
  const std::string caller =
      hello.from == 0 ? "the calling node" : "node " + std::to_string(hello.from);
  return check_peer_release(caller, hello.release);
}

}  // namespace

Status PeerService::serve(Peer& peer, const Hello& hello, const net::Accepted& from) {
  using replication::Type;
  // Even a member that is refused shows that this node must not found another cluster.
  if (view_.self() == 0 && hello.cluster != 0) formation_.note_member(hello.address);
  ASHLAR_TRY(check_release(hello));
  if (hello.purpose == Purpose::kRetired) return Status::busy("the nodes have not met yet");
  if (hello.purpose == Purpose::kGreet || hello.purpose == Purpose::kJoin) {
    ASHLAR_TRY(check_versions(hello, hello.meta_index));
  }
  if (hello.purpose == Purpose::kGreet)
    return peer.out.send(Type::kAnswer, {formation_.greeting()});
  if (view_.self() == 0) return Status::busy("that node is not part of a cluster yet");
  const NodeContext& context = view_.context;
  if (hello.purpose == Purpose::kJoin) {
    const std::string host = net::Address::parse(from.address).value_or(net::Address()).host;
    ASHLAR_TRY_ASSIGN(const std::string answer,
                      admit_node(view_.client, context.identity.cluster, hello, host));
    return peer.out.send(Type::kAnswer, {answer});
  }
  ASHLAR_TRY(admit_member(hello));
  if (hello.purpose == Purpose::kSnapshot) return take_snapshot(peer, hello);
  ASHLAR_TRY(peer.out.send(Type::kAnswer));
  if (hello.purpose == Purpose::kCalls) {
    net::Accepted connection = from;
    ASHLAR_TRY_ASSIGN(connection.descriptor, peer.stream->duplicate());
    connection.session = peer.stream->session();
    calls_.adopt(std::move(connection));
    return {};
  }
  loop_.adopt(hello.from, peer.shared_from_this(),
              std::bind_front(&PeerService::take_packet, this, hello));
  return {};
}

Status PeerService::admit_member(const Hello& hello) const {
  ASHLAR_TRY_ASSIGN(const replication::Versions versions, hello.versions());
  ASHLAR_TRY(check_member(hello));
  NodeProfile profile = hello.profile;
  profile.is_older = hello.release.starts_with("0.6.");
  ASHLAR_TRY(view_.context.directory.learn_node(hello.from, hello.address, versions, profile));
  ASHLAR_TRY(check_versions(hello, hello.meta_index));
  // A node that has joined gets the version before any data.
  return view_.context.require_format(versions.format);
}

Status PeerService::check_versions(const Hello& hello, uint64_t meta_index) const {
  ASHLAR_TRY_ASSIGN(const replication::Versions other, hello.versions());
  const auto own = replication::Versions::own(view_.context.required_format());
  bool is_collated = false;
  if (own.icu != other.icu) {
    // A damaged replica needs the connection in order to be rebuilt.
    is_collated = records_collated_index(view_.find(kMetaGroup).get(), meta_index).value_or(false);
  }
  return check_compatible(own, other, is_collated);
}

Status PeerService::check_member(const Hello& hello) const {
  const Identity& identity = view_.context.identity;
  if (identity.was_recovered_from(hello.cluster))
    return Status::aborted("the cluster was recovered without node " + std::to_string(hello.from));
  if (hello.cluster != identity.cluster)
    return Status::invalid_argument("the nodes belong to different clusters");
  const auto topology = view_.context.directory.topology();
  if (const NodeView* const node = topology->node(hello.from);
      node != nullptr && node->entry.state == NodeState::kRemoved) {
    return Status::aborted("node " + std::to_string(hello.from) + " was removed from the cluster");
  }
  if (hello.to == identity.node && hello.from != 0) return {};
  return Status::busy("this address belongs to node " + std::to_string(identity.node) + " now");
}

Status PeerService::take_packet(const Hello& hello, const replication::Packet& packet) const {
  RaftMachine& machine = view_.host.load()->machine();
  if (machine.receive(hello.from, packet)) return {};
  if (packet.type != replication::Type::kReport) return replication::malformed("order of messages");
  ASHLAR_TRY(check_member(hello));
  ASHLAR_TRY_ASSIGN(NodeReport report, NodeReport::decode(packet.payload));
  const ReplicaReport* const meta = report.find(kMetaGroup);
  ASHLAR_TRY(check_versions(hello, meta == nullptr ? 0 : meta->applied_index));
  machine.take_report(hello.from, std::move(report));
  return {};
}

Status PeerService::take_snapshot(Peer& peer, const Hello& hello) const {
  ByteReader in(hello.argument);
  const Envelope envelope = Envelope::read(&in);
  if (!in.ok() || node_of(envelope.from) != hello.from || envelope.term == 0)
    return replication::malformed("greeting");
  const std::shared_ptr<Replica> replica = view_.find(envelope.group);
  if (replica == nullptr || replica->id != envelope.to)
    return Status::busy("the replica is not here yet");
  return receive_snapshot(view_.context, *view_.host.load(), *replica, envelope, peer);
}

}  // namespace ashlar::cluster
