#include "cluster/model/identity.h"

#include <algorithm>
#include <cinttypes>
#include <cstdio>

#include "base/checksum.h"
#include "base/hash.h"
#include "base/try.h"

namespace ashlar::cluster {
namespace {

constexpr std::string_view kIdentityMagic = "ashlar cluster node 1\n";
constexpr uint64_t kMostIdentityBytes = uint64_t{1} << 20;

}  // namespace

void Founder::append_to(std::string* out) const {
  append_address(out, address);
  append_varint(out, instance);
  append_varint(out, seeds.size());
  for (const Seed& seed : seeds) {
    append_varint(out, seed.group);
    seed.slots.append_to(out);
  }
}

Founder Founder::read(ByteReader* in) {
  Founder founder{read_address(in), in->varint(), {}};
  for (uint64_t count = in->varint(); count > 0 && in->ok(); --count) {
    founder.seeds.push_back({static_cast<GroupId>(in->varint()), SlotRange::read(in)});
  }
  return founder;
}

std::string Founding::encode() const {
  std::string bytes;
  append_varint(&bytes, static_cast<uint64_t>(shards));
  for (const Founder& founder : founders) founder.append_to(&bytes);
  const auto has_zone = [](const Founder& founder) { return !founder.zone.empty(); };
  if (replicas == kReplicasPerShard && std::ranges::none_of(founders, has_zone)) return bytes;
  append_prefixed(&bytes, "");  // no founder has this address
  append_varint(&bytes, replicas);
  for (const Founder& founder : founders) append_prefixed(&bytes, founder.zone);
  return bytes;
}

Result<Founding> Founding::decode(std::string_view bytes) {
  ByteReader in(bytes);
  Founding founding;
  founding.shards = static_cast<int>(std::min<uint64_t>(in.varint(), kMostShards));
  while (in.ok() && in.left() > 0 && !ByteReader(in).prefixed().empty())
    founding.founders.push_back(Founder::read(&in));
  if (in.left() > 0 && in.prefixed().empty()) {
    founding.replicas = in.varint();
    for (Founder& founder : founding.founders) founder.zone = in.prefixed();
  }
  if (!in.ok() || !is_replica_count(founding.replicas))
    return Status::corruption("the record of the founders is malformed");
  return founding;
}

uint64_t Founding::cluster_id() const {
  return hash_key(encode()) | 1;
}

Result<Identity> Identity::load(Env& env, const std::string& folder) {
  if (has_interrupted_recovery(env, folder)) {
    return Status::busy("the recovery of " + folder +
                        " was interrupted; run `ashlar-server recover` again");
  }
  const std::string path = join_path(folder, kIdentityFileName);
  ASHLAR_TRY_ASSIGN(const std::string bytes, read_file(env, path, kMostIdentityBytes));
  ByteReader file(bytes);
  const bool is_known = file.bytes(kIdentityMagic.size()) == kIdentityMagic;
  const auto checksum = file.fixed<uint32_t>();
  const std::string_view body = file.bytes(file.left());
  if (!is_known || !file.ok() || checksum != crc32c(body)) {
    return Status::corruption(path + ": damaged, or written by a newer version");
  }
  ByteReader in(body);
  Identity identity{in.varint(),       in.varint(),      static_cast<NodeId>(in.varint()),
                    read_address(&in), in.varint() != 0, {}};
  ASHLAR_TRY_ASSIGN(identity.founding, Founding::decode(in.prefixed()));
  if (in.left() > 0) identity.former_clusters = raft::read_ids(&in);
  while (in.ok() && in.left() > 0) identity.last_members.push_back(read_address(&in));
  return identity;
}

Status Identity::store(Env& env, const std::string& folder) const {
  std::string body;
  for (const uint64_t number : {instance, cluster, uint64_t{node}}) append_varint(&body, number);
  append_address(&body, address);
  append_varint(&body, is_set_up ? 1 : 0);
  append_prefixed(&body, founding.encode());
  if (!former_clusters.empty() || !last_members.empty()) raft::append_ids(&body, former_clusters);
  for (const net::Address& member : last_members) append_address(&body, member);
  std::string bytes(kIdentityMagic);
  append_fixed(&bytes, crc32c(body));
  return replace_file(env, join_path(folder, kIdentityFileName), bytes + body);
}

bool Identity::was_recovered_from(uint64_t other_cluster) const {
  return std::ranges::count(former_clusters, other_cluster) > 0;
}

bool has_interrupted_recovery(Env& env, const std::string& folder) {
  return env.is_name_taken(join_path(folder, kRecoveryReadyFolderName)) ||
         env.is_name_taken(join_path(folder, kRecoveryMovingFolderName));
}

std::string node_name(uint64_t cluster, NodeId node) {
  // Tools abbreviate names to their first digits, so those differ too.
  const uint64_t mixed = hash_key(std::to_string(cluster) + "/" + std::to_string(node));
  char name[41];
  std::snprintf(name, sizeof(name), "%016" PRIx64 "%016" PRIx64 "%08" PRIx32, mixed, cluster, node);
  return name;
}

}  // namespace ashlar::cluster
