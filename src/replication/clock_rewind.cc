#include "replication/clock_rewind.h"

#include <mutex>
#include <utility>

#include "api/database_internals.h"
#include "base/try.h"
#include "db/begun_commit.h"
#include "db/write/commit_size.h"

namespace ashlar::replication {

Result<ReturningKeys> find_returning_keys(const Engine& engine, const Rewind& rewind,
                                          std::string_view first_key, std::size_t maximum_bytes) {
  ReturningKeys found;
  const auto cursor = engine.new_cursor({.from = first_key, .keys_only = true, .heads = true},
                                        nullptr, rewind.to_ms);
  for (std::size_t bytes = 0; cursor->valid(); cursor->next()) {
    if (!has_expired(cursor->expires_at_ms(), rewind.from_ms)) continue;
    if (bytes >= maximum_bytes) {
      found.next_key = cursor->entry().key;
      break;
    }
    bytes += bytes_in_commit(found.keys.emplace_back(cursor->entry().key), {}, 0);
  }
  ASHLAR_TRY(cursor->status());
  return found;
}

// Index entries expire with their documents, so the search finds them too.
Result<uint64_t> rewind_to_wall_clock(Database& database) {
  constexpr std::size_t kDeletedBytesPerCommit = std::size_t{256} << 10;
  Engine& engine = DatabaseInternals::engine(database);
  const auto is_due = [&] {
    const uint64_t now_ms = engine.now_ms();
    return engine.relay() == nullptr && !engine.clock().follows() &&
           now_ms > engine.env().wall_clock_us() / 1000 + kMinimumRewindMs;
  };
  if (!is_due()) return uint64_t{0};
  const std::lock_guard turn(DatabaseInternals::indexes(database).commit_turn());
  const Rewind rewind{engine.now_ms(), engine.env().wall_clock_us() / 1000};
  if (!is_due()) return uint64_t{0};
  std::string next_key;
  do {
    ASHLAR_TRY_ASSIGN(ReturningKeys found,
                      find_returning_keys(engine, rewind, next_key, kDeletedBytesPerCommit));
    BegunCommit commit(engine, engine.write_rules());
    for (const std::string& key : found.keys) (*commit).del(key);
    ASHLAR_TRY(engine.write(&*commit, Durability::kProcess));
    next_key = std::move(found.next_key);
  } while (!next_key.empty());
  engine.clock().rewind(rewind.to_ms);
  return rewind.from_ms - rewind.to_ms;
}

}  // namespace ashlar::replication
