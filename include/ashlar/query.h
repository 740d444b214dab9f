// Finding documents by what is in them. A document is a value that is a JSON text, nested up to 256
// deep, in which no object has a name twice. A query fails with kTooLarge at deeper JSON, and
// passes over other values.
//
//   auto found = db->find("user:", "age > 30 and city in (\"Paris\", \"Rome\")",
//                         {.sort = {"age", "-name"}, .limit = 10});
//   for (const auto& [key, json] : found) …
//   if (!found.status().ok()) …
//
//   db->find("user:", R"({"age": {"$gt": 30}})")                   the same language as JSON
//   db->count_where("user:", "tags contains \"new\"")
//   db->distinct("user:", "city")
//   db->group("user:", {.by = {"city"}, .values = {ashlar::count(), ashlar::average("age")}})
//   db->update_where("user:", "age < 18", R"({"minor": true})")
//   db->explain("user:", "age > 30")->text
//
// The filter language: QUERIES.md. Paths of fields: address.city, items.0.price, $['any
// name']; where several values are meant, each counts.
//
// Queries use indexes (ashlar/index.h) where these help, and run without. Results stream; what has
// to be sorted and does not fit into memory's share goes to temporary files in the database's
// folder.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "ashlar/arguments.h"
#include "ashlar/index.h"
#include "ashlar/range.h"
#include "ashlar/result.h"
#include "ashlar/snapshot.h"

#pragma GCC visibility push(default)
namespace ashlar {

// How many arrays and objects a document may have inside one another.
inline constexpr int kMaximumDocumentDepth = 256;

// A field to sort by: "age", and "-age" or descending("age"). "$key" is the document's key.
using SortField = IndexField;

// Moves a leading minus sign into `descending`, as every call does that takes such a field.
inline SortField signed_field(std::string text) {
  return text.starts_with('-') ? descending(text.substr(1)) : SortField(std::move(text));
}

// The fields that a query returns. An empty list gives {} for each document.
class FieldList : public std::vector<std::string> {
 public:
  using vector::vector;
  FieldList() = default;
  FieldList(std::vector<std::string> names) : vector(std::move(names)) {}  // NOLINT

  // No list: whole documents, until a field is added.
  static FieldList all() {
    FieldList list;
    list.clear();
    return list;
  }
  bool is_all() const { return empty() && !is_given_; }
  // Makes it all() again.
  void clear() {
    vector::clear();
    is_given_ = false;
  }

 private:
  bool is_given_ = true;
};

struct QueryOptions {
  // By the first field, then the next one. Order of values: null (and missing), false, true,
  // numbers, strings, arrays, objects. Of several values of a field, or the elements of an array
  // that has any, the smallest counts; descending, the largest. Documents that are equal in all of
  // them come by ascending key. Empty: any order, but the same for each `skip`.
  // In group, distinct and count_by, it names members of the results, or the field itself.
  std::vector<SortField> sort{};
  // At most so many documents, groups or values, after leaving out `skip` of them.
  uint64_t limit = UINT64_MAX;
  uint64_t skip = 0;
  // Only these fields of each document, in its order.
  FieldList fields = FieldList::all();
  // Whole documents but for these fields.
  std::vector<std::string> without{};
  // Only the keys are of interest: the values are empty.
  bool keys_only = false;
  // Go on behind the document at which DocumentRange::resume_token() was taken. The query must be
  // the same, but for limit, skip, projection and the values in its filter. Tokens stay good after
  // a restart, but not if an index whose order they follow is dropped (docs/reference/QUERIES.md):
  // kInvalidArgument.
  std::string after{};
  // Overrules the planner: "scan", "index NAME", "intersect NAME NAME …", "union", "keys". Empty:
  // it chooses.
  std::string plan{};
  // As of this moment; null: now. Not inside transactions.
  const Snapshot* snapshot = nullptr;
  // Called every now and then while the query runs, with the number of documents and index entries
  // looked at so far; false ends it with kAborted.
  std::function<bool(uint64_t looked_at)> progress{};
  // Sorts strings by the rules of this ICU locale: "en", "sv", "de-u-co-phonebk", "en-u-kn" (digits
  // as numbers). Empty: by their bytes. It applies to `sort` only, not to the filter.
  std::string collation{};
  // For update_where: if nothing matches, inserts one document and returns 1. The document holds
  // the filter's equalities, with the update applied to them.
  bool upsert = false;
  // The key of that document, which must start with the prefix. Empty: the prefix followed by the
  // document's _id, or by 24 generated hexadecimal digits if it has none. kDuplicate if it exists.
  std::string upsert_key{};
  // If not null, a successful update_where stores the inserted key here, or "" if it inserted none.
  std::string* upserted_key = nullptr;
};

// A key and its JSON text.
struct Document {
  std::string key;
  std::string value;
};

// A value as JSON text, and the number of documents that have it.
struct ValueCount {
  std::string value;
  uint64_t count = 0;
};

// The words of a text, in lower case and without accents: "Café-Bar" has "cafe" and "bar". Stored
// as an indexed array and asked for with $all, they make a word search. In Chinese, Japanese, Thai
// and other scripts without spaces, each character is a word.
std::vector<std::string> words(std::string_view text);

// The documents found: key and JSON text. Single-pass, like EntryRange.
//
// Threads: one at a time.
class DocumentRange : public EntryRange {
 public:
  static constexpr std::string_view kUnreadRows =
      "a resume token marks the last row read; read the rows before asking for it";

