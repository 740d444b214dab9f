#include "commands/data/query_clauses.h"

#include <array>
#include <optional>
#include <utility>

#include "base/coding.h"
#include "base/hex.h"
#include "base/try.h"
#include "commands/core/errors.h"
#include "filter/collation.h"
#include "filter/path_text.h"
#include "resp/numbers.h"

namespace ashlar::redis::query_commands {
namespace {

// Enough for the 1,000 fields of a projection and all other clauses.
constexpr std::size_t kMaximumClauseArguments = 4096;

constexpr std::array<std::pair<std::string_view, Aggregate::Kind>, 5> kAggregates = {{
    {"count", Aggregate::Kind::kCount},
    {"sum", Aggregate::Kind::kSum},
    {"avg", Aggregate::Kind::kAverage},
    {"min", Aggregate::Kind::kMinimum},
    {"max", Aggregate::Kind::kMaximum},
}};

class ClauseParser {
 public:
  ClauseParser(Arguments arguments, const Syntax& syntax) : left_(arguments), syntax_(syntax) {}

  Result<Clauses> parse() {
    if (left_.size() > kMaximumClauseArguments) return usage_error(syntax_, "too many arguments");
    while (!left_.empty()) {
      const Arguments before = left_;
      ASHLAR_TRY(take_clause());
      if (is_word(keyword_, "limit") || is_word(keyword_, "skip") || is_word(keyword_, "after") ||
          is_word(keyword_, "stopped"))
        continue;
      for (const std::string_view word : before.first(before.size() - left_.size()))
        append_prefixed(&clauses_.shape, word);
    }
    if (clauses_.wants_document && clauses_.query.limit != 1)
      return usage_error(syntax_, "RETURNING needs LIMIT 1");
    ASHLAR_TRY_ASSIGN(clauses_.index.fields, read_signs(std::move(clauses_.index.fields)));
    clauses_.index.collation = locale_of_collation(clauses_.index.collation);
    return std::move(clauses_);
  }

 private:
  Status take_clause() {
    keyword_ = left_.front();
    QueryOptions& query = clauses_.query;
    if (take(kLimit, "limit")) return take_count(1, &query.limit);
    if (take(kSkip, "skip")) return take_count(0, &query.skip);
    if (take(kAfter, "after")) return take_text(&query.after);
    if (take(kReverse, "rev")) return set_flag(&clauses_.reverse, true);
    if (take(kKeysOnly, "keysonly")) return set_flag(&query.keys_only, true);
    if (take(kSortBy, "sortby")) return take_ordered_field(&query.sort.emplace_back());
    if (take(kSortBy, "collation")) return take_text(&query.collation);
    if (take(kUpsert, "upsert")) return take_upsert();
    if (take(kSelect, "field")) return take_text(&query.fields.emplace_back());
    if (take(kSelect, "without")) return take_text(&query.without.emplace_back());
    if (take(kPlan, "plan")) return take_text(&query.plan);
    if (take(kGroupBy, "by")) return take_text(&clauses_.grouping.by.emplace_back());
    if (take(kAsJson, "json")) return set_flag(&clauses_.as_json, true);
    if (take(kLastToken, "lasttoken")) return set_flag(&clauses_.wants_last_token, true);
    if (take(kRowTokens, "tokens")) return set_flag(&clauses_.wants_row_tokens, true);
    if (take(kReturning, "returning")) return set_flag(&clauses_.wants_document, true);
    if (take(kCountOnly, "countonly")) return set_flag(&clauses_.counts_only, true);
    if (take(kStopped, "stopped")) return set_flag(&clauses_.is_stopped, true);
    if (take(kScan, "scan")) return take_count(1, &clauses_.scan);
    if (take(kHeads, "collections")) return take_collections();
    for (const auto& [word, kind] : kAggregates) {
      if (take(kAggregate, word)) return take_aggregate(kind);
    }
    return take_index_clause();
  }

  Status take_index_clause() {
    IndexOptions& index = clauses_.index;
    if (take(kIndex, "prefix")) return take_text(&index.prefix);
    if (take(kIndex, "field")) return take_ordered_field(&index.fields.emplace_back());
    if (take(kIndex, "unique")) return set_flag(&index.unique, true);
    if (take(kIndex, "sparse")) return set_flag(&index.sparse, true);
    if (take(kIndex, "where")) return take_text(&index.where);
    if (take(kIndex, "collation")) return take_text(&index.collation);
    if (take(kNoWait, "nowait")) return set_flag(&index.wait, false);
    return usage_error(syntax_, "unexpected argument '" + excerpt(keyword_) + "'");
  }

  bool take(std::string_view word) {
    if (left_.empty() || !is_word(left_.front(), word)) return false;
    left_ = left_.subspan(1);
    return true;
  }
  bool take(Clause clause, std::string_view word) {
    return (syntax_.clauses & clause) != 0 && take(word);
  }

  static Status set_flag(bool* flag, bool value) {
    *flag = value;
    return {};
  }

  Status take_text(std::string* text) {
    if (left_.empty()) return usage_error(syntax_, excerpt(keyword_) + " lacks a value");
    *text = left_.front();
    left_ = left_.subspan(1);
    return {};
  }

  Status take_count(int64_t minimum, uint64_t* count) {
    std::string text;
    ASHLAR_TRY(take_text(&text));
    const std::optional<int64_t> value = parse_integer(text);
    if (!value || *value < minimum) {
      return usage_error(
          syntax_, excerpt(keyword_) + " takes an integer of at least " + std::to_string(minimum));
    }
    *count = static_cast<uint64_t>(*value);
    return {};
  }

  Status take_ordered_field(IndexField* field) {
    ASHLAR_TRY(take_text(&field->path));
    field->descending = !take("asc") && take("desc");
    return {};
  }

  Status take_collections() {
    clauses_.collections_within = UINT64_MAX;
    return take("within") ? take_count(1, &clauses_.collections_within) : Status();
  }

  Status take_upsert() {
    clauses_.query.upsert = true;
    return take("key") ? take_text(&clauses_.query.upsert_key) : Status();
  }

  Status take_aggregate(Aggregate::Kind kind) {
    Aggregate& aggregate = clauses_.grouping.values.emplace_back();
    aggregate.kind = kind;
    if (kind != Aggregate::Kind::kCount) ASHLAR_TRY(take_text(&aggregate.field));
    return take("as") ? take_text(&aggregate.name) : Status();
  }

  Arguments left_;
  const Syntax& syntax_;
  std::string_view keyword_;
  Clauses clauses_;
};

}  // namespace

Status usage_error(const Syntax& syntax, std::string_view problem) {
  return command_error("ERR " + std::string(problem) + "; usage: " + std::string(syntax.usage));
}

Result<Clauses> parse_clauses(Arguments arguments, const Syntax& syntax) {
  return ClauseParser(arguments, syntax).parse();
}

std::string encode_token(char kind, std::string_view position) {
  return kind + to_hex(position);
}

Result<std::string> decode_token(char kind, std::string_view token) {
  std::optional<std::string> position =
      token.starts_with(kind) ? from_hex(token.substr(1)) : std::nullopt;
  if (position) return *std::move(position);
  return command_error("ERR AFTER takes the token of the previous page of the same command");
}

}  // namespace ashlar::redis::query_commands
