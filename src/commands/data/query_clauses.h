// The optional arguments of ASH.RANGE, ASH.FIND, ASH.INDEX CREATE and their relatives.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "ashlar/query.h"
#include "commands/core/arguments.h"

namespace ashlar::redis::query_commands {

// A clause is a keyword and its values. Clauses come in any order; those marked "…" may repeat.
enum Clause : uint32_t {
  kLimit = 1U << 0,       // LIMIT count
  kSkip = 1U << 1,        // SKIP count
  kAfter = 1U << 2,       // AFTER token
  kReverse = 1U << 3,     // REV
  kKeysOnly = 1U << 4,    // KEYSONLY
  kSortBy = 1U << 5,      // SORTBY field [ASC|DESC] …, COLLATION locale
  kSelect = 1U << 6,      // FIELD field …, WITHOUT field …
  kPlan = 1U << 7,        // PLAN plan
  kGroupBy = 1U << 8,     // BY field …
  kAggregate = 1U << 9,   // COUNT [AS name] …, SUM|AVG|MIN|MAX field [AS name] …
  kAsJson = 1U << 10,     // JSON
  kIndex = 1U << 11,      // the options of ASH.INDEX CREATE, but for NOWAIT
  kNoWait = 1U << 12,     // NOWAIT
  kUpsert = 1U << 13,     // UPSERT [KEY key]
  kHeads = 1U << 14,      // COLLECTIONS [WITHIN count]
  kLastToken = 1U << 15,  // LASTTOKEN
  kCountOnly = 1U << 16,  // COUNTONLY
  kStopped = 1U << 17,    // STOPPED
  kRowTokens = 1U << 18,  // TOKENS
  kReturning = 1U << 19,  // RETURNING
  kScan = 1U << 20,       // SCAN number
};

struct Syntax {
  uint32_t clauses = 0;
  std::string_view usage;
};

struct Clauses {
  bool has_limit() const { return query.limit != UINT64_MAX; }

  QueryOptions query;
  Grouping grouping;
  IndexOptions index;
  std::string shape;  // the arguments that all pages of a query have in common, encoded
  bool reverse = false;
  bool as_json = false;
  bool counts_only = false;
  bool wants_last_token = false;
  bool wants_row_tokens = false;
  bool wants_document = false;
  bool is_stopped = false;  // the client has not used all rows of its last such scan
  uint64_t scan = 0;        // for the STOP clause of ASH.COMMIT; 0: none
  // For COLLECTIONS: how many strings the scan may pass. 0 without that clause.
  uint64_t collections_within = 0;
};

// "ERR `problem`; usage: …".
Status usage_error(const Syntax& syntax, std::string_view problem);
// `arguments` begins with the first clause.
Result<Clauses> parse_clauses(Arguments arguments, const Syntax& syntax);

// The tokens of ranges and groups: a letter for the kind of page, and a position in hexadecimal.
std::string encode_token(char kind, std::string_view position);
Result<std::string> decode_token(char kind, std::string_view token);

}  // namespace ashlar::redis::query_commands