  explicit DocumentRange(std::unique_ptr<Cursor> cursor) : EntryRange(std::move(cursor)) {}
  explicit DocumentRange(Status status) : EntryRange(std::move(status)) {}

  // Stands for the place behind the document that the range is at, or the last one if it has ended:
  // for QueryOptions::after. Empty if there was none. Throws an ashlar::Error if the range has
  // documents, and no loop over them has begun.
  std::string resume_token() const {
    if (cursor() != nullptr && cursor()->valid() && !has_begun())
      argument_internal::refuse(kUnreadRows);
    return token();
  }
};

// JSON texts.
inline std::string_view value_of(const Entry& entry) {
  return entry.value;
}
using JsonRange = BasicRange<std::string_view, value_of>;

// What is computed for each group.
struct Aggregate {
  enum class Kind : unsigned char { kCount, kSum, kAverage, kMinimum, kMaximum };
  Kind kind = Kind::kCount;
  std::string field{};
  // The member's name in the result; empty: "count", "sum_FIELD", "avg_FIELD", "min_FIELD",
  // "max_FIELD".
  std::string name{};
};

// Number of documents.
inline Aggregate count(std::string name = {}) {
  return {Aggregate::Kind::kCount, {}, std::move(name)};
}
// Of the numbers at the field, elements of arrays among them; null if there are none, or if the
// result is beyond the range of a double. A sum of integers is an integer while it fits 64 bits.
inline Aggregate sum(std::string field, std::string name = {}) {
  return {Aggregate::Kind::kSum, std::move(field), std::move(name)};
}
inline Aggregate average(std::string field, std::string name = {}) {
  return {Aggregate::Kind::kAverage, std::move(field), std::move(name)};
}
// Of all values but null, elements of arrays among them; null if there are none.
inline Aggregate minimum(std::string field, std::string name = {}) {
  return {Aggregate::Kind::kMinimum, std::move(field), std::move(name)};
}
inline Aggregate maximum(std::string field, std::string name = {}) {
  return {Aggregate::Kind::kMaximum, std::move(field), std::move(name)};
}

struct Grouping {
  // Documents with equal values in these fields form a group; a missing value counts as null.
  // One of them may end with [*], as in "tags[*]": a document is then in the group of each of its
  // different elements. Empty: one group of all.
  std::vector<std::string> by{};
  std::vector<Aggregate> values{};
};

// A plan, what happened when it was run, and how many documents had each field of the query.
struct Explanation {
  std::string text;  // for people: one line for each step
  std::string json;  // the same for programs
};

}  // namespace ashlar
#pragma GCC visibility pop
