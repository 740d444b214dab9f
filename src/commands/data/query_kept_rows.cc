#include "commands/data/query_kept_rows.h"

#include <memory>
#include <utility>

#include "base/coding.h"
#include "commands/core/session.h"
#include "commands/data/query_page.h"
#include "db/engine.h"
#include "query/resume_token.h"
#include "query/sort_run.h"
#include "txn/transaction_state.h"

namespace ashlar::redis {

struct KeptRows {
  struct Position {
    std::string token;
    uint64_t offset = 0;
  };

  std::string identity;
  SortRun file;  // a record has a row's token in place of its order
  Position next_page;
  Position last_page;  // a command may be undone and run again
};

namespace query_commands {
namespace {

bool may_keep_rows(const Call& call, const Query& query) {
  return call.session.transaction != nullptr && !call.is_in_script && !query.has_limit() &&
         (query.kind != QueryKind::kFind || !query.query.sort.empty());
}

// All that the rows after a token depend on.
std::string identity_of(const Call& call, const Query& query) {
  const OpenTransaction& open = *call.session.transaction;
  std::string identity;
  append_varint(&identity, open.span != nullptr ? open.span->changes() : open.state->changes());
  for (const std::string_view part : {call.command.name, query.prefix, query.filter, query.operand})
    append_prefixed(&identity, part);
  return identity + query.shape;
}

Status keep_rows(const Call& call, const Query& query, const QueryRows& rows,
                 const std::string& token) {
  if (query.kind == QueryKind::kFind) {
    ASHLAR_TRY_ASSIGN(const ResumePoint point, ResumePoint::parse(token));
    if (!point.follows_sort()) return {};
  }
  Engine& engine = call.store.transaction().engine();
  ASHLAR_TRY_ASSIGN(SortRunWriter writer, SortRunWriter::create(engine.env(), engine.path()));
  SortRecord record;
  for (Entry row;;) {
    ASHLAR_TRY_ASSIGN(const bool found, rows.next(&row));
    if (!found) break;
    ASHLAR_TRY_ASSIGN(record.order, rows.token());
    record.key = row.key;
    record.payload = row.value;
    ASHLAR_TRY(writer.add(record));
    ASHLAR_TRY(call.keep_going());
  }
  ASHLAR_TRY_ASSIGN(SortRun file, writer.finish(0));
  call.session.transaction->kept_rows = std::make_shared<KeptRows>(
      KeptRows{identity_of(call, query), std::move(file), {token}, {token}});
  return {};
}

// Returns the token of the next page; empty after the last.
Result<std::string> write_page(const Call& call, const Query& query, const QueryRows& rows) {
  Page page(call, query);
  for (Entry row; !page.is_full();) {
    ASHLAR_TRY_ASSIGN(const bool found, rows.next(&row));
    if (!found) break;
    ASHLAR_TRY_ASSIGN(const std::string token,
                      query.wants_row_tokens ? rows.token() : std::string());
    ASHLAR_TRY(query.kind == QueryKind::kFind
                   ? page.add_entry(row.key, row.value, query.query.keys_only, token)
                   : page.add_row({row.value}));
  }
  std::string token;
  if (page.is_full() || query.wants_last_token) {
    ASHLAR_TRY_ASSIGN(token, rows.token());
  }
  ASHLAR_TRY(page.is_full() ? page.finish(token) : page.finish({}, token));
  return page.is_full() ? token : std::string();
}

}  // namespace

uint64_t rows_for_page(const Call& call, const Query& query) {
  return may_keep_rows(call, query) ? UINT64_MAX : Page(call, query).most_rows();
}

Status reply_page(const Call& call, const Query& query, const QueryRows& rows) {
  ASHLAR_TRY_ASSIGN(const std::string token, write_page(call, query, rows));
  // After a failure, such as a full disk, the next page runs the query again.
  if (!token.empty() && rows.is_one_run && may_keep_rows(call, query))
    static_cast<void>(keep_rows(call, query, rows, token).ok());
  return {};
}

bool has_kept_page(const Call& call, const Query& query) {
  const OpenTransaction* const open = call.session.transaction.get();
  if (open == nullptr || open->kept_rows == nullptr) return false;
  const KeptRows& kept = *open->kept_rows;
  const std::string& after = query.query.after;
  return (after == kept.next_page.token || after == kept.last_page.token) &&
         kept.identity == identity_of(call, query);
}

Status reply_kept_page(const Call& call, const Query& query) {
  KeptRows& kept = *call.session.transaction->kept_rows;
  if (query.query.after == kept.next_page.token) kept.last_page = kept.next_page;
  SortRunReader reader(kept.file, kept.last_page.offset);
  SortRecord record;
  const auto next = [&](Entry* row) {
    Result<bool> found = reader.next(&record);
    *row = {record.key, record.payload};
    return found;
  };
  ASHLAR_TRY_ASSIGN(std::string token,
                    write_page(call, query, {next, [&] { return record.order; }}));
  if (!token.empty()) kept.next_page = {std::move(token), reader.offset()};
  return {};
}

}  // namespace query_commands
}  // namespace ashlar::redis
