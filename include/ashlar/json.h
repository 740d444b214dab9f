// JSON documents on a Database, with errors as Status. ashlar/ashlar.h has more calls, and throws.
// Only these two need nlohmann-json (package nlohmann-json3-dev).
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

#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "ashlar/json_conversion.h"

namespace ashlar {

// The document in a text.
//   kInvalidArgument  it is not JSON; the message has the offset of the first wrong byte. Or it has
//                     a number beyond the range of a double, which Json cannot hold.
inline Result<Json> parse_json_text(std::string_view text) {
  return json_internal::parse<Json>(text);
}

namespace json_internal {

// Returns call(text), where encode(Doubt*) makes the text. A doubt goes to `target` as a warning.
template <typename Target, typename Encode, typename Call>
auto with_text(const Target& target, const Encode& encode, const Call& call)
    -> decltype(call(std::string())) {
  Doubt doubt;
  const Result<std::string> text = encode(&doubt);
  if (!text.ok()) return text.status();
  if constexpr (requires { warn(target, *doubt); }) {
    if (doubt) warn(target, *doubt);
  }
  return call(*text);
}
template <typename Target, typename T, typename Call>
auto with_value(const Target& target, const T& value, const Call& call) {
  return with_text(target, [&](Doubt* doubt) { return text_of(value, doubt); }, call);
}

}  // namespace json_internal

// Database::set with a document. Errors: also those of to_json_text.
inline Status set_json(Database& db, argument_internal::Text key, const Json& document,
                       const WriteOptions& options = {}) {
  return json_internal::with_value(
      db, document, [&](std::string_view text) { return db.set(key, text, options); });
}

// Database::get for a document. Errors: also those of parse_json_text, with the key in front.
inline Result<Json> get_json(const Database& db, argument_internal::Text key,
                             const ReadOptions& options = {}) {
  const auto value = db.get_pinned(key, options);
  return value.ok() ? json_internal::value_of<Json>(key, value->view()) : value.status();
}

// The calls of a Database or Transaction, on documents. T is Json, or any type that nlohmann-json
// converts. Filters and updates are Json, so a user's text in them stays a value. A NaN is stored
// as null, and a null filter of a write matches all documents; both give a warning.
//   kInvalidArgument  also if a document does not fit T; the message has its key.
template <typename Target>
class JsonCalls {
 protected:
  using Text = argument_internal::Text;
  using Object = json_internal::Object;

 public:
  // A transaction's writes take only a time to live.
  using Writing =
      std::conditional_t<std::is_same_v<Target, Database>, WriteOptions, std::chrono::milliseconds>;

  explicit JsonCalls(Target& target) : target_(&target) {}

  template <typename T = Json>
  Status set(Text key, const T& value, const Writing& options = {}) {
    return json_internal::with_value(
        *target_, value, [&](std::string_view text) { return target_->set(key, text, options); });
  }
  template <typename T = Json>
  Result<std::string> add(Text prefix, const T& value, const Writing& options = {}) {
    return json_internal::with_value(*target_, value, [&](std::string_view text) {
      return target_->add(prefix, text, options);
    });
  }
  template <typename T = Json>
  Result<bool> insert(Text key, const T& value, const Writing& options = {}) {
    return json_internal::with_value(*target_, value, [&](std::string_view text) {
      return target_->insert(key, text, options);
    });
  }
  template <typename T = Json, typename... Options>
  Result<T> get_json(Text key, const Options&... options) const {
    const auto text = target_->get(key, options...);
    return text.ok() ? json_internal::value_of<T>(key, *text) : Result<T>(text.status());
  }
  Status del(Text key) { return target_->del(key); }
  Result<bool> exists(Text key) const { return target_->exists(key); }
  // `update` is a merge patch, or has operators such as $inc. With `upsert`, an absent key
  // counts as {}.
  Status update(Text key, const Object& update, argument_internal::Flag upsert = false) {
    return with_object(update, true, [&](const std::string& text) {
      return target_->update(key, Update().operators(text).upsert(upsert));
    });
  }

