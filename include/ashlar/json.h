// JSON documents as values, with nlohmann-json (package nlohmann-json3-dev). Opt in by including
// it; nothing else of Ashlar needs that library.
//
//   auto database = ashlar::Database::open("pets").value();
//   ashlar::JsonDatabase db(*database);
//   ashlar::Status status = db.set("user:1", {{"name", "Alice"}, {"age", 30}});
//   db.get_json("user:1").value()["name"];            // "Alice"
//
//   struct User { std::string name; int age = 0; };
//   NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(User, name, age)
//   db.set("user:2", User{"Bob", 41});
//   db.find_one<User>("user:", {{"name", typed_name}}).value().value.age;
//
// A document is stored as compact JSON text with its members in the order given, so that any reader
// of the database can use it. No exception leaves these functions, but nlohmann-json throws
// within them: this header does not compile with -fno-exceptions.
#pragma once

#include <new>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "ashlar/database.h"

namespace ashlar {

// Keeps the order of an object's members.
using Json = nlohmann::ordered_json;

// The compact text of a document.
//   kInvalidArgument  a string in it is not UTF-8.
inline Result<std::string> to_json_text(const Json& document) {
  try {
    return document.dump();
  } catch (const std::bad_alloc&) {
    return Status::out_of_memory("no memory for a JSON text");
  } catch (const Json::exception& error) {
    return Status::invalid_argument(std::string("cannot be written as JSON: ") + error.what());
  }
}

// The document in a text.
//   kInvalidArgument  it is not JSON; the message has the offset of the first wrong byte. Or it has
//                     a number beyond the range of a double, which Json cannot hold.
inline Result<Json> parse_json_text(std::string_view text) {
  // The parser takes a zero byte for the end of the text.
  if (const std::size_t zero = text.find('\0'); zero != std::string_view::npos) {
    return Status::invalid_argument("not JSON at offset " + std::to_string(zero) + ": a zero byte");
  }
  try {
    return Result<Json>(Json::parse(text.begin(), text.end()));
  } catch (const std::bad_alloc&) {
    return Status::out_of_memory("no memory for a JSON document");
  } catch (const Json::parse_error& error) {
    const std::size_t offset = error.byte > 0 ? error.byte - 1 : 0;
    return Status::invalid_argument("not JSON at offset " + std::to_string(offset) + ": " +
                                    error.what());
  } catch (const Json::exception& error) {
    return Status::invalid_argument(std::string("not JSON: ") + error.what());
  }
}

// Database::set with a document. Errors: also those of to_json_text.
inline Status set_json(Database& db, std::string_view key, const Json& document,
                       const WriteOptions& options = {}) {
  const auto text = to_json_text(document);
  return text.ok() ? db.set(key, *text, options) : text.status();
}

// Database::get for a document. Errors: also those of parse_json_text, with the key in front.
inline Result<Json> get_json(const Database& db, std::string_view key,
                             const ReadOptions& options = {}) {
  const auto value = db.get_pinned(key, options);
  if (!value.ok()) return value.status();
  auto document = parse_json_text(value->view());
  if (document.ok()) return document;
  const Status& status = document.status();
  return Status(status.code(), std::string(key) + ": " + std::string(status.message()));
}

// A key and its document.
template <typename T>
struct Keyed {
  std::string key;
  T value;
};

namespace json_internal {

// nlohmann's macros define the conversions of a struct only for nlohmann::json.
template <typename T>
concept Struct =
    !std::is_convertible_v<const T&, Json> && std::is_constructible_v<nlohmann::json, const T&>;

template <typename T>
Result<std::string> text_of(const T& value) {
  try {
    if constexpr (Struct<T>) {
      return nlohmann::json(value).dump();
    } else {
      return to_json_text(value);
    }
  } catch (const std::bad_alloc&) {
    return Status::out_of_memory("no memory for a JSON text");
  } catch (const Json::exception& error) {
    return Status::invalid_argument(std::string("cannot be written as JSON: ") + error.what());
  }
}

template <typename T>
Result<T> value_of(std::string_view key, std::string_view text) {
  Result<Json> document = parse_json_text(text);
  const auto named = [&](StatusCode code, std::string_view message) {
    return Status(code, std::string(key) + ": " + std::string(message));
  };
  if (!document.ok()) return named(document.status().code(), document.status().message());
  try {
    if constexpr (std::is_same_v<T, Json>) {
      return document;
    } else if constexpr (requires(T value) {
                           nlohmann::adl_serializer<T>::from_json(nlohmann::json(), value);
                         }) {
      return Result<T>(nlohmann::json(*document).get<T>());
    } else {
      return Result<T>(document->get<T>());
    }
  } catch (const std::bad_alloc&) {
    return Status::out_of_memory("no memory for a JSON document");
  } catch (const Json::exception& error) {
    return named(StatusCode::kInvalidArgument, error.what());
  }
}

// Returns call(the text of a filter or update). {} is Json's null, and stands for an empty object.
template <typename Call>
auto with_object(const Json& object, const Call& call) -> decltype(call("")) {
  if (!object.is_object() && !object.is_null())
    return Status::invalid_argument(
        R"(a filter or update must be an object, as in {{"name", value}})");
  const auto text = to_json_text(object.is_null() ? Json::object() : object);
  if (!text.ok()) return text.status();
  return call(*text);
}

}  // namespace json_internal

// The calls of a Database or Transaction, on documents. T is Json, or any type that nlohmann-json
// converts. Filters and updates are Json, so a user's text in them stays a value.
//   kInvalidArgument  also if a document does not fit T; the message has its key.
template <typename Target>
class JsonCalls {
 public:
  // A transaction's writes take only a time to live.
  using Writing =
      std::conditional_t<std::is_same_v<Target, Database>, WriteOptions, std::chrono::milliseconds>;

