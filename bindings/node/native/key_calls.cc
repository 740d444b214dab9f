// Exported functions that read and write keys and ranges.
#include <algorithm>
#include <chrono>
#include <limits>
#include <optional>
#include <ranges>
#include <utility>

#include "addon.h"
#include "ashlar/rewrite.h"
#include "keys.h"

namespace ashlar::node {
namespace {

using std::chrono::milliseconds;

// A larger buffer is freed after a synchronous get.
constexpr std::size_t kMaximumReusedValueBytes = std::size_t{1} << 20;
// An upper bound on what a write takes in a commit besides its key and value.
constexpr std::size_t kWriteOverheadBytes = 32;
constexpr std::size_t kDeletionsPerCommit = 4096;
// A call with more keys would keep the JavaScript thread for too long.
constexpr std::size_t kMaximumImmediateKeys = 256;

std::vector<std::string> engine_keys(const Value& keys) {
  std::vector<std::string> result;
  for (const Value& key : keys.elements()) result.push_back(engine_key(key));
  return result;
}

napi_value get_in_round(const Source& source, const std::string& key, bool as_text) {
  Store& store = *source.store;
  std::shared_ptr<GetRound> round = store.last_round.lock();
  std::optional<std::size_t> number;
  if (round != nullptr && store.scheduler->has_waiting(kRoundQueue)) number = round->add(key);
  while (!number) {
    store.last_round = round = std::make_shared<GetRound>();
    number = round->add(key);
  }
  return source.submit_read(kRoundQueue, [source, round, own = *number, as_text]() -> Reply {
    std::optional<std::string> value = round->take(source.database(), own);
    if (!value) return {};
    return [bytes = *std::move(value), as_text](Js js) { return js.value(bytes, as_text); };
  });
}

// (source, key, asText)
napi_value get_value(const Call& call) {
  const std::string key = engine_key(call[1]);
  const bool as_text = call[2].boolean();
  const auto get = [key, as_text](const Source& source) -> Reply {
    std::string value;
    if (!source.get(key, &value)) return {};
    return [value = std::move(value), as_text](Js js) { return js.value(value, as_text); };
  };
  const Source& source = call.source();
  if (!source.is_connection()) return call.read(kGetQueue, get);
  const Answer answer = call.try_now(source, Effect::kNone, get);
  return answer ? *answer : get_in_round(source, key, as_text);
}

// Runs a synchronous get of (source, key), and returns what `convert` makes of the value.
template <typename Convert>
napi_value get_now(const Call& call, Convert convert) {
  const Source& source = call.source();
  source.require_idle();
  std::string& value = call.addon.value;
  if (!source.get(engine_key(Bytes(call[1]).view()), &value)) return nullptr;
  napi_value result = convert(value);
  if (value.capacity() > kMaximumReusedValueBytes) std::string().swap(value);
  return result;
}

// (source, key)
napi_value get_text_now(const Call& call) {
  return get_now(call, [&](std::string_view value) { return call.js.value(value, true); });
}

// (source, key, slab, offset) -> the size of the value, which was copied into the slab at that
// offset, or a Buffer if it does not fit. Creating a Buffer here costs more than the get.
napi_value get_bytes_now(const Call& call) {
  return get_now(call, [&](std::string_view value) {
    const std::span<char> slab = call[2].memory();
    const auto offset = static_cast<std::size_t>(call[3].integer());
    if (offset > slab.size() || value.size() > slab.size() - offset) return call.js.buffer(value);
    std::copy(value.begin(), value.end(), slab.subspan(offset).begin());
    return call.js.count(value.size());
  });
}

// (source, keys, asText)
napi_value get_values(const Call& call) {
  std::vector<std::string> keys = engine_keys(call[1]);
  const bool is_short = keys.size() <= kMaximumImmediateKeys;
  auto get = [keys = std::move(keys), as_text = call[2].boolean()](const Source& source) -> Reply {
    auto values =
        require(source.transaction ? source.transaction->get_many(keys)
                                   : source.database().get_many(keys, source.read_options()));
    return [values = std::move(values), as_text](Js js) {
      return js.array(values, [&](const std::optional<std::string>& value) {
        return value ? js.value(*value, as_text) : js.undefined();
      });
    };
  };
  return call.read(kSlowQueue, std::move(get), is_short);
}

std::vector<bool> which_exist(const Source& source, const std::vector<std::string>& keys) {
  std::vector<bool> answers;
  answers.reserve(keys.size());
  // Without a snapshot, only a single call reads all keys at one point in time.
  if (keys.size() > 1 && !source.snapshot && !source.transaction) {
    auto values = source.database().get_many(keys);
    if (values.status().is(StatusCode::kWrongType) || values.status().is(StatusCode::kTooLarge)) {
      if (const Source fixed = source.for_reader(); fixed.snapshot) return which_exist(fixed, keys);
    } else {
      for (const auto& value : require(std::move(values))) answers.push_back(value.has_value());
      return answers;
    }
  }
  for (const std::string& key : keys) {
    answers.push_back(require(source.transaction
                                  ? source.transaction->exists(key)
                                  : source.database().exists(key, source.read_options())));
  }
  return answers;
}

// (source, keys)
napi_value have_keys(const Call& call) {
  std::vector<std::string> keys = engine_keys(call[1]);
  const bool is_short = keys.size() <= kMaximumImmediateKeys;
  auto check_all = [keys = std::move(keys)](const Source& source) -> Reply {
    return [answers = which_exist(source, keys)](Js js) {
      return js.array(answers, [&](bool has) { return js.boolean(has); });
    };
  };
  return call.read(kGetQueue, std::move(check_all), is_short);
}

// (source, key, asText) -> {type, elements}, or undefined without the key
napi_value get_collection(const Call& call) {
  const bool as_text = call[2].boolean();
  return call.read(kSlowQueue, [key = engine_key(call[1]), as_text](const Source& source) -> Reply {
    auto result = source.transaction ? source.transaction->get_collection(key)
                                     : source.database().get_collection(key, source.read_options());
    if (!found(result.status())) return {};
    return [collection = *std::move(result), as_text](Js js) {
      const auto convert = [&](const CollectionValue::Element& element) {
        return js.object({{"member", js.value(element.member, as_text)},
                          {"value", js.value(element.value, as_text)},
                          {"score", js.number(element.score)}});
      };
      return js.object({{"type", js.count(static_cast<uint64_t>(collection.type))},
                        {"elements", js.array(collection.elements, convert)}});
    };
  });
}

// A write is a key, a value and a TTL, which is 0 for none and undefined for a deletion.
void add_write(const Value& key, const Value& value, const Value& ttl, Write* write) {
  const Bytes key_bytes(key);
  write->bytes += key_bytes.view().size() + kWriteOverheadBytes;
  if (ttl.is_undefined()) {
    write->batch.del(engine_key(key_bytes.view()));
    return;
  }
  const Bytes value_bytes(value);
  write->bytes += value_bytes.view().size();
  write->batch.set(engine_key(key_bytes.view()), value_bytes.view(), milliseconds(ttl.integer()));
}

napi_value submit_write(const Call& call, Write write, std::size_t keys) {
  const Source& source = call.source();
  write.durability = source.take_durability(call[1]);
  if (source.transaction) {
    auto buffer = [batch = std::move(write.batch)](const Source& to) {
      return status_reply(to.transaction->write(batch));
    };
    return call.write(std::move(buffer), keys <= kMaximumImmediateKeys);
  }
  write.database = &source.database();
  return source.store->scheduler->submit(std::move(write));
}

// (source, onDisk, key, value, ttl)
napi_value write_one(const Call& call) {
  // A batch takes its keys literally.
  if (call[4].is_undefined() && may_be_pattern(Bytes(call[2]).view())) {
    const WriteOptions options{.durability = call.source().take_durability(call[1])};
    return call.write([options, key = engine_key(call[2])](const Source& source) {
      return status_reply(source.transaction ? source.transaction->del(key)
                                             : source.database().del(key, options));
    });
  }
  Write write;
  add_write(call[2], call[3], call[4], &write);
  return submit_write(call, std::move(write), 1);
}

// (source, onDisk, [key, value, ttl, key, value, ttl, ...])
napi_value write_many(const Call& call) {
  const std::vector<Value> items = call[2].elements();
  Write write;
  for (std::size_t i = 0; i + 2 < items.size(); i += 3) {
    add_write(items[i], items[i + 1], items[i + 2], &write);
  }
  return submit_write(call, std::move(write), items.size() / 3);
}

// (source, onDisk, key, value, ttl)
napi_value write_now(const Call& call) {
  const Source& source = call.source();
  source.require_idle();
  source.has_written = true;
  if (!source.transaction) source.store->scheduler->finish_reads();
  const Bytes key_bytes(call[2]);
  const std::string_view key = engine_key(key_bytes.view());
  WriteOptions options{.durability = source.take_durability(call[1])};
  if (call[4].is_undefined()) {
    require(source.transaction ? source.transaction->del(key)
                               : source.database().del(key, options));
  } else {
    const Bytes value(call[3]);
    options.ttl = milliseconds(call[4].integer());
    require(source.transaction ? source.transaction->set(key, value.view(), options.ttl)
                               : source.database().set(key, value.view(), options));
  }
  return nullptr;
}

void delete_each_key(Reader& reader, uint64_t limit, std::optional<Durability> durability) {
  while (limit > 0) {
    const Chunk chunk =
        reader.read(std::min<uint64_t>(limit, kDeletionsPerCommit), Format::kBuffer, Format::kSkip);
    Batch batch;
    std::size_t start = 0;
    for (const uint32_t end : chunk.ends | std::views::stride(2)) {
      batch.del(engine_key(std::string_view(chunk.keys.bytes).substr(start, end - start)));
      start = end;
    }
    if (!batch.empty()) require(reader.source().write(batch, durability));
    limit = chunk.is_last ? 0 : limit - chunk.count();
  }
}

// (source, onDisk, from, to, reverse, limit); a limit of -1 means none.
napi_value clear_range(const Call& call) {
  auto clear = [durability = call.source().take_durability(call[1]),
                bounds = Bounds::of(call[2], call[3]), reverse = call[4].boolean(),
                limit = call[5].integer()](const Source& source) {
    if (bounds.is_pattern())
      require(source.visit([&](auto& in) { return in.keys(bounds.from).status(); }));
    if (limit < 0 && !source.snapshot) {
      Batch batch;
      bounds.delete_in(&batch);
      Status status = source.write(batch, durability);
      // The index entries of the range may not fit into one commit.
      if (!status.is(StatusCode::kTooLarge)) return status_reply(std::move(status));
    }
    Reader reader(source, bounds, reverse);
    delete_each_key(reader, static_cast<uint64_t>(limit), durability);
    return Reply();
  };
  // It may take several writes, so it could not start again after a refusal.
  return call.write(std::move(clear), false);
}

// (source, onDisk, key, delta, ttl) -> BigInt
napi_value increment_value(const Call& call) {
  const WriteOptions options{call.source().take_durability(call[1]),
                             milliseconds(call[4].integer())};
  return call.write([options, key = engine_key(call[2]),
                     delta = call[3].bigint()](const Source& source) -> Reply {
    const int64_t sum =
        require(source.transaction ? source.transaction->increment(key, delta, options.ttl)
                                   : source.database().increment(key, delta, options));
    return [sum](Js js) { return js.bigint(sum); };
  });
}

// (source, onDisk, key, expected, desired, ttl) -> whether it has written; undefined is an absent
// key
napi_value compare_and_set(const Call& call) {
  const auto optional = [](const Value& value) {
    return value.is_undefined() ? std::nullopt : std::optional(value.bytes());
  };
  const WriteOptions options{call.source().take_durability(call[1]),
                             milliseconds(call[5].integer())};
  return call.write([options, key = engine_key(call[2]), expected = optional(call[3]),
                     desired = optional(call[4])](const Source& source) {
    return boolean_reply(
        require(source.transaction
                    ? source.transaction->compare_and_set(key, expected, desired, options.ttl)
                    : source.database().compare_and_set(key, expected, desired, options)));
  });
}

// (source, key, path) -> JSON, or undefined
napi_value get_path(const Call& call) {
  return call.read(kGetQueue, [key = engine_key(call[1]),
                               path = call[2].bytes()](const Source& source) {
    auto json = source.transaction ? source.transaction->get_path(key, path)
                                   : source.database().get_path(key, path, source.read_options());
    return found(json.status()) ? text_reply(*std::move(json)) : Reply();
  });
}

// (source, onDisk, key, update, upsert, ttl) -> whether there was a document to change
napi_value update_document(const Call& call) {
  const WriteOptions options{call.source().take_durability(call[1]),
                             milliseconds(call[5].integer())};
  Update update;
  update.operators(call[3].bytes()).upsert(call[4].boolean());
  return call.write([options, key = engine_key(call[2]), update](const Source& source) {
    return boolean_reply(found(source.transaction
                                   ? source.transaction->update(key, update, options.ttl)
                                   : source.database().update(key, update, options)));
  });
}

// (source, onDisk, key, and the three texts of rewritten_document()) -> false if the key no longer
// holds the first text. The source is a transaction.
napi_value rewrite_document(const Call& call) {
  call.source().take_durability(call[1]);
  return call.write([key = engine_key(call[2]), stored = call[3].bytes(), before = call[4].bytes(),
                     after = call[5].bytes()](const Source& source) {
    if (std::string now; !source.get(key, &now) || now != stored) return boolean_reply(false);
    const std::string whole = require(rewritten_document(stored, before, after));
    require(source.transaction->update(key, Update().set("$", whole)));
    return boolean_reply(true);
  });
}

// (source, key) -> milliseconds, Infinity without an expiry, or undefined without the key
napi_value read_ttl(const Call& call) {
  return call.read(kGetQueue, [key = engine_key(call[1])](const Source& source) -> Reply {
    const auto result = source.transaction ? source.transaction->ttl(key)
                                           : source.database().ttl(key, source.read_options());
    if (!found(result.status())) return {};
    return [left = *result](Js js) {
      return left ? js.count(left->count()) : js.number(std::numeric_limits<double>::infinity());
    };
  });
}

// (source, onDisk, key, milliseconds, whether they count from now and not from 1970) -> whether the
// key exists
napi_value expire_key(const Call& call) {
  using Clock = std::chrono::system_clock;
  // JavaScript's clock may be a test's.
  const milliseconds start = std::chrono::floor<milliseconds>(
      call[4].boolean() ? Clock::now().time_since_epoch() : Clock::duration());
  const milliseconds given = std::max(milliseconds(call[3].integer()), -start);
  if (given >= std::chrono::duration_cast<milliseconds>(Clock::duration::max()) - start) {
    require(Status::invalid_argument("the expiry time is after the year 2262"));
  }
  const WriteOptions options{.durability = call.source().take_durability(call[1])};
  return call.write([options, key = engine_key(call[2]),
                     at = Clock::time_point(start + given)](const Source& source) {
    return boolean_reply(found(source.transaction ? source.transaction->expire(key, at)
                                                  : source.database().expire(key, at, options)));
  });
}

// (source, onDisk, key) -> whether the key exists
napi_value persist_key(const Call& call) {
  const WriteOptions options{.durability = call.source().take_durability(call[1])};
  return call.write([options, key = engine_key(call[2])](const Source& source) {
    return boolean_reply(found(source.transaction ? source.transaction->persist(key)
                                                  : source.database().persist(key, options)));
  });
}

}  // namespace

std::span<const Export> key_exports() {
  static constexpr Export kExports[] = {
      {"get", get_value},
      {"getTextSync", get_text_now},
      {"getBytesSync", get_bytes_now},
      {"getMany", get_values},
      {"getCollection", get_collection},
      {"hasMany", have_keys},
      {"write", write_one},
      {"writeMany", write_many},
      {"writeSync", write_now},
      {"clear", clear_range},
      {"increment", increment_value},
      {"compareAndSet", compare_and_set},
      {"getPath", get_path},
      {"update", update_document},
      {"rewrite", rewrite_document},
      {"ttl", read_ttl},
      {"expire", expire_key},
      {"persist", persist_key},
  };
  return kExports;
}

}  // namespace ashlar::node
