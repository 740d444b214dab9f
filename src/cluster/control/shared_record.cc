#include "cluster/control/shared_record.h"

#include "base/checksum.h"
#include "base/try.h"
#include "cluster/link/fields.h"
#include "server/access/users_file.h"

namespace ashlar::cluster {

template <>
struct Fields<SharedRecord::Setting> {
  static void visit(auto& it, auto& each) { each(it.name, it.value, it.version); }
};
template <>
struct Fields<SharedRecord> {
  static void visit(auto& it, auto& each) { each(it.version, it.users, it.settings); }
};

std::string SharedRecord::encode() const {
  const std::string fields = encode_fields(*this);
  std::string bytes;
  append_fixed<uint32_t>(&bytes, crc32c(fields));
  return bytes + fields;
}

Result<SharedRecord> SharedRecord::decode(std::string_view bytes) {
  ByteReader in(bytes);
  const auto checksum = in.fixed<uint32_t>();
  const std::string_view fields = in.bytes(in.left());
  std::optional<SharedRecord> record = decode_fields<SharedRecord>(fields);
  if (!record || checksum != crc32c(fields))
    return Status::corruption("the shared settings are malformed");
  return std::move(*record);
}

Result<SharedRecord> read_shared_record(Env& env, const std::string& path) {
  if (!env.is_name_taken(path)) return SharedRecord();
  ASHLAR_TRY_ASSIGN(const std::string bytes, read_file(env, path));
  Result<SharedRecord> record = SharedRecord::decode(bytes);
  if (record.ok()) return record;
  return Status::corruption(path + " is damaged; replace it with another node's");
}

Status copy_shared_settings(Env& env, const std::string& from, const std::string& to) {
  if (!env.is_name_taken(from)) return {};
  ASHLAR_TRY_ASSIGN(const std::string bytes, read_file(env, from));
  return redis::write_users_file(to, bytes);
}

}  // namespace ashlar::cluster
