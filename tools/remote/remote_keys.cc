// RemoteBackend: single keys, and the batches of an import.
#include <algorithm>
#include <map>
#include <utility>

#include "api/document_calls.h"
#include "base/decimal.h"
#include "base/key_space.h"
#include "base/try.h"
#include "db/write/commit.h"
#include "read/point_reader.h"
#include "tools/remote/remote_backend.h"
#include "tools/remote/server_errors.h"

namespace ashlar::tools::remote {
namespace {

// It fits one commit of the smallest server.
constexpr uint64_t kRemoteBatchBytes = uint64_t{1} << 20;

using Value = std::optional<std::string>;

Result<Reply> call_on_key(Link& link, Request request,
                          Link::Scope scope = Link::Scope::kTransaction) {
  const std::string key = request.words[1];
  ASHLAR_TRY(check_key(key));
  Result<Reply> reply = link.call(std::move(request), scope);
  if (reply.status().is(StatusCode::kWrongType)) return refuse_head(StoredKey(key));
  return reply;
}

Result<Value> read_value(Link& link, std::string_view key) {
  ASHLAR_TRY_ASSIGN(Reply reply, call_on_key(link, key_read({"GET", std::string(key)})));
  return reply.kind == Reply::Kind::kNull ? Value() : Value(std::move(reply.text));
}

// Replaces the value with what `change` makes of it, atomically and keeping its expiry time.
Status change_value(Link& link, std::string_view key,
                    const std::function<Result<std::string>(const Value&)>& change) {
  ASHLAR_TRY(link.check_writable());
  return link.transact([&]() -> Status {
    ASHLAR_TRY_ASSIGN(const Value value, read_value(link, key));
    ASHLAR_TRY_ASSIGN(std::string changed, change(value));
    return link.call(key_write({"SET", std::string(key), std::move(changed), "KEEPTTL"})).status();
  });
}

Words set_until(const Batch::Write& write) {
  Words words = {"SET", std::string(write.key), std::string(write.value)};
  if (write.expires_at_ms) {
    words.insert(words.end(),
                 {"PXAT", std::to_string(std::min<uint64_t>(*write.expires_at_ms, INT64_MAX))});
  }
  return words;
}

// Independent requests, of which only the last for a key is kept, as their order is not.
std::vector<Request> sets_for_cluster(const Batch& batch) {
  std::map<std::string_view, Batch::Write> last;
  batch.for_each_write([&](const Batch::Write& write) { last[write.key] = write; });
  std::vector<Request> requests;
  requests.reserve(last.size());
  for (const auto& [key, write] : last) requests.push_back(key_write(set_until(write)));
  return requests;
}

// One commit: an MSET for each run of entries that do not expire.
Request sets_for_server(const Batch& batch) {
  std::vector<Words> commands;
  batch.for_each_write([&](const Batch::Write& write) {
    if (write.expires_at_ms) return commands.push_back(set_until(write));
    if (commands.empty() || commands.back().front() != "MSET") commands.push_back({"MSET"});
    commands.back().emplace_back(write.key);
    commands.back().emplace_back(write.value);
  });
  return atomic_write(std::move(commands));
}

Result<std::vector<bool>> insert_in_cluster(Link& link, const Batch& batch) {
  std::vector<Request> requests;
  batch.for_each_write([&](const Batch::Write& write) {
    requests.push_back(key_write({"SET", std::string(write.key), std::string(write.value), "NX"}));
  });
  const Result<std::vector<Reply>> replies = link.pipeline(std::move(requests));
  // Other entries may be stored, so the importer must not send the batch again in parts.
  if (replies.status().is(StatusCode::kTooLarge) && batch.size() > 1) {
    return Status::invalid_argument(std::string(replies.status().message()) +
                                    "; --batch 1 names the line, and lets --skip-bad leave it out");
  }
  ASHLAR_TRY(replies.status());
  std::vector<bool> written;
  written.reserve(batch.size());
  for (const Reply& reply : *replies) written.push_back(reply.kind != Reply::Kind::kNull);
  return written;
}

}  // namespace

Status RemoteBackend::set(std::string_view key, std::string_view value,
                          std::chrono::milliseconds ttl) {
  ASHLAR_TRY(check_value(value));
  Words words = {"SET", std::string(key), std::string(value)};
  if (ttl.count() != 0) words.insert(words.end(), {"PX", std::to_string(ttl.count())});
  return call_on_key(*link_, key_write(std::move(words))).status();
}

Result<PinnedValue> RemoteBackend::get(std::string_view key) {
  ASHLAR_TRY_ASSIGN(Value value, read_value(*link_, key));
  if (!value) return Status::no_such_key();
  const auto owner = std::make_shared<const std::string>(*std::move(value));
  return PinnedValue(*owner, owner);
}

Result<bool> RemoteBackend::exists(std::string_view key, const ReadOptions& options) {
  ASHLAR_TRY_ASSIGN(const Reply reply, call_on_key(*link_, key_read({"EXISTS", std::string(key)}),
                                                   scope_of(options.snapshot)));
  return reply.number != 0;
}

Result<uint64_t> RemoteBackend::del(const std::set<std::string>& keys) {
  std::map<int, Words> by_slot;
  // In a transaction, keys of several slots are refused together.
  const bool is_split = link_->is_cluster() && !link_->in_transaction();
  for (const std::string& key : keys) {
    ASHLAR_TRY(check_key(key));
    by_slot.try_emplace(is_split ? redis::hash_slot(key) : 0, Words{"DEL"})
        .first->second.push_back(key);
  }
  std::vector<Request> requests;
  requests.reserve(by_slot.size());
  for (auto& [slot, words] : by_slot) requests.push_back(key_write(std::move(words)));
  ASHLAR_TRY_ASSIGN(const std::vector<Reply> replies, link_->pipeline(std::move(requests)));
  uint64_t found = 0;
  for (const Reply& reply : replies) found += static_cast<uint64_t>(reply.number);
  return found;
}

Result<int64_t> RemoteBackend::increment(std::string_view key, int64_t delta) {
  const Result<Reply> reply =
      call_on_key(*link_, key_write({"INCRBY", std::string(key), std::to_string(delta)}));
  if (reply.ok()) return reply->number;
  if (!is_untagged(reply.status())) return reply.status();
  // The library also reads numbers that Redis refuses, such as 007.
  int64_t sum = 0;
  ASHLAR_TRY(change_value(*link_, key, [&](const Value& value) -> Result<std::string> {
    ASHLAR_TRY_ASSIGN(sum, add_to_decimal(value.value_or("0"), delta));
    return std::to_string(sum);
  }));
  return sum;
}

Result<bool> RemoteBackend::compare_and_set(std::string_view key,
                                            std::optional<std::string_view> expected,
                                            std::optional<std::string_view> desired) {
  ASHLAR_TRY(link_->check_writable());
  bool is_expected = false;
  ASHLAR_TRY(link_->transact([&]() -> Status {
    ASHLAR_TRY_ASSIGN(const Value value, read_value(*link_, key));
    is_expected = value == expected;
    if (!is_expected) return {};
    return desired ? set(key, *desired, {}) : del({std::string(key)}).status();
  }));
  return is_expected;
}

Status RemoteBackend::update(std::string_view key, const Update& update) {
  ASHLAR_TRY_ASSIGN(const JsonUpdate changes, parse_changes(update));
  return change_value(*link_, key, [&](const Value& value) -> Result<std::string> {
    if (!value && !update.is_upsert()) return Status::no_such_key();
    return changed_text(key, value.value_or("{}"), changes, !value);
  });
}

Result<std::optional<std::chrono::milliseconds>> RemoteBackend::ttl(std::string_view key) {
  ASHLAR_TRY_ASSIGN(const Reply reply, call_on_key(*link_, key_read({"PTTL", std::string(key)})));
  if (reply.number < -1) return Status::no_such_key();
  return reply.number < 0 ? std::nullopt : std::optional(std::chrono::milliseconds(reply.number));
}

Status RemoteBackend::persist(std::string_view key) {
  ASHLAR_TRY_ASSIGN(const Reply reply,
                    call_on_key(*link_, key_write({"PERSIST", std::string(key)})));
  // 0 also means that it had no expiry time.
  return reply.number != 0 ? Status() : ttl(key).status();
}

Status RemoteBackend::expire(std::string_view key, std::chrono::system_clock::time_point at) {
  const auto at_ms = std::chrono::duration_cast<std::chrono::milliseconds>(at.time_since_epoch());
  ASHLAR_TRY_ASSIGN(const Reply reply,
                    call_on_key(*link_, key_write({"PEXPIREAT", std::string(key),
                                                   std::to_string(at_ms.count())})));
  return reply.number != 0 ? Status() : Status::no_such_key();
}

uint64_t RemoteBackend::most_batch_bytes() {
  return kRemoteBatchBytes;
}

Result<std::vector<bool>> RemoteBackend::find_existing(const Batch& batch) {
  std::vector<Request> requests;
  batch.for_each_write([&](const Batch::Write& write) {
    requests.push_back(key_read({"EXISTS", std::string(write.key)}));
  });
  ASHLAR_TRY_ASSIGN(const std::vector<Reply> replies, link_->pipeline(std::move(requests)));
  std::vector<bool> existing(replies.size());
  for (std::size_t i = 0; i < replies.size(); ++i) existing[i] = replies[i].number != 0;
  return existing;
}

Status RemoteBackend::write(const Batch& batch) {
  if (batch.empty()) return {};
  return untagged_as(StatusCode::kTooLarge, link_->is_cluster()
                                                ? link_->pipeline(sets_for_cluster(batch)).status()
                                                : link_->call(sets_for_server(batch)).status());
}

Result<std::vector<bool>> RemoteBackend::insert(const Batch& batch) {
  if (link_->is_cluster()) return insert_in_cluster(*link_, batch);
  Words words = {"MSETNX"};
  batch.for_each_write([&](const Batch::Write& write) {
    words.emplace_back(write.key);
    words.emplace_back(write.value);
  });
  ASHLAR_TRY_ASSIGN(const Reply reply, link_->call(key_write(std::move(words))));
  return std::vector<bool>(batch.size(), reply.number != 0);
}

}  // namespace ashlar::tools::remote