  explicit JsonCalls(Target& target) : target_(&target) {}

  template <typename T = Json>
  Status set(std::string_view key, const T& value, const Writing& options = {}) {
    const auto text = json_internal::text_of(value);
    return text.ok() ? target_->set(key, *text, options) : text.status();
  }
  template <typename T = Json>
  Result<std::string> add(std::string_view prefix, const T& value, const Writing& options = {}) {
    const auto text = json_internal::text_of(value);
    return text.ok() ? target_->add(prefix, *text, options) : text;
  }
  template <typename T = Json>
  Result<bool> insert(std::string_view key, const T& value, const Writing& options = {}) {
    const auto text = json_internal::text_of(value);
    return text.ok() ? target_->insert(key, *text, options) : text.status();
  }
  template <typename T = Json, typename... Options>
  Result<T> get_json(std::string_view key, const Options&... options) const {
    const auto text = target_->get(key, options...);
    return text.ok() ? json_internal::value_of<T>(key, *text) : Result<T>(text.status());
  }
  Status del(std::string_view key) { return target_->del(key); }
  Result<bool> exists(std::string_view key) const { return target_->exists(key); }
  // `update` is a merge patch, or has operators such as $inc. With `upsert`, an absent key
  // counts as {}.
  Status update(std::string_view key, const Json& update, bool upsert = false) {
    return json_internal::with_object(update, [&](const std::string& text) {
      return target_->update(key, Update().operators(text).upsert(upsert));
    });
  }

  // All results at once. `resume_token` receives the `after` of the next page.
  template <typename T = Json>
  Result<std::vector<Keyed<T>>> find(std::string_view prefix, const Json& filter = {},
                                     const QueryOptions& options = {},
                                     std::string* resume_token = nullptr) const {
    return json_internal::with_object(
        filter, [&](std::string_view text) -> Result<std::vector<Keyed<T>>> {
          const DocumentRange found = target_->find(prefix, text, options);
          std::vector<Keyed<T>> all;
          for (const auto& [key, json] : found) {
            Result<T> value = json_internal::value_of<T>(key, options.keys_only ? "null" : json);
            if (!value.ok()) return value.status();
            all.push_back({std::string(key), *std::move(value)});
          }
          if (!found.status().ok()) return found.status();
          if (resume_token != nullptr) *resume_token = found.resume_token();
          return all;
        });
  }
  template <typename T = Json>
  Result<Keyed<T>> find_one(std::string_view prefix, const Json& filter = {},
                            const QueryOptions& options = {}) const {
    return keyed<T>(json_internal::with_object(
        filter, [&](std::string_view text) { return target_->find_one(prefix, text, options); }));
  }
  Result<uint64_t> count_where(std::string_view prefix, const Json& filter = {},
                               const QueryOptions& options = {}) const {
    return json_internal::with_object(
        filter, [&](std::string_view text) { return target_->count_where(prefix, text, options); });
  }
  // Each value with its count.
  template <typename T = Json>
  Result<std::vector<std::pair<T, uint64_t>>> count_by(std::string_view prefix,
                                                       std::string_view field,
                                                       const Json& filter = {}) const {
    const auto counts = json_internal::with_object(
        filter, [&](std::string_view text) { return target_->count_by(prefix, field, text); });
    if (!counts.ok()) return counts.status();
    std::vector<std::pair<T, uint64_t>> all;
    for (const ValueCount& each : *counts) {
      Result<T> value = json_internal::value_of<T>(field, each.value);
      if (!value.ok()) return value.status();
      all.emplace_back(*std::move(value), each.count);
    }
    return all;
  }
  // The change is made also if its result does not fit T.
  template <typename T = Json>
  Result<Keyed<T>> update_one(std::string_view prefix, const Json& filter, const Json& update,
                              const QueryOptions& options = {}) {
    return keyed<T>(with_both(filter, update, [&](std::string_view where, std::string_view change) {
      return target_->update_one(prefix, where, change, options);
    }));
  }
  Result<uint64_t> update_where(std::string_view prefix, const Json& filter, const Json& update,
                                const QueryOptions& options = {}) {
    return with_both(filter, update, [&](std::string_view where, std::string_view change) {
      return target_->update_where(prefix, where, change, options);
    });
  }
  Result<uint64_t> delete_where(std::string_view prefix, const Json& filter,
                                const QueryOptions& options = {}) {
    return json_internal::with_object(filter, [&](std::string_view text) {
      return target_->delete_where(prefix, text, options);
    });
  }

