#include "c/cursors.h"

#include <string>
#include <utility>

#include "c/arguments.h"
#include "c/boundary.h"

namespace ashlar::c {
namespace {

const Status& status_of_range(const ashlar_cursor::Range& range) {
  return std::visit([](const auto& any) -> const Status& { return any.status(); }, range);
}

Entry current_entry(const EntryRange& range) {
  return *range.begin();
}
Entry current_entry(const KeyRange& range) {
  return {*range.begin(), {}};
}
Entry current_entry(const JsonRange& range) {
  return {{}, *range.begin()};
}

// C functions such as memcpy take no null pointer, even with a size of 0.
const char* non_null_data(std::string_view view) {
  return view.empty() ? "" : &view.front();
}

// Leaves `*entry` unchanged at the end of the range.
template <typename Range>
Status advance(const Range& range, ashlar_cursor* cursor, ashlar_entry* entry) {
  if (cursor->has_returned_entry && range.begin() != range.end()) {
    cursor->was_interrupted = true;
    ++range.begin();
    cursor->was_interrupted = false;
  }
  if (range.begin() == range.end()) return range.status();
  cursor->has_returned_entry = true;
  const auto [key, value] = current_entry(range);
  *entry = {non_null_data(key), key.size(), non_null_data(value), value.size()};
  return {};
}

Status check_cursor(const ashlar_cursor* cursor) {
  if (cursor == nullptr) return null_argument("cursor");
  ASHLAR_TRY(check_process(cursor->registration));
  if (cursor->was_interrupted) return Status::out_of_memory("the cursor failed earlier");
  if (cursor->transaction != nullptr && !cursor->transaction->is_open()) {
    return Status::invalid_argument("the cursor's transaction has ended");
  }
  return {};
}

}  // namespace

Result<ashlar_cursor*> new_cursor(ashlar_db* db, const ashlar_snapshot* snapshot,
                                  ashlar_cursor::Range range) {
  ASHLAR_TRY(status_of_range(range));
  return new ashlar_cursor{{db, &ashlar_db::cursors},
                           snapshot != nullptr ? snapshot->snapshot : nullptr,
                           nullptr,
                           std::move(range)};
}

Result<ashlar_cursor*> new_cursor(ashlar_txn* txn, ashlar_cursor::Range range) {
  ASHLAR_TRY(status_of_range(range));
  return new ashlar_cursor{
      {txn->registration.db(), &ashlar_db::cursors}, nullptr, txn->transaction, std::move(range)};
}

#pragma GCC visibility push(default)
extern "C" {

ashlar_status ashlar_cursor_next(ashlar_cursor* cursor, ashlar_entry* entry) {
  if (entry == nullptr) return fail(ASHLAR_INVALID_ARGUMENT, "entry is NULL");
  *entry = {};
  const ashlar_status code = guarded([&]() -> Status {
    ASHLAR_TRY(check_cursor(cursor));
    return std::visit([&](const auto& any) { return advance(any, cursor, entry); }, cursor->range);
  });
  return code == ASHLAR_OK && entry->key == nullptr ? ASHLAR_END : code;
}

ashlar_status ashlar_cursor_resume_token(ashlar_cursor* cursor, char** token) {
  return produce_bytes(token, nullptr, [&]() -> Result<std::string> {
    ASHLAR_TRY(check_cursor(cursor));
    const auto* const documents = std::get_if<DocumentRange>(&cursor->range);
    if (documents == nullptr) return Status::invalid_argument("the cursor is not from a find");
    if (cursor->has_returned_entry) return documents->resume_token();
    if (documents->begin() == documents->end()) return Status::not_found("the query found nothing");
    return Status::invalid_argument(std::string(DocumentRange::kUnreadRows));
  });
}

void ashlar_cursor_free(ashlar_cursor* cursor) {
  if (can_free(cursor)) delete cursor;
}

}  // extern "C"
#pragma GCC visibility pop
}  // namespace ashlar::c
