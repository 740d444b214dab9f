#include "cluster/group/disk_space.h"

#include <algorithm>
#include <utility>

#include "base/no_wait.h"
#include "base/try.h"
#include "commands/core/errors.h"

namespace ashlar::cluster {
namespace {

constexpr std::string_view kReserveFileName = "RESERVE";
// Part of the protocol between nodes: a report of the first release has no field for it.
constexpr std::string_view kDiskFullProblem = "its disk has no space left";

// The margin and the reserve each take this fraction of the volume, up to a maximum.
constexpr uint64_t kMarginShare = 20;
constexpr uint64_t kMaximumMarginBytes = uint64_t{256} << 20;
// With more room than this the reserve is small.
constexpr uint64_t kAmpleRoomBytes = uint64_t{2} << 30;
constexpr uint64_t kSmallReserveBytes = uint64_t{8} << 20;
// A disk with fewer margins of free space is nearly full.
constexpr uint64_t kNearlyFullMargins = 4;
// In the Raft log, in the replica's WAL, and in the SSTable of a flush.
constexpr uint64_t kCopiesOfCommit = 3;
constexpr uint64_t kRaftLogsShare = 32;
constexpr uint64_t kSmallRaftLogBytes = uint64_t{128} << 10;
constexpr uint64_t kSpaceRecoveryPauseNs = 1'000'000'000;

struct VoterDisks {
  VoterDisks(GroupId group, const Topology& topology, ReplicaId ignored = 0) {
    const ShardView* const shard = topology.of_group(group);
    if (shard == nullptr) return;
    quorum = shard->shape.members.voters.size() / 2 + 1;
    for (const ReplicaId voter : shard->shape.members.voters) {
      const NodeView* const node = topology.node(node_of(voter));
      if (voter == ignored || node == nullptr || !node->is_alive) continue;
      ++(reports_full_disk(node) ? full : with_room);
    }
  }

