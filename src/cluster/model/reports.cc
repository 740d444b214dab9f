#include "cluster/model/reports.h"

#include <algorithm>
#include <tuple>

namespace ashlar::cluster {
namespace {

// Part of the protocol: a report has no room for a further field.
constexpr std::string_view kDeclinesTag = "declines to lead: ";

}  // namespace

bool ReplicaReport::is_like(const ReplicaReport& other) const {
  const auto fields = [](const ReplicaReport& of) {
    return std::tie(of.group, of.replica, of.term, of.is_serving, of.is_damaged, of.shape,
                    of.caught_up);
  };
  return fields(*this) == fields(other);
}

bool NodeReport::is_like(const NodeReport& other) const {
  return boot == other.boot && client_port == other.client_port && problem == other.problem &&
         std::ranges::equal(replicas, other.replicas, &ReplicaReport::is_like);
}

const ReplicaReport* NodeReport::find(GroupId group) const {
  const auto found = std::ranges::find(replicas, group, &ReplicaReport::group);
  return found == replicas.end() ? nullptr : &*found;
}

void NodeReport::decline_leadership(std::string_view reason) {
  if (problem.empty() && !reason.empty()) problem.append(kDeclinesTag).append(reason);
}

bool NodeReport::only_declines() const {
  return problem.starts_with(kDeclinesTag);
}

std::string NodeReport::encode() const {
  std::string bytes;
  for (const uint64_t number : {boot, uint64_t{client_port}, now_ms}) append_varint(&bytes, number);
  append_prefixed(&bytes, problem);
  for (const ReplicaReport& each : replicas) {
    for (const uint64_t number :
         {uint64_t{each.group}, each.replica, each.term, uint64_t{each.is_serving},
          uint64_t{each.is_damaged}, each.applied_index, each.copied_bytes, each.total_bytes}) {
      append_varint(&bytes, number);
    }
    each.shape.append_to(&bytes);
    raft::append_ids(&bytes, each.caught_up);
  }
  return bytes;
}

Result<NodeReport> NodeReport::decode(std::string_view bytes) {
  constexpr uint64_t kLatestMs = uint64_t{1} << 50;
  ByteReader in(bytes);
  NodeReport report;
  report.boot = in.varint();
  report.client_port = static_cast<uint16_t>(in.varint());
  report.now_ms = in.varint();
  report.problem = in.prefixed();
  while (in.ok() && in.left() > 0) {
    ReplicaReport& each = report.replicas.emplace_back();
    each.group = static_cast<GroupId>(in.varint());
    each.replica = in.varint();
    each.term = in.varint();
    each.is_serving = in.varint() != 0;
    each.is_damaged = in.varint() != 0;
    each.applied_index = in.varint();
    each.copied_bytes = in.varint();
    each.total_bytes = in.varint();
    each.shape = Shape::read(&in);
    each.caught_up = raft::read_ids(&in);
  }
  if (!in.ok() || report.now_ms > kLatestMs)
    return Status::corruption("a node's report is malformed");
  return report;
}

}  // namespace ashlar::cluster