  // For all other calls.
  Target& target() const { return *target_; }

 private:
  template <typename T>
  static Result<Keyed<T>> keyed(const Result<Document>& found) {
    Result<T> value = found.ok() ? json_internal::value_of<T>(found->key, found->value)
                                 : Result<T>(found.status());
    if (!value.ok()) return value.status();
    return Keyed<T>{found->key, *std::move(value)};
  }
  template <typename Call>
  static auto with_both(const Json& filter, const Json& update, const Call& call) {
    return json_internal::with_object(filter, [&](std::string_view where) {
      return json_internal::with_object(
          update, [&](std::string_view change) { return call(where, change); });
    });
  }

  Target* target_;
};

using JsonTransaction = JsonCalls<Transaction>;

// set_json() and get_json() for any type, on a Database or a Transaction.
template <typename T = Json, typename Target>
  requires json_internal::Struct<T> || std::is_same_v<Target, Transaction>
Status set_json(Target& target, std::string_view key, const T& value,
                const typename JsonCalls<Target>::Writing& options = {}) {
  return JsonCalls<Target>(target).set(key, value, options);
}
template <typename T>
Result<T> get_json(const Database& db, std::string_view key, const ReadOptions& options = {}) {
  return JsonCalls<const Database>(db).get_json<T>(key, options);
}
template <typename T = Json>
Result<T> get_json(Transaction& transaction, std::string_view key) {
  return JsonTransaction(transaction).get_json<T>(key);
}

// A database whose values are documents: the same calls, in JSON.
//
// Ownership: refers to a Database, which must outlive it. Copies are cheap.
// Threads:   any number, as with Database.
class JsonDatabase : public JsonCalls<Database> {
 public:
  explicit JsonDatabase(Database& db) : JsonCalls(db) {}

  using JsonCalls::set;
  // A text is stored as a JSON string, with its quotes.
  Status set(std::string_view key, const Json& document, const WriteOptions& options = {}) {
    return set_json(target(), key, document, options);
  }
  Result<Json> get_json(std::string_view key, const ReadOptions& options = {}) const {
    return ashlar::get_json(target(), key, options);
  }
  template <typename T>
  Result<T> get_json(std::string_view key, const ReadOptions& options = {}) const {
    return ashlar::get_json<T>(target(), key, options);
  }
  Status del(std::string_view key, const WriteOptions& options = {}) {
    return target().del(key, options);
  }
  KeyRange keys(std::string_view prefix, const RangeOptions& options = {}) const {
    return target().keys(prefix, options);
  }
  // Database::transact() for a body that takes a JsonTransaction&.
  template <typename Body>
  auto transact(Body&& body, const TransactionOptions& options = {}) {
    return target().transact(
        [&](Transaction& transaction) {
          JsonTransaction documents(transaction);
          return body(documents);
        },
        options);
  }

  // Everything else.
  Database& database() const { return target(); }
};

}  // namespace ashlar
