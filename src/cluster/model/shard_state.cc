#include "cluster/model/shard_state.h"

#include "api/database_internals.h"
#include "base/try.h"
#include "replication/commit_transfer.h"

namespace ashlar::cluster {
namespace {

// Empty if the record is missing.
Result<std::string> read_state_record(const Database& database, std::string_view key) {
  const EpochGuard guard;
  FoundEntry found;
  const Status read = DatabaseInternals::engine(database).find(key, nullptr, &found);
  if (read.is(StatusCode::kNotFound)) return std::string();
  ASHLAR_TRY(read);
  return std::string(found.value);
}

}  // namespace

void Shape::append_to(std::string* out) const {
  slots.append_to(out);
  append_varint(out, slots_index);
  members.append_to(out);
  append_varint(out, members_index);
  append_varint(out, has_foreign_keys ? 1 : 0);
}

Shape Shape::read(ByteReader* in) {
  return {SlotRange::read(in), in->varint(), Members::read(in), in->varint(), in->varint() != 0};
}

std::string ShardState::encode_applied(uint64_t format_version) const {
  std::string bytes;
  append_varint(&bytes, applied_index);
  append_varint(&bytes, applied_term);
  if (format_version > kBaselineFormat) append_varint(&bytes, time_ms);
  return bytes;
}

Result<ShardState> ShardState::load(const Database& database) {
  ASHLAR_TRY_ASSIGN(const std::string applied_bytes, read_state_record(database, kAppliedKey));
  if (applied_bytes.empty()) return ShardState();
  ASHLAR_TRY_ASSIGN(const std::string shape_bytes, read_state_record(database, kShapeKey));
  ByteReader applied(applied_bytes);
  ByteReader shape(shape_bytes);
  ShardState state{applied.varint(), applied.varint(), Shape::read(&shape)};
  if (applied.left() > 0) state.time_ms = applied.varint();
  if (!applied.ok() || !shape.ok()) {
    return Status::corruption(database.path() + ": the shard's state is malformed");
  }
  return state;
}

Status ShardState::store(Database& database, uint64_t format_version) const {
  Engine& engine = DatabaseInternals::engine(database);
  ASHLAR_TRY(engine.require_format(format_version));  // [FMT-2]
  const std::string format = encode_format_record(format_version);
  const std::string applied = encode_applied(engine.format_version());
  std::string encoded_shape;
  shape.append_to(&encoded_shape);
  replication::CommitCopy copy(database);
  copy.commit().set(kAppliedKey, applied, 0, false);
  copy.commit().set(kShapeKey, encoded_shape, 0, false);
  if (format_version > kBaselineFormat) copy.commit().set(kFormatKey, format, 0, false);
  ASHLAR_TRY(copy.write());
  return database.sync();
}

std::string folder_name_of(GroupId group) {
  return group == kMetaGroup ? "meta" : "shard-" + std::to_string(group);
}

}  // namespace ashlar::cluster
