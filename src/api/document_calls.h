// What Database::get_path and Database::update do with a value, for callers that read and write the
// value themselves. `key` is for messages.
#pragma once

#include <string>
#include <string_view>

#include "ashlar/result.h"
#include "ashlar/update.h"
#include "document/json_update.h"

namespace ashlar {

Result<std::string> text_at(std::string_view key, std::string_view value, std::string_view path);

Result<JsonUpdate> parse_changes(const Update& update);
Result<std::string> changed_text(std::string_view key, std::string_view value,
                                 const JsonUpdate& changes, bool is_insert);

class TransactionState;

// One call of update().
struct DocumentPatch {
  Status apply(std::string_view stored_key, TransactionState& state) const;

  std::string name;  // of the key, for messages
  JsonUpdate changes;
  bool is_upsert = false;
  uint64_t new_expires_at_ms = 0;  // of a document that it inserts
  std::string whole{};  // if not empty, it stands for `changes`, and replaces the document
};

}  // namespace ashlar
