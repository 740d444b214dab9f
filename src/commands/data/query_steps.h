// The steps of the query commands, which a cluster divides between a coordinator and its shards.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "ashlar/database.h"
#include "commands/core/call.h"
#include "commands/data/query_clauses.h"
#include "document/json_update.h"
#include "document/time_order.h"
#include "query/call_check.h"
#include "txn/range_check.h"

namespace ashlar::redis::query_commands {

// --- Ranges ---

struct RangeQuery : Clauses {
  std::string from;
  std::string to;  // empty: no end
};

// `arguments` is a whole ASH.RANGE or ASH.PREFIX.
Result<RangeQuery> parse_range(Arguments arguments);
// Visits the strings after the range's token until `visit` returns false.
using VisitString = std::function<Result<bool>(std::string_view key, std::string_view value)>;
Status scan_range(const Call& call, const RangeQuery& range, const VisitString& visit);
// See txn/range_check.h.
Status check_range_query(Arguments arguments, const RangeQuery& range, const KeyProbe& probe);
// The token that resumes after `key`.
std::string range_token(const RangeQuery& range, std::string_view key);

// --- Documents ---

// The tokens of ASH.GROUP and ASH.DISTINCT, whose first letter tells how they order times.
struct ResultTokens {
  // Follows the order of the token `after`, or `first_times` if that is empty.
  ResultTokens(bool are_groups, std::string_view after, TimeOrder first_times) {
    const bool is_text = after.empty() ? first_times == TimeOrder::kText : after.front() >= 'a';
    times = is_text ? TimeOrder::kText : TimeOrder::kInstant;
    kind = are_groups ? (is_text ? 'g' : 'G') : (is_text ? 'd' : 'D');
  }

  TimeOrder times;
  char kind;  // for encode_token()
};

enum class QueryKind : unsigned char {
  kFind,
  kExplain,
  kCount,
  kGroup,
  kDistinct,
  kUpdate,
  kDelete
};

struct Query : Clauses {
  QueryKind kind = QueryKind::kFind;
  std::string_view prefix{};
  std::string_view filter{};
  std::string_view operand{};  // the field of ASH.DISTINCT, or the update
};

// Whether parse_query() knows the command.
bool is_query(Arguments arguments);
// `arguments` is a whole ASH.FIND or one of its relatives, and must outlive the result.
Result<Query> parse_query(Arguments arguments);
// See check_call().
Status check_query(const Query& query, const MatchProbe& probe);
// Calls `run` while the query's progress spends from the call's allowance.
Status run_query(const Call& call, Query& query, const std::function<Status()>& run);
// Bytes that sort as the results do: by a value, or by the first `members` members of a group.
Result<std::string> position_of(std::string_view json, std::optional<std::size_t> members,
                                TimeOrder times);
// Also checks the options of an upsert.
Result<JsonUpdate> parse_query_update(const Call& call, const Query& query);
// Returns the new document; empty if the key is gone.
Result<std::string> update_document(Store& store, Key key, const JsonUpdate& update);
// The reply of RETURNING.
Status reply_document(const Call& call, std::string_view key, std::string_view json);

// --- Maintenance ---

// The clauses of ASH.INDEX CREATE, REBUILD or DROP. The index's name is then call.args[2].
Result<Clauses> index_clauses(const Call& call);
// The reply of ASH.INDEX LIST. It has the indexes of which the user may read all keys.
void reply_indexes(const Call& call, const std::vector<IndexInfo>& indexes);

// Is asked now and then; an error ends the work.
using KeepGoing = std::function<Status()>;
Result<VerifyReport> verify_database(Database& database, const KeepGoing& keep_going);
void reply_verified(Reply& reply, const VerifyReport& report);
Status compact_database(Database& database, const KeepGoing& keep_going);

}  // namespace ashlar::redis::query_commands