  // All results at once. `resume_token` receives the `after` of the next page.
  template <typename T = Json>
  Result<std::vector<Keyed<T>>> find(Text prefix, const Json& filter = {},
                                     const QueryOptions& options = {},
                                     std::string* resume_token = nullptr) const {
    return with_object(filter, false, [&](std::string_view text) -> Result<std::vector<Keyed<T>>> {
      const DocumentRange found = target_->find(prefix, text, options);
      std::vector<Keyed<T>> all;
      for (const auto& [key, json] : found) {
        auto row = json_internal::keyed<T>(key, options.keys_only ? "null" : json);
        if (!row.ok()) return row.status();
        all.push_back(*std::move(row));
      }
      if (!found.status().ok()) return found.status();
      if (resume_token != nullptr) *resume_token = found.resume_token();
      return all;
    });
  }
  template <typename T = Json>
  Result<Keyed<T>> find_one(Text prefix, const Json& filter = {},
                            const QueryOptions& options = {}) const {
    return json_internal::keyed<T>(with_object(filter, false, [&](std::string_view text) {
      return target_->find_one(prefix, text, options);
    }));
  }
  Result<uint64_t> count_where(Text prefix, const Json& filter = {},
                               const QueryOptions& options = {}) const {
    return with_object(filter, false, [&](std::string_view text) {
      return target_->count_where(prefix, text, options);
    });
  }
  // Each value with its count.
  template <typename T = Json>
  Result<std::vector<std::pair<T, uint64_t>>> count_by(Text prefix, Text field,
                                                       const Json& filter = {}) const {
    return json_internal::counts_of<T>(field,
                                       with_object(filter, false, [&](std::string_view text) {
                                         return target_->count_by(prefix, field, text);
                                       }));
  }
  // The change is made also if its result does not fit T.
  template <typename T = Json>
  Result<Keyed<T>> update_one(Text prefix, const Object& filter, const Object& update,
                              const QueryOptions& options = {}) {
    return json_internal::keyed<T>(
        with_both(filter, update, [&](std::string_view where, std::string_view change) {
          return target_->update_one(prefix, where, change, options);
        }));
  }
  Result<uint64_t> update_where(Text prefix, const Object& filter, const Object& update,
                                const QueryOptions& options = {}) {
    return with_both(filter, update, [&](std::string_view where, std::string_view change) {
      return target_->update_where(prefix, where, change, options);
    });
  }
  Result<uint64_t> delete_where(Text prefix, const Object& filter,
                                const QueryOptions& options = {}) {
    return with_object(filter, true, [&](std::string_view text) {
      return target_->delete_where(prefix, text, options);
    });
  }

  // For all other calls.
  Target& target() const { return *target_; }

 private:
  template <typename Call>
  auto with_object(const Object& object, bool writes, const Call& call) const {
    return json_internal::with_text(
        *target_, [&](auto* doubt) { return object.text(writes, doubt); }, call);
  }
  template <typename Call>
  auto with_both(const Object& filter, const Object& update, const Call& call) const {
    return with_object(filter, true, [&](std::string_view where) {
      return with_object(update, true,
                         [&](std::string_view change) { return call(where, change); });
    });
  }

  Target* target_;
};

using JsonTransaction = JsonCalls<Transaction>;

// set_json() and get_json() for any type, on a Database or a Transaction.
template <typename T = Json, typename Target>
  requires json_internal::Struct<T> || std::is_same_v<Target, Transaction>
Status set_json(Target& target, argument_internal::Text key, const T& value,
                const typename JsonCalls<Target>::Writing& options = {}) {
  return JsonCalls<Target>(target).set(key, value, options);
}
template <typename T>
Result<T> get_json(const Database& db, argument_internal::Text key,
                   const ReadOptions& options = {}) {
  return JsonCalls<const Database>(db).get_json<T>(key, options);
}
template <typename T = Json>
Result<T> get_json(Transaction& transaction, argument_internal::Text key) {
  return JsonTransaction(transaction).get_json<T>(key);
}

// A database whose values are documents: its reads and writes, in JSON.
//
// Ownership: refers to a Database, which must outlive it. Copies are cheap.
// Threads:   any number, as with Database.
class JsonDatabase : public JsonCalls<Database> {
 public:
  explicit JsonDatabase(Database& db) : JsonCalls(db) {}

  using JsonCalls::set;
  // A text is stored as a JSON string, with its quotes.
  Status set(Text key, const Json& document, const WriteOptions& options = {}) {
    return set_json(target(), key, document, options);
  }
  Result<Json> get_json(Text key, const ReadOptions& options = {}) const {
    return ashlar::get_json(target(), key, options);
  }
  template <typename T>
  Result<T> get_json(Text key, const ReadOptions& options = {}) const {
    return ashlar::get_json<T>(target(), key, options);
  }
  Status del(Text key, const WriteOptions& options = {}) { return target().del(key, options); }
  KeyRange keys(Text prefix, const RangeOptions& options = {}) const {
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
