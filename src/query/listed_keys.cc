#include "query/listed_keys.h"

#include <algorithm>
#include <utility>

#include "base/coding.h"
#include "base/try.h"
#include "document/json_text.h"
#include "index/stored_document.h"
#include "query/update_text.h"

namespace ashlar {
namespace {

// A resume token has only hexadecimal digits. Each key follows after its length.
constexpr std::string_view kKeyListMark{"\0keys", 5};

}  // namespace

std::string token_of_keys(std::span<const std::string> keys) {
  std::string token(kKeyListMark);
  for (const std::string& key : keys) append_prefixed(&token, key);
  return token;
}

bool lists_keys(std::string_view token) {
  return token.starts_with(kKeyListMark);
}

Status advise_batches(std::string_view filter, const Status& status) {
  constexpr std::string_view kBatchAdvice =
      "; in_batches (CLI: --in-batches) spreads a change over several commits";
  // A shard's finished reply has a subcode.
  if (!status.is(StatusCode::kTooLarge) || status.subcode() != StatusSubcode{} ||
      !parse_limited_filter(filter).ok())
    return status;
  return Status::too_large(std::string(status.message()).append(kBatchAdvice));
}

Result<ListedChange> ListedChange::make(std::string_view prefix, std::string_view filter,
                                        std::optional<std::string_view> update,
                                        std::string_view token) {
  ASHLAR_TRY_ASSIGN(const QuerySpec spec, QuerySpec::make(prefix, filter, {}));
  ListedChange change(spec);
  if (update) {
    ASHLAR_TRY_ASSIGN(change.update_, parse_update(*update));
  }
  for (ByteReader in(token.substr(kKeyListMark.size())); in.left() > 0;) {
    const std::string_view key = change.keys_.emplace_back(in.prefixed());
    if (!in.ok() || key.empty() || !key.starts_with(prefix))
      return Status::invalid_argument("no resume token");
  }
  return change;
}

Result<ListedChange::Action> ListedChange::decide(std::string_view key, std::string_view value,
                                                  std::string* changed) {
  const Result<Action> action = action_for(key, value, changed);
  if (!action.ok()) return about_document(key, action.status());
  bytes_ += *action == Action::kSet ? std::max(value.size(), changed->size()) : value.size();
  if (bytes_ <= kMaximumBytes || keys_.size() == 1) return *action;
  return Status::too_large("the documents are too large for one batch");
}

Result<ListedChange::Action> ListedChange::action_for(std::string_view key, std::string_view value,
                                                      std::string* changed) {
  ASHLAR_TRY_ASSIGN(const bool is_document, parse_document(value, wanted_, &parts_));
  if (!is_document) return Action::kNone;
  ASHLAR_TRY_ASSIGN(const bool is_match, matcher_.matches(key, parts_, value.size()));
  if (!is_match) return Action::kNone;
  ++matches_;
  if (!update_) return Action::kDelete;
  ASHLAR_TRY_ASSIGN(JsonValue document, update_->routes().parse(value));
  ASHLAR_TRY(update_->apply(&document));
  changed->clear();
  append_json(document, changed, KeptSpelling::kAll);
  return *changed == value ? Action::kNone : Action::kSet;
}

}  // namespace ashlar
