#include "replication/digest.h"

#include <xxhash.h>

#include <memory>

#include "base/hex.h"
#include "base/try.h"

namespace ashlar::replication {

Result<Digest> digest_of(const Engine& engine, const std::function<Status()>& on_entry) {
  const std::unique_ptr<XXH3_state_t, XXH_errorcode (*)(XXH3_state_t*)> state(XXH3_createState(),
                                                                              XXH3_freeState);
  if (state == nullptr) return Status::out_of_memory("for a digest");
  XXH3_128bits_reset(state.get());
  const Snapshot snapshot = engine.take_snapshot();
  Digest digest;
  digest.sequence = snapshot.sequence();
  const auto cursor = engine.new_cursor({.from = {}, .to = {}, .heads = true}, &snapshot);
  for (; cursor->valid(); cursor->next(), ++digest.entries) {
    const Entry entry = cursor->entry();
    const uint64_t numbers[] = {entry.key.size(), entry.value.size(), cursor->expires_at_ms()};
    XXH3_128bits_update(state.get(), numbers, sizeof(numbers));
    XXH3_128bits_update(state.get(), entry.key.data(), entry.key.size());
    XXH3_128bits_update(state.get(), entry.value.data(), entry.value.size());
    ASHLAR_TRY(on_entry());
  }
  ASHLAR_TRY(cursor->status());
  XXH128_canonical_t bytes;
  XXH128_canonicalFromHash(&bytes, XXH3_128bits_digest(state.get()));
  digest.hash = to_hex(bytes.digest);
  return digest;
}

}  // namespace ashlar::replication
