// What nodes send each other and store, from any bytes. What decodes is encoded to bytes that
// decode to the same, and the topology and the planner cope with any report that decodes.
#include <functional>
#include <optional>
#include <string>

#include "base/check.h"
#include "base/checksum.h"
#include "cluster/commit/operations.h"
#include "cluster/control/greeting.h"
#include "cluster/control/plan.h"
#include "cluster/front/index_records.h"
#include "cluster/front/shared_settings.h"
#include "cluster/gateway/forwarding.h"
#include "cluster/group/entry.h"
#include "cluster/group/peer_flow.h"
#include "cluster/link/envelope.h"
#include "cluster/link/peer_handshake.h"
#include "cluster/model/identity.h"
#include "fuzz.h"
#include "raft/message.h"

namespace ashlar::cluster_fuzz {
namespace {

template <typename Message>
void check_round_trip(std::string_view bytes) {
  const Result<Message> message = Message::decode(bytes);
  if (!message.ok()) return;
  const std::string encoded = message->encode();
  ASHLAR_CHECK(Message::decode(encoded).value().encode() == encoded);
}

void check_topology(std::string_view bytes) {
  const Result<cluster::NodeReport> report = cluster::NodeReport::decode(bytes);
  if (!report.ok()) return;
  cluster::Topology topology;
  topology.least_shards = 2;
  for (cluster::NodeId id = 1; id <= 4; ++id) topology.nodes[id] = {{}, true, true, 0, {}};
  topology.nodes[1].report = *report;
  derive_shards({}, &topology);
  for (const int slot : {0, 9000, cluster::kSlotCount - 1}) {
    const cluster::ShardView* const shard = topology.of_slot(slot);
    ASHLAR_CHECK(shard == nullptr || shard->shape.slots.contains(slot));
  }
  const std::optional<cluster::Step> step = plan_step(topology, UINT64_MAX);
  ASHLAR_CHECK(!step || (topology.of_group(step->group) != nullptr && !is_settled(topology)));
}

void check_entry(std::string_view bytes) {
  constexpr std::size_t kHeaderBytes = 9;
  raft::LogEntry entry;
  cluster::EntryData::decode(bytes).store_in(&entry);
  ASHLAR_CHECK(bytes.size() < kHeaderBytes || entry.data == bytes);
  ByteReader in(bytes);
  const std::string envelope = cluster::Envelope::read(&in).encode();
  ByteReader again(envelope);
  ASHLAR_CHECK(cluster::Envelope::read(&again).encode() == envelope && again.ok());
}

void check_raft_message(std::string_view bytes) {
  const std::optional<raft::Message> message = raft::Message::decode(bytes);
  if (!message) return;
  std::string encoded;
  message->append_to(&encoded);
  std::string again;
  raft::Message::decode(encoded).value_or(raft::Message()).append_to(&again);
  ASHLAR_CHECK(again == encoded);
}

// The input is a few prefixed kPart packets.
void check_parts(std::string_view bytes) {
  constexpr int kParts = 4;
  cluster::ParcelAssembler assembler;
  ByteReader in(bytes);
  for (int i = 0; i < kParts; ++i) {
    const std::optional<cluster::Parcel> parcel = assembler.add(in.prefixed());
    ASHLAR_CHECK(!parcel || parcel->body.data.size() < bytes.size());
  }
}

void check_versions(std::string_view bytes) {
  const auto versions = replication::Versions::parse(bytes, kNewestFormat);
  if (!versions.ok()) return;
  cluster::Hello hello;
  hello.set_versions(*versions);
  ASHLAR_CHECK(cluster::Hello::decode(hello.encode()).value().versions().value() == *versions);
  const auto own = replication::Versions::own();
  ASHLAR_CHECK(check_compatible(own, *versions, true).ok() ==
               check_compatible(*versions, own, true).ok());
}

template <typename Struct>
void check_fields(std::string_view bytes) {
  const std::optional<Struct> decoded = cluster::decode_fields<Struct>(bytes);
  if (!decoded) return;
  const std::string encoded = cluster::encode_fields(*decoded);
  const std::optional<Struct> again = cluster::decode_fields<Struct>(encoded);
  ASHLAR_CHECK(again && cluster::encode_fields(*again) == encoded);
}

template <typename Message>
void check_call(std::string_view bytes) {
  const std::optional<Message> message = Message::decode(bytes);
  if (!message) return;
  const std::optional<Message> again = Message::decode(message->encode());
  ASHLAR_CHECK(again && again->encode() == message->encode());
}

void check_transactions(std::string_view bytes) {
  check_call<cluster::Request>(bytes);
  check_call<cluster::Response>(bytes);
  check_fields<cluster::PrepareRecord>(bytes);
  check_fields<cluster::PreparedBranch>(bytes);
  check_fields<std::vector<cluster::KeyRange>>(bytes);
  check_fields<cluster::Receipt>(bytes);
  check_fields<cluster::CommandCall>(bytes);
  check_fields<cluster::ContactList>(bytes);
  check_fields<cluster::ForwardedRequest>(bytes);
  check_fields<cluster::ForwardedReply>(bytes);
  std::string operations;
  const Status read = cluster::for_each_write(bytes, [&](const WriteSet::Write& write) {
    cluster::append_operation(&operations, write);
    ASHLAR_CHECK(cluster::with_mapped_id(write.value, std::identity()).size() <=
                 write.value.size());
    return Status();
  });
  ASHLAR_CHECK(!read.ok() || operations.size() <= bytes.size());
}

void check(std::string_view bytes) {
  std::string with_checksum;
  append_fixed(&with_checksum, crc32c(bytes));
  check_round_trip<cluster::SharedRecord>(with_checksum.append(bytes));
  check_round_trip<cluster::Hello>(bytes);
  check_round_trip<cluster::NodeReport>(bytes);
  check_round_trip<cluster::NodeTable>(bytes);
  check_round_trip<cluster::Founding>(bytes);
  check_round_trip<cluster::Greeting>(bytes);
  check_round_trip<cluster::IndexRecord>(bytes);
  check_topology(bytes);
  check_entry(bytes);
  check_raft_message(bytes);
  check_parts(bytes);
  check_versions(bytes);
  check_transactions(bytes);
}

}  // namespace
}  // namespace ashlar::cluster_fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  ashlar::cluster_fuzz::check(ashlar::fuzz_input(data, size));
  return 0;
}
