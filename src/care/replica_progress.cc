#include "care/replica_progress.h"

#include <algorithm>

#include "base/checksum.h"
#include "base/coding.h"

namespace ashlar {
namespace {

constexpr char kReplicaProgressFileName[] = ".replicated";
constexpr std::size_t kReplicaProgressBytes = 3 * sizeof(uint64_t) + sizeof(uint32_t);

}  // namespace

std::optional<ReplicaProgress> ReplicaProgress::decode(std::string_view bytes) {
  ByteReader in(bytes);
  const ReplicaProgress progress{in.fixed<uint64_t>(), in.fixed<uint64_t>(), in.fixed<uint64_t>()};
  return progress.encode() == bytes ? std::optional(progress) : std::nullopt;
}

std::string ReplicaProgress::encode() const {
  std::string bytes;
  for (const uint64_t field : {time_us, sequence, epoch}) append_fixed(&bytes, field);
  append_fixed(&bytes, crc32c(bytes));
  return bytes;
}

std::optional<ReplicaProgress> ReplicaProgress::read(Env& env, const std::string& folder) {
  if (!env.is_name_taken(join_path(folder, kReplicaFileName))) return std::nullopt;
  const std::string path = join_path(folder, kReplicaProgressFileName);
  return decode(read_file(env, path, kReplicaProgressBytes).value_or(""))
      .value_or(ReplicaProgress());
}

void ReplicaProgress::write(Env& env, const std::string& folder) const {
  const std::string path = join_path(folder, kReplicaProgressFileName);
  const OpenMode mode = env.is_name_taken(path) ? OpenMode::kReadWrite : OpenMode::kCreate;
  const auto file = env.open_file(path, {.mode = mode});
  if (!file.ok() || !(*file)->write(0, encode()).ok()) remove_if_possible(env, path);  // [KNOWN-1]
}

bool ReplicaProgress::describes(const History& history, SequenceNumber last) const {
  const auto own = std::ranges::find(history.epochs, epoch, &Epoch::id);
  return own != history.epochs.end() && (own + 1 == history.epochs.end() || last <= own[1].base);
}

}  // namespace ashlar