  std::size_t quorum = 1;
  std::size_t full = 0;
  std::size_t with_room = 0;
};

}  // namespace

bool reports_full_disk(const NodeView* node) {
  return node != nullptr && node->is_alive && node->report.problem == kDiskFullProblem;
}

DiskSpace::DiskSpace(Env& env, std::string folder, NodeLog log)
    : env_(env),
      folder_(std::move(folder)),
      log_(std::move(log)),
      volume_bytes_(env.volume_bytes(folder_)) {
  const auto file = env_.open_file(join_path(folder_, kReserveFileName), {});
  if (file.ok()) reserve_bytes_ = (*file)->size().value_or(0);
}

uint64_t DiskSpace::margin_bytes() const {
  return std::min(volume_bytes_ / kMarginShare, kMaximumMarginBytes);
}

uint64_t DiskSpace::wanted_reserve_bytes(uint64_t room_bytes) const {
  return room_bytes > kAmpleRoomBytes ? kSmallReserveBytes : margin_bytes();
}

bool DiskSpace::check() {
  const Locked lock(mutex_);
  volume_bytes_ = env_.volume_bytes(folder_);
  // An unknown amount counts as ample.
  const uint64_t free = std::min(env_.free_bytes(folder_), UINT64_MAX / 2);
  const uint64_t room = free + reserve_bytes_;
  const uint64_t wanted = wanted_reserve_bytes(room);
  kept_bytes_ = std::min(margin_bytes(), is_full_ ? std::max(kept_bytes_, room / 2) : room / 2);
  spendable_bytes_ = room - std::min(room, kept_bytes_);
  if (has_refused_entries_.exchange(false)) {
    set_full(true);
    next_recovery_ns_ = env_.monotonic_ns() + kSpaceRecoveryPauseNs;
  }
  if (is_full_) {
    try_to_recover(room);
  } else if (room < wanted + margin_bytes() || resize_reserve(wanted).is(StatusCode::kNoSpace)) {
    set_full(true);
    if (free < margin_bytes() / 2) static_cast<void>(resize_reserve(reserve_bytes_ / 2).ok());
  }
  free_bytes_ = room - std::min(room, reserve_bytes_);
  admitted_bytes_ = followed_bytes_ = 0;
  return std::exchange(was_full_, is_full()) != is_full();
}

// Only an allocation shows that there is room, since the free space does not reflect a quota.
void DiskSpace::try_to_recover(uint64_t room_bytes) {
  const uint64_t wanted = wanted_reserve_bytes(room_bytes);
  const uint64_t now_ns = env_.monotonic_ns();
  if (now_ns < next_recovery_ns_) return;
  if (room_bytes < wanted + margin_bytes() * 5 / 4) return grow_reserve(margin_bytes());
  next_recovery_ns_ = now_ns + kSpaceRecoveryPauseNs;
  if (resize_reserve(wanted + wanted / 4).is(StatusCode::kNoSpace)) return;
  static_cast<void>(resize_reserve(wanted).ok());  // the next check tries again
  set_full(false);
}

bool DiskSpace::release() {
  const Locked lock(mutex_);
  next_recovery_ns_ = env_.monotonic_ns() + kSpaceRecoveryPauseNs;
  set_full(true);
  return reserve_bytes_ > 0 && volume_bytes_ != UINT64_MAX &&
         resize_reserve(reserve_bytes_ / 2).ok();
}

void DiskSpace::refill() {
  const Locked lock(mutex_);
  grow_reserve(0);
}

void DiskSpace::grow_reserve(uint64_t kept_free_bytes) {
  const uint64_t free = env_.free_bytes(folder_);
  const uint64_t wanted = wanted_reserve_bytes(free);
  if (free <= kept_free_bytes || wanted <= reserve_bytes_) return;
  const uint64_t growth = std::min(free - kept_free_bytes, wanted - reserve_bytes_);
  static_cast<void>(resize_reserve(reserve_bytes_ + growth).ok());  // it is full in any case
}

Status DiskSpace::resize_reserve(uint64_t bytes) {
  if (bytes == reserve_bytes_ || volume_bytes_ == UINT64_MAX) return {};
  const std::string path = join_path(folder_, kReserveFileName);
  const OpenMode mode = env_.is_name_taken(path) ? OpenMode::kReadWrite : OpenMode::kCreate;
  ASHLAR_TRY_ASSIGN(const auto file, env_.open_file(path, {.mode = mode}));
  Status resized = bytes < reserve_bytes_ ? file->truncate(bytes) : file->allocate(bytes);
  if (!resized.ok()) {
    ASHLAR_TRY(file->truncate(reserve_bytes_));  // a failed allocation keeps what it got
    return resized;
  }
  reserve_bytes_ = bytes;
  return file->sync();
}

void DiskSpace::set_full(bool is_full) {
  if (is_full_.exchange(is_full) == is_full) return;
  log_(is_full ? LogLevel::kError : LogLevel::kInfo,
       is_full ? "the disk is full; the remaining space is kept for deletions"
               : "the disk has space again",
       std::to_string(env_.free_bytes(folder_)) + " bytes are free");
}

std::string DiskSpace::problem() const {
  return std::string(is_full_ ? kDiskFullProblem : std::string_view());
}

// The limit does not fall on a full disk: a member that lags would then need room for a snapshot.
uint64_t DiskSpace::log_limit(uint64_t configured_bytes, std::size_t replicas) const {
  const uint64_t share = volume_bytes_ / kRaftLogsShare / std::max<std::size_t>(replicas, 1);
  return std::min(configured_bytes, std::max(share, kSmallRaftLogBytes));
}

// One full disk does not stop a group, unless the leader's is nearly full too. Disks of one size
// then stop together, and none is left with entries that it cannot apply.
Status DiskSpace::admit(const Engine& engine, const Commit& commit, GroupId group,
                        const Topology& topology) {
  const VoterDisks voters(group, topology);
  const bool has_quorum = voters.with_room >= voters.quorum;
  const bool is_nearly_full = free_bytes_ < kNearlyFullMargins * margin_bytes();
  const uint64_t bytes = kCopiesOfCommit * commit.user_bytes();
  const bool fits = !is_full_ && admitted_bytes_ + bytes <= free_bytes_;
  if (fits && (voters.full == 0 || (has_quorum && !is_nearly_full))) {
    admitted_bytes_ += bytes;
    return {};
  }
  // The proposer has just read the keys that this looks at, so they are cached.
  const NoWaitScope::Suspension may_read;
  if (engine.shrinks_data(commit)) return {};
  if (is_full_ && has_quorum && voters.quorum > 1) {
    return redis::try_again("the shard's leader is changing, because its disk is full");
  }
  return Status::no_space("No space left on the shard's nodes, except for deleting data");
}

bool DiskSpace::admit_entries(uint64_t bytes, GroupId group, ReplicaId follower,
                              const Directory& directory) {
  if (followed_bytes_ + kCopiesOfCommit * bytes > spendable_bytes_) {
    has_refused_entries_ = true;
    const VoterDisks others(group, *directory.topology(), follower);
    if (others.with_room >= others.quorum) return false;
  }
  followed_bytes_ += kCopiesOfCommit * bytes;
  return true;
}

// Only a snapshot that frees space may use the kept bytes, and a quarter stays for the Raft log.
Status DiskSpace::admit_snapshot(uint64_t bytes, uint64_t replaced_bytes) {
  const Locked lock(mutex_);
  const uint64_t room = std::min(env_.free_bytes(folder_), UINT64_MAX / 2) + reserve_bytes_;
  const uint64_t kept = std::min(kept_bytes_, room);
  if (bytes > room - (bytes < replaced_bytes ? kept / 4 : kept))
    return Status::no_space("the disk has no room for " + std::to_string(bytes) + " bytes");
  if (bytes + reserve_bytes_ <= room) return {};
  set_full(true);
  return resize_reserve((room - bytes) / 2);
}

}  // namespace ashlar::cluster
