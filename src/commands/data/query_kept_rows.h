// The pages of ASH.FIND, ASH.GROUP and ASH.DISTINCT.
//
// A query that sorts or groups would read all of its documents again for each page. So inside
// ASH.BEGIN, a full page without LIMIT leaves the remaining rows in a temporary file, from which
// the following pages come until the transaction writes. A transaction has at most one such file.
// It is a cache, and changes no row or token.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "commands/data/query_steps.h"

namespace ashlar::redis::query_commands {

// The rows of a query after its token.
struct QueryRows {
  // False at the end. A group or distinct value has no key.
  std::function<Result<bool>(Entry* row)> next;
  // Resumes after the last row that next() has returned; empty if there was none.
  std::function<Result<std::string>()> token;
  bool is_one_run = true;  // false if taking all rows would run the query several times
};

// How many rows reply_page() may take.
uint64_t rows_for_page(const Call& call, const Query& query);
Status reply_page(const Call& call, const Query& query, const QueryRows& rows);

// Whether the transaction has the query's page, for reply_kept_page().
bool has_kept_page(const Call& call, const Query& query);
Status reply_kept_page(const Call& call, const Query& query);

}  // namespace ashlar::redis::query_commands
