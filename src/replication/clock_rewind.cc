#include "replication/clock_rewind.h"

#include <algorithm>
#include <mutex>
#include <utility>

#include "api/database_internals.h"
#include "base/coding.h"
#include "base/try.h"
#include "db/begun_commit.h"
#include "db/write/commit_size.h"

namespace ashlar::replication {
namespace {

// Holds the time and its complement, in 8 bytes each.
constexpr std::string_view kTimeFileName = ".time";
constexpr std::size_t kTimeFileBytes = 2 * sizeof(uint64_t);
// It is deleted but never stored, so every release can apply the commit.
constexpr std::string_view kRewindNoticeKey = "\xff\xff\x07r";

Status delete_keys(Engine& engine, const std::vector<std::string>& keys) {
  BegunCommit commit(engine, engine.write_rules());
  for (const std::string& key : keys) (*commit).del(key);
  return engine.write(&*commit, Durability::kProcess);
}

// Index entries expire with their documents, so the search finds them too.
Status delete_returning_keys(Engine& engine, const Rewind& rewind) {
  constexpr std::size_t kDeletedBytesPerCommit = std::size_t{256} << 10;
  std::string next_key;
  do {
    ASHLAR_TRY_ASSIGN(ReturningKeys found,
                      find_returning_keys(engine, rewind, next_key, kDeletedBytesPerCommit));
    ASHLAR_TRY(delete_keys(engine, found.keys));
    next_key = std::move(found.next_key);
  } while (!next_key.empty());
  return {};
}

}  // namespace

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

uint64_t recorded_time_ms(const Engine& engine) {
  const Result<std::string> bytes =
      read_file(engine.env(), join_path(engine.path(), kTimeFileName), kTimeFileBytes);
  if (!bytes.ok()) return 0;
  ByteReader in(*bytes);
  const auto time_ms = in.fixed<uint64_t>();
  return in.fixed<uint64_t>() == ~time_ms && in.ok() ? time_ms : 0;
}

void record_time(const Engine& engine, uint64_t time_ms) {
  Env& env = engine.env();
  const std::string path = join_path(engine.path(), kTimeFileName);
  std::string bytes;
  append_fixed(&bytes, time_ms);
  append_fixed(&bytes, ~time_ms);
  const OpenMode mode = env.is_name_taken(path) ? OpenMode::kReadWrite : OpenMode::kCreate;
  const auto file = env.open_file(path, {.mode = mode});
  // An outdated record could cause one full copy after another.
  if (!file.ok() || !(*file)->write(0, bytes).ok()) remove_if_possible(env, path);
}

bool announces_rewind(const Commit& commit) {
  return commit.items().size() == 1 && commit.items().front().operation.key == kRewindNoticeKey;
}

Result<uint64_t> rewind_to_wall_clock(Database& database) {
  Engine& engine = DatabaseInternals::engine(database);
  const auto leads = [&] { return engine.relay() == nullptr && !engine.clock().follows(); };
  const auto is_ahead = [&](uint64_t time_ms) {
    return time_ms > engine.env().wall_clock_us() / 1000 + kMinimumRewindMs;
  };
  if (!leads()) return uint64_t{0};
  const uint64_t recorded_ms = recorded_time_ms(engine);
  if (engine.now_ms() > recorded_ms + kMinimumRewindMs) record_time(engine, engine.now_ms());
  if (!is_ahead(std::max(recorded_ms, engine.now_ms()))) return uint64_t{0};
  const std::lock_guard turn(DatabaseInternals::indexes(database).commit_turn());
  if (!leads()) return uint64_t{0};
  const Rewind rewind{engine.now_ms(), engine.env().wall_clock_us() / 1000};
  const bool rewinds = rewind.from_ms > rewind.to_ms + kMinimumRewindMs;
  if (rewinds) ASHLAR_TRY(delete_returning_keys(engine, rewind));
  ASHLAR_TRY(delete_keys(engine, {std::string(kRewindNoticeKey)}));
  if (rewinds) engine.clock().rewind(rewind.to_ms);
  record_time(engine, rewind.to_ms);
  return rewinds ? rewind.from_ms - rewind.to_ms : 0;
}

}  // namespace ashlar::replication
