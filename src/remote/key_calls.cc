// Calls on single keys.
#include <algorithm>
#include <utility>

#include "api/collection_calls.h"
#include "api/document_calls.h"
#include "base/decimal.h"
#include "base/key_space.h"
#include "base/try.h"
#include "db/write/commit.h"
#include "read/point_reader.h"
#include "remote/link_backend.h"
#include "remote/server_errors.h"
#include "resp/numbers.h"

namespace ashlar::remote {
namespace {

using Value = std::optional<std::string>;

// For a write that follows its own read.
constexpr std::size_t kLargestQueuedValueBytes = std::size_t{1} << 20;

Result<Reply> call_on_key(Link& link, Request request) {
  const std::string key = request.words[1];
  Result<Reply> reply = link.call(std::move(request));
  if (reply.status().is(StatusCode::kWrongType)) return refuse_head(StoredKey(key));
  return reply;
}

Value value_in(Reply reply) {
  return reply.kind == Reply::Kind::kNull ? Value() : Value(std::move(reply.text));
}

Result<Value> read_value(Link& link, std::string_view key) {
  ASHLAR_TRY_ASSIGN(Reply reply, call_on_key(link, key_read({"GET", std::string(key)})));
  return value_in(std::move(reply));
}

Words swap_command(Bytes key, std::optional<Bytes> expected, std::optional<Bytes> desired,
                   std::chrono::milliseconds ttl) {
  if (!desired && !expected) return {"GET", std::string(key)};
  if (!desired) return {"DELIFEQ", std::string(key), std::string(*expected)};
  Words words = set_command({Batch::Operation::kSet, key, *desired, ttl, {}});
  words.emplace_back(expected ? "IFEQ" : "NX");
  words.emplace_back(expected.value_or("GET"));
  return words;
}

Words patch_command(Bytes key, const Update& update, const WriteOptions& options) {
  Words words = {"ASH.PATCH", std::string(key), ""};
  if (update.is_upsert()) words.emplace_back("UPSERT");
  if (options.ttl.count() != 0)
    words.insert(words.end(), {"PX", std::to_string(options.ttl.count())});
  for (const auto& [kind, path, json] : update.changes())
    words.insert(words.end(), {"CHANGE", std::to_string(static_cast<int>(kind)), path, json});
  return words;
}

// Reads from one snapshot, except across the slots of a cluster. MGET would hide collections.
Result<std::vector<Reply>> read_together(Link& link, std::vector<Request> gets) {
  const auto is_elsewhere = [&](const Request& get) { return get.slot != gets.front().slot; };
  if (gets.size() <= 1 || link.in_transaction() ||
      (link.is_cluster() && std::ranges::any_of(gets, is_elsewhere))) {
    return link.exchange(std::move(gets));
  }
  for (std::size_t i = 1; i < gets.size(); ++i)
    gets[0].followers.push_back(std::move(gets[i].words));
  gets.resize(1);
  ASHLAR_TRY_ASSIGN(std::vector<Reply> replies, link.exchange(std::move(gets)));
  if (client::is_error(replies[0])) return link.status_of(replies[0]);
  return std::move(replies[0].items);
}

Result<std::vector<Reply>> request_values(Link& link, const std::vector<Bytes>& keys,
                                          bool is_loose) {
  // In a transaction, a gateway would ask the shards for one key at a time.
  if (link.is_gateway() && keys.size() > 1 && (!is_loose || link.in_transaction())) {
    Words words = {"ASH.MGET"};
    words.insert(words.end(), keys.begin(), keys.end());
    if (auto reply = link.try_shortcut(key_read(std::move(words)))) {
      ASHLAR_TRY(reply->status());
      return std::move((*reply)->items);
    }
  }
  std::vector<Request> gets;
  gets.reserve(keys.size());
  for (const std::string_view key : keys) gets.push_back(key_read({"GET", std::string(key)}));
  return is_loose ? link.exchange(std::move(gets)) : read_together(link, std::move(gets));
}

Words elements_command(CollectionValue::Type type, const std::string& key) {
  using enum CollectionValue::Type;
  if (type == kList) return {"LRANGE", key, "0", "-1"};
  if (type == kSortedSet) return {"ZRANGE", key, "0", "-1", "WITHSCORES"};
  return {type == kHash ? "HGETALL" : "SMEMBERS", key};
}

Result<CollectionValue> collection_of(CollectionValue::Type type, std::vector<Reply> parts) {
  using enum CollectionValue::Type;
  CollectionValue collection{type};
  const std::size_t width = type == kHash || type == kSortedSet ? 2 : 1;
  for (std::size_t at = 0; at + width <= parts.size(); at += width) {
    CollectionValue::Element& element = collection.elements.emplace_back();
    element.member = std::move(parts[at].text);
    if (type == kHash) {
      element.value = std::move(parts[at + 1].text);
    } else if (type == kSortedSet) {
      const std::optional<double> score = redis::parse_double(parts[at + 1].text);
      if (!score) return unexpected_reply();
      element.score = *score;
    }
  }
  put_in_order(&collection);
  return collection;
}

// For PTTL and PEXPIRETIME.
template <typename Time>
Result<std::optional<Time>> read_time(Link& link, const char* command, std::string_view key) {
  ASHLAR_TRY_ASSIGN(const Reply reply, call_on_key(link, key_read({command, std::string(key)})));
  if (reply.number < -1) return Status::no_such_key();
  return reply.number < 0 ? std::nullopt : std::optional(static_cast<Time>(reply.number));
}

}  // namespace

// Replaces the value with what `change` makes of it, atomically. A key that exists keeps its expiry
// time, and a new one gets the TTL.
Status LinkBackend::change_value(Bytes key, const WriteOptions& options,
                                 const std::function<Result<std::string>(const Value&)>& change) {
  return link_->transact([&]() -> Status {
    ASHLAR_TRY_ASSIGN(const Value value, read_value(*link_, key));
    ASHLAR_TRY_ASSIGN(const std::string changed, change(value));
    const Link::Queuing queuing(*link_, changed.size() <= kLargestQueuedValueBytes);
    return value ? replace(key, changed) : set(key, changed, options);
  });
}

Status LinkBackend::get(Bytes key, std::string* value) {
  ASHLAR_TRY_ASSIGN(Value found, read_value(*link_, key));
  if (!found) return Status::no_such_key();
  *value = *std::move(found);
  return {};
}

Status LinkBackend::get_many(const std::vector<Bytes>& keys, bool is_loose, Values* values) {
  ASHLAR_TRY_ASSIGN(std::vector<Reply> replies, request_values(*link_, keys, is_loose));
  if (replies.size() != keys.size()) return unexpected_reply();
  values->resize(keys.size());
  for (std::size_t at = 0; at < keys.size(); ++at) {
    const Status status = link_->status_of(replies[at]);
    ASHLAR_TRY(status.is(StatusCode::kWrongType) ? refuse_head(StoredKey(keys[at])) : status);
    (*values)[at] = value_in(std::move(replies[at]));
  }
  return {};
}

Result<bool> LinkBackend::exists(Bytes key) {
  ASHLAR_TRY_ASSIGN(const Reply reply, call_on_key(*link_, key_read({"EXISTS", std::string(key)})));
  return reply.number != 0;
}

Result<CollectionValue> LinkBackend::get_collection(Bytes name) {
  const std::string key(name);
  CollectionValue collection;
  ASHLAR_TRY(link_->transact([&]() -> Status {
    ASHLAR_TRY_ASSIGN(const Reply kind, call_on_key(*link_, key_read({"TYPE", key})));
    ASHLAR_TRY_ASSIGN(const auto type, collection_type(key, kind.text));
    ASHLAR_TRY_ASSIGN(Reply elements, link_->call(key_read(elements_command(type, key))));
    ASHLAR_TRY_ASSIGN(collection, collection_of(type, std::move(elements.items)));
    return {};
  }));
  return collection;
}

Result<TimeLeft> LinkBackend::ttl(Bytes key) {
  return read_time<std::chrono::milliseconds>(*link_, "PTTL", key);
}

Result<Deadline> LinkBackend::expires_at_ms(Bytes key) {
  return read_time<uint64_t>(*link_, "PEXPIRETIME", key);
}

Status LinkBackend::set(Bytes key, Bytes value, const WriteOptions& options) {
  ASHLAR_TRY(check_value(value));
  ASHLAR_TRY(check_ttl(options.ttl));
  const Batch::Write write{Batch::Operation::kSet, key, value, options.ttl, {}};
  return call_on_key(*link_, key_write(set_command(write))).status();
}

Status LinkBackend::replace(Bytes key, Bytes value) {
  return link_->call(key_write({"SET", std::string(key), std::string(value), "KEEPTTL"})).status();
}

Status LinkBackend::del(Bytes key, const WriteOptions& /*options*/) {
  return call_on_key(*link_, key_write({"DEL", std::string(key)})).status();
}

Result<int64_t> LinkBackend::increment(Bytes key, int64_t delta, const WriteOptions& options) {
  ASHLAR_TRY(check_ttl(options.ttl));
  std::vector<Words> commands;
  if (options.ttl.count() != 0) {
    commands.push_back(set_command({Batch::Operation::kSet, key, "0", options.ttl, {}}));
    commands.back().emplace_back("NX");
  }
  commands.push_back({"INCRBY", std::string(key), std::to_string(delta)});
  const Result<Reply> reply = call_on_key(*link_, atomic_write(std::move(commands)));
  if (reply.ok()) return reply->items.empty() ? reply->number : reply->items.back().number;
  // The library also reads numbers that Redis refuses, such as 007.
  if (!is_untagged(reply.status())) return reply.status();
  int64_t sum = 0;
  const auto add = [&](const Value& value) -> Result<std::string> {
    ASHLAR_TRY_ASSIGN(sum, add_to_decimal(value.value_or("0"), delta));
    return std::to_string(sum);
  };
  ASHLAR_TRY(change_value(key, options, add));
  return sum;
}

Result<bool> LinkBackend::compare_and_set(Bytes key, std::optional<Bytes> expected,
                                          std::optional<Bytes> desired,
                                          const WriteOptions& options) {
  ASHLAR_TRY(check_ttl(options.ttl));
  if (!link_->in_transaction() && check_value(desired.value_or("")).ok()) {
    if (const auto reply =
            link_->try_shortcut(key_write(swap_command(key, expected, desired, options.ttl)))) {
      ASHLAR_TRY(reply->status());
      const bool is_null = (*reply)->kind == Reply::Kind::kNull;
      if (!expected) return is_null;
      return desired ? !is_null : (*reply)->number != 0;
    }
  }
  bool is_expected = false;
  ASHLAR_TRY(link_->transact([&]() -> Status {
    ASHLAR_TRY_ASSIGN(const Value value, read_value(*link_, key));
    is_expected = value == expected;
    if (!is_expected) return {};
    const Link::Queuing queuing(*link_, desired.value_or("").size() <= kLargestQueuedValueBytes);
    return desired ? set(key, *desired, options) : del(key, options);
  }));
  return is_expected;
}

Status LinkBackend::update(Bytes key, const Update& update, const WriteOptions& options) {
  ASHLAR_TRY(check_ttl(options.ttl));
  ASHLAR_TRY_ASSIGN(const JsonUpdate changes, parse_changes(update));
  if (!link_->in_transaction() || link_->rebases()) {
    if (const auto reply = link_->try_shortcut(key_write(patch_command(key, update, options))))
      return !reply->ok() || (*reply)->number != 0 ? reply->status() : Status::no_such_key();
  }
  return change_value(key, options, [&](const Value& value) -> Result<std::string> {
    if (!value && !update.is_upsert()) return Status::no_such_key();
    return changed_text(key, value.value_or("{}"), changes, !value);
  });
}

Status LinkBackend::persist(Bytes key, const WriteOptions& /*options*/) {
  ASHLAR_TRY_ASSIGN(const Reply reply,
                    call_on_key(*link_, key_write({"PERSIST", std::string(key)})));
  // 0 also means that it had no expiry time.
  return reply.number != 0 ? Status() : ttl(key).status();
}

Status LinkBackend::expire(Bytes key, int64_t at_ms, const WriteOptions& /*options*/) {
  Words words = {"PEXPIREAT", std::string(key), std::to_string(at_ms)};
  ASHLAR_TRY_ASSIGN(const Reply reply, call_on_key(*link_, key_write(std::move(words))));
  return reply.number != 0 ? Status() : Status::no_such_key();
}

}  // namespace ashlar::remote
