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
#include "remote/calls.h"
#include "remote/server_errors.h"
#include "resp/numbers.h"

namespace ashlar::remote {
namespace {

using Value = std::optional<std::string>;

// For a write that follows its own read.
constexpr std::size_t kLargestQueuedValueBytes = std::size_t{1} << 20;

Result<Reply> call_on_key(Link& link, Request request) {
  const std::string key = request.words[1];
  ASHLAR_TRY(check_key(key));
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

// Replaces the value with what `change` makes of it, atomically. A key that exists keeps its expiry
// time, and a new one gets `ttl`.
Status change_value(Link& link, std::string_view key, std::chrono::milliseconds ttl,
                    const std::function<Result<std::string>(const Value&)>& change) {
  return link.transact([&]() -> Status {
    ASHLAR_TRY_ASSIGN(const Value value, read_value(link, key));
    ASHLAR_TRY_ASSIGN(std::string changed, change(value));
    const Link::Queuing queuing(link, changed.size() <= kLargestQueuedValueBytes);
    if (!value) return set_value(link, {.key = key, .value = changed, .write = {.ttl = ttl}});
    return replace_value(link, key, changed);
  });
}

Words swap_command(const Call& call) {
  if (!call.desired && !call.expected) return {"GET", std::string(call.key)};
  if (!call.desired) return {"DELIFEQ", std::string(call.key), std::string(*call.expected)};
  Words words = set_command({Batch::Operation::kSet, call.key, *call.desired, call.write.ttl, {}});
  words.emplace_back(call.expected ? "IFEQ" : "NX");
  words.emplace_back(call.expected.value_or("GET"));
  return words;
}

Words patch_command(const Call& call) {
  Words words = {"ASH.PATCH", std::string(call.key), ""};
  if (call.update->is_upsert()) words.emplace_back("UPSERT");
  if (call.write.ttl.count() != 0)
    words.insert(words.end(), {"PX", std::to_string(call.write.ttl.count())});
  for (const auto& [kind, path, json] : call.update->changes())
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

Result<std::vector<Reply>> request_values(Link& link, const Call& call) {
  // In a transaction, a gateway would ask the shards for one key at a time.
  if (link.is_gateway() && call.keys->size() > 1 && (call.number == 0 || link.in_transaction())) {
    Words words = {"ASH.MGET"};
    words.insert(words.end(), call.keys->begin(), call.keys->end());
    if (auto reply = link.try_shortcut(key_read(std::move(words)))) {
      ASHLAR_TRY(reply->status());
      return std::move((*reply)->items);
    }
  }
  std::vector<Request> gets;
  for (const std::string_view key : *call.keys) gets.push_back(key_read({"GET", std::string(key)}));
  return call.number != 0 ? link.exchange(std::move(gets)) : read_together(link, std::move(gets));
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

Result<std::string> get_value(Link& link, const Call& call) {
  ASHLAR_TRY_ASSIGN(Value value, read_value(link, call.key));
  if (!value) return Status::no_such_key();
  return *std::move(value);
}

Result<rpc::Values> get_values(Link& link, const Call& call) {
  const std::vector<std::string_view>& keys = *call.keys;
  for (const std::string_view key : keys) ASHLAR_TRY(check_key(key));
  ASHLAR_TRY_ASSIGN(std::vector<Reply> replies, request_values(link, call));
  if (replies.size() != keys.size()) return unexpected_reply();
  rpc::Values values;
  for (Reply& reply : replies) {
    const Status status = link.status_of(reply);
    ASHLAR_TRY(status.is(StatusCode::kWrongType) ? refuse_head(StoredKey(keys[values.size()]))
                                                 : status);
    values.push_back(value_in(std::move(reply)));
  }
  return values;
}

Result<bool> key_exists(Link& link, const Call& call) {
  ASHLAR_TRY_ASSIGN(const Reply reply,
                    call_on_key(link, key_read({"EXISTS", std::string(call.key)})));
  return reply.number != 0;
}

Result<CollectionValue> get_collection(Link& link, const Call& call) {
  const std::string key(call.key);
  CollectionValue collection;
  ASHLAR_TRY(link.transact([&]() -> Status {
    ASHLAR_TRY_ASSIGN(const Reply name, call_on_key(link, key_read({"TYPE", key})));
    ASHLAR_TRY_ASSIGN(const auto type, collection_type(key, name.text));
    ASHLAR_TRY_ASSIGN(Reply elements, link.call(key_read(elements_command(type, key))));
    ASHLAR_TRY_ASSIGN(collection, collection_of(type, std::move(elements.items)));
    return {};
  }));
  return collection;
}

Result<rpc::TimeLeft> time_left(Link& link, const Call& call) {
  return read_time<std::chrono::milliseconds>(link, "PTTL", call.key);
}

Result<rpc::Deadline> expiry_time(Link& link, const Call& call) {
  return read_time<uint64_t>(link, "PEXPIRETIME", call.key);
}

Status set_value(Link& link, const Call& call) {
  ASHLAR_TRY(check_value(call.value));
  ASHLAR_TRY(check_ttl(call.write.ttl));
  const Batch::Write write{Batch::Operation::kSet, call.key, call.value, call.write.ttl, {}};
  return call_on_key(link, key_write(set_command(write))).status();
}

Status replace_value(Link& link, std::string_view key, std::string_view value) {
  return link.call(key_write({"SET", std::string(key), std::string(value), "KEEPTTL"})).status();
}

Status delete_key(Link& link, const Call& call) {
  return call_on_key(link, key_write({"DEL", std::string(call.key)})).status();
}

Result<int64_t> increment(Link& link, const Call& call) {
  ASHLAR_TRY(check_ttl(call.write.ttl));
  std::vector<Words> commands;
  if (call.write.ttl.count() != 0) {
    commands.push_back(set_command({Batch::Operation::kSet, call.key, "0", call.write.ttl, {}}));
    commands.back().emplace_back("NX");
  }
  commands.push_back({"INCRBY", std::string(call.key), std::to_string(call.number)});
  const Result<Reply> reply = call_on_key(link, atomic_write(std::move(commands)));
  if (reply.ok()) return reply->items.empty() ? reply->number : reply->items.back().number;
  // The library also reads numbers that Redis refuses, such as 007.
  if (!is_untagged(reply.status())) return reply.status();
  int64_t sum = 0;
  const auto add = [&](const Value& value) -> Result<std::string> {
    ASHLAR_TRY_ASSIGN(sum, add_to_decimal(value.value_or("0"), call.number));
    return std::to_string(sum);
  };
  ASHLAR_TRY(change_value(link, call.key, call.write.ttl, add));
  return sum;
}

Result<bool> compare_and_set(Link& link, const Call& call) {
  ASHLAR_TRY(check_ttl(call.write.ttl));
  ASHLAR_TRY(check_key(call.key));
  if (!link.in_transaction() && check_value(call.desired.value_or("")).ok()) {
    if (const auto reply = link.try_shortcut(key_write(swap_command(call)))) {
      ASHLAR_TRY(reply->status());
      const bool is_null = (*reply)->kind == Reply::Kind::kNull;
      if (!call.expected) return is_null;
      return call.desired ? !is_null : (*reply)->number != 0;
    }
  }
  bool is_expected = false;
  ASHLAR_TRY(link.transact([&]() -> Status {
    ASHLAR_TRY_ASSIGN(const Value value, read_value(link, call.key));
    is_expected = value == call.expected;
    if (!is_expected) return {};
    const Link::Queuing queuing(link, call.desired.value_or("").size() <= kLargestQueuedValueBytes);
    if (!call.desired) return delete_key(link, call);
    return set_value(link, {.key = call.key, .value = *call.desired, .write = call.write});
  }));
  return is_expected;
}

Status update_document(Link& link, const Call& call) {
  ASHLAR_TRY(check_ttl(call.write.ttl));
  ASHLAR_TRY_ASSIGN(const JsonUpdate changes, parse_changes(*call.update));
  ASHLAR_TRY(check_key(call.key));
  if (!link.in_transaction() || link.rebases()) {
    if (const auto reply = link.try_shortcut(key_write(patch_command(call))))
      return !reply->ok() || (*reply)->number != 0 ? reply->status() : Status::no_such_key();
  }
  return change_value(link, call.key, call.write.ttl,
                      [&](const Value& value) -> Result<std::string> {
                        if (!value && !call.update->is_upsert()) return Status::no_such_key();
                        return changed_text(call.key, value.value_or("{}"), changes, !value);
                      });
}

Status persist_key(Link& link, const Call& call) {
  ASHLAR_TRY_ASSIGN(const Reply reply,
                    call_on_key(link, key_write({"PERSIST", std::string(call.key)})));
  // 0 also means that it had no expiry time.
  return reply.number != 0 ? Status() : time_left(link, call).status();
}

Status expire_key(Link& link, const Call& call) {
  Words words = {"PEXPIREAT", std::string(call.key), std::to_string(call.number)};
  ASHLAR_TRY_ASSIGN(const Reply reply, call_on_key(link, key_write(std::move(words))));
  return reply.number != 0 ? Status() : Status::no_such_key();
}

}  // namespace ashlar::remote
