// Puts the calls of a backend into their wire form. connect/execute.h does the reverse.
#pragma once

#include <utility>

#include "base/coding.h"
#include "connect/call.h"

namespace ashlar::sharing {

class GuestCalls : public DatabaseBackend {
  using enum Method;

 public:
  Status get(Bytes key, std::string* value) final {
    ASHLAR_TRY_ASSIGN(*value, ask<std::string>({kGet, key}));
    return {};
  }
  Status get_many(const std::vector<Bytes>& keys, bool /*is_loose*/, Values* values) final {
    ASHLAR_TRY_ASSIGN(*values, ask<Values>({.method = kGetMany, .keys = &keys}));
    return {};
  }
  Result<bool> exists(Bytes key) final { return ask<bool>({kExists, key}); }
  Result<CollectionValue> get_collection(Bytes key) final {
    return ask<CollectionValue>({kGetCollection, key});
  }
  Result<TimeLeft> ttl(Bytes key) final { return ask<TimeLeft>({kTtl, key}); }
  Result<Deadline> expires_at_ms(Bytes key) final { return ask<Deadline>({kExpiresAt, key}); }
  Scan range(const RangeCall& call) final {
    return scan({.method = call.keys_only ? kKeys : kRange,
                 .key = call.from,
                 .value = call.to,
                 .reverse = call.reverse,
                 .limit = call.limit});
  }
  Result<uint64_t> count_range(Bytes from, Bytes to) final {
    return ask<uint64_t>({kCountRange, from, to});
  }
  Scan query(const QueryCall& call) final { return send(call, &GuestCalls::scan); }
  Result<uint64_t> count_where(const QueryCall& call) final {
    return send(call, &GuestCalls::ask<uint64_t>);
  }
  Result<Explanation> explain(const QueryCall& call) final {
    return send(call, &GuestCalls::ask<Explanation>);
  }
  Result<std::string> feed_token(Bytes prefix) final {
    return ask<std::string>({kFeedToken, prefix});
  }

  Status set(Bytes key, Bytes value, const WriteOptions& options) final {
    return perform({.method = kSet, .key = key, .value = value, .write = options});
  }
  Status del(Bytes key, const WriteOptions& options) final {
    return perform({.method = kDelete, .key = key, .write = options});
  }
  Status write(const Batch& batch, const WriteOptions& options) final {
    return perform({.method = kWrite, .batch = &batch, .write = options});
  }
  Result<int64_t> increment(Bytes key, int64_t delta, const WriteOptions& options) final {
    return ask<int64_t>({.method = kIncrement, .key = key, .number = delta, .write = options});
  }
  Result<bool> compare_and_set(Bytes key, std::optional<Bytes> expected,
                               std::optional<Bytes> desired, const WriteOptions& options) final {
    return ask<bool>({.method = kCompareAndSet,
                      .key = key,
                      .expected = expected,
                      .desired = desired,
                      .write = options});
  }
  Status update(Bytes key, const Update& update, const WriteOptions& options) final {
    return perform({.method = kUpdate, .key = key, .update = &update, .write = options});
  }
  Status persist(Bytes key, const WriteOptions& options) final {
    return perform({.method = kPersist, .key = key, .write = options});
  }
  Status expire(Bytes key, int64_t at_ms, const WriteOptions& options) final {
    return perform({.method = kExpire, .key = key, .number = at_ms, .write = options});
  }
  Result<Changed> change_where(const QueryCall& call) final {
    if (call.kind == QueryCall::Kind::kDelete) {
      ASHLAR_TRY_ASSIGN(const uint64_t deleted, count_where(call));
      return Changed{deleted};
    }
    ASHLAR_TRY_ASSIGN(Updated updated, send(call, &GuestCalls::ask<Updated>));
    if (call.kind == QueryCall::Kind::kUpdate || updated.documents == 0)
      return Changed{updated.documents, {std::move(updated.upserted_key), {}}};
    ByteReader in(updated.upserted_key);
    return Changed{1, {std::string(in.prefixed()), std::string(in.bytes(in.left()))}};
  }

  virtual Result<Answer> run(const Call& call) = 0;

 protected:
  virtual Scan scan(const Call& call) = 0;

  Status perform(const Call& call) { return run(call).status(); }
  template <typename Value>
  Result<Value> ask(const Call& call) {
    return value_in<Value>(run(call));
  }

 private:
  template <typename Outcome>
  Outcome send(const QueryCall& call, Outcome (GuestCalls::*how)(const Call&)) {
    ASHLAR_TRY_ASSIGN(const QueryOptions options, remote::portable_options(call));
    return (this->*how)({.method = kQueryMethods[std::to_underlying(call.kind)],
                         .key = call.prefix,
                         .value = call.filter,
                         .operand = call.operand,
                         .grouping = call.grouping,
                         .query = &options});
  }
};

}  // namespace ashlar::sharing
