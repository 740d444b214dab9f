#include "query/upsert.h"

#include <algorithm>
#include <array>
#include <cinttypes>
#include <cstdio>
#include <utility>
#include <vector>

#include "base/key_space.h"
#include "base/printable.h"
#include "base/try.h"
#include "db/write/commit.h"
#include "document/json_order.h"
#include "document/json_text.h"
#include "filter/filter_limits.h"
#include "filter/path_text.h"
#include "query/update_operators.h"

namespace ashlar {
namespace {

struct Equality {
  const SingularPath* path;
  const JsonValue* value;
};

// As in MongoDB, an `in` with one value and the values of $all count as equalities.
void collect_equalities(const FilterNode& filter, std::vector<Equality>* equalities) {
  if (filter.op == FilterOperator::kAnd) {
    for (const FilterNodePtr& child : filter.children) collect_equalities(*child, equalities);
  } else if (filter.op == FilterOperator::kEqual ||
             filter.op == FilterOperator::kEqualIgnoringCase) {
    equalities->push_back({&filter.path, &filter.operand});
  } else if (filter.op == FilterOperator::kAll || filter.op == FilterOperator::kContains ||
             (filter.op == FilterOperator::kIn && filter.sorted.size() == 1)) {
    for (const JsonValue& value : filter.sorted) equalities->push_back({&filter.path, &value});
  } else if (filter.op == FilterOperator::kIn && filter.sorted.size() == 2 &&
             filter.sorted[0].kind() == JsonValue::Kind::kInt && filter.sorted[1].is_string()) {
    equalities->push_back({&filter.path, &filter.sorted[1]});  // a C++ enumerator's number and name
  }
}

Status check_equalities(std::vector<Equality> equalities) {
  // A path is then directly followed by those within it.
  std::ranges::sort(equalities, [](const Equality& a, const Equality& b) {
    return std::ranges::lexicographical_compare(a.path->steps(), b.path->steps(), {},
                                                &PathStep::name, &PathStep::name);
  });
  const auto conflict = std::ranges::adjacent_find(equalities, [](const auto& a, const auto& b) {
    return paths_overlap(*a.path, *b.path) &&
           !(same_path(*a.path, *b.path) && compare_json(*a.value, *b.value) == 0);
  });
  if (conflict == equalities.end()) return {};
  return Status::invalid_argument("upsert: the filter has more than one value for \"" +
                                  to_dotted_path(*conflict->path) + '"');
}

Result<JsonValue> document_of_filter(std::string_view filter_text) {
  ASHLAR_TRY_ASSIGN(const Filter filter, parse_limited_filter(filter_text));
  std::vector<Equality> equalities;
  collect_equalities(filter.root(), &equalities);
  ASHLAR_TRY(check_equalities(equalities));
  JsonUpdate update;
  for (const Equality& equality : equalities) {
    // Written with dots, a position creates a member.
    ASHLAR_TRY_ASSIGN(SingularPath path, parse_dotted_path(to_dotted_path(*equality.path)));
    update.set(std::move(path), *equality.value);
  }
  JsonValue document = JsonValue::object();
  ASHLAR_TRY(update.apply(&document));
  return document;
}

Result<std::string> id_of_document(const JsonValue& document, Env& env) {
  const JsonValue* const id = document.find("_id");
  if (id == nullptr) return format_id(env.wall_clock_us(), env.random());
  if (id->is_string()) return id->as_text();
  if (id->is_number()) return to_json(*id);
  return Status::invalid_argument(
      "upsert: _id is neither a string nor a number; name the key to insert");
}

}  // namespace

std::string format_id(uint64_t time_us, uint64_t random) {
  constexpr uint64_t kUsPerSecond = 1'000'000;
  constexpr int kRandomBits = 44;
  std::array<char, 25> text{};
  (void)std::snprintf(text.data(), text.size(), "%08" PRIx32 "%016" PRIx64,
                      static_cast<uint32_t>(time_us / kUsPerSecond),
                      time_us % kUsPerSecond << kRandomBits | random >> (64 - kRandomBits));
  return text.data();
}

Status check_upsert(std::string_view prefix, std::string_view filter, const QueryOptions& options) {
  if (!options.upsert) return {};
  ASHLAR_TRY_ASSIGN(const Filter parsed, parse_limited_filter(filter));
  ASHLAR_TRY(refuse_key_condition(parsed.root(), "an upsert; give the key as upsert_key"));
  if (options.skip != 0 || options.limit == 0 || !options.after.empty()) {
    return Status::invalid_argument("an upsert takes no skip, resume token or limit of 0");
  }
  if (options.upsert_key.empty() || options.upsert_key.starts_with(prefix)) return {};
  return Status::invalid_argument("upsert: the key '" + printable(options.upsert_key) +
                                  "' must start with the prefix '" + printable(prefix) + "'");
}

Result<UpsertedDocument> compose_upsert(Env& env, std::string_view prefix, std::string_view filter,
                                        const JsonUpdate& update, const QueryOptions& options) {
  ASHLAR_TRY_ASSIGN(JsonValue document, document_of_filter(filter));
  ASHLAR_TRY(update.apply(&document, true));
  std::string key = options.upsert_key;
  if (key.empty()) {
    ASHLAR_TRY_ASSIGN(const std::string id, id_of_document(document, env));
    key = std::string(prefix) + id;
  }
  ASHLAR_TRY(check_key(key));
  return UpsertedDocument{std::move(key), to_json(document, KeptSpelling::kAll)};
}

Result<UpsertedDocument> prepare_upsert(TransactionState& transaction, std::string_view prefix,
                                        std::string_view filter, const JsonUpdate& update,
                                        const QueryOptions& options) {
  ASHLAR_TRY_ASSIGN(UpsertedDocument document,
                    compose_upsert(transaction.engine().env(), prefix, filter, update, options));
  const std::string& key = document.key;
  Status found = transaction.get(StoredKey(key), nullptr, nullptr);
  if (found.ok()) return upsert_key_exists(key);
  if (!found.is(StatusCode::kNotFound)) return found;
  return document;
}

Status upsert_key_exists(std::string_view key) {
  return {StatusCode::kDuplicate,
          "upsert: the key '" + printable(key) + "' exists, but does not match the filter"};
}

}  // namespace ashlar
