// Parts of documents: reading them by path, and changing them.
#include <optional>
#include <utility>

#include "api/document_calls.h"
#include "api/engine_transaction.h"
#include "ashlar/database.h"
#include "ashlar/update.h"
#include "base/immediate.h"
#include "base/key_space.h"
#include "base/printable.h"
#include "base/try.h"
#include "document/json_path.h"
#include "document/json_routes.h"
#include "document/json_scalars.h"
#include "document/json_text.h"
#include "document/json_update.h"
#include "filter/path_text.h"
#include "filter/pattern.h"
#include "index/stored_document.h"
#include "query/update_operators.h"
#include "query/update_text.h"

namespace ashlar {
namespace {

Status with_front(const std::string& front, const Status& status) {
  return status.with_message(front + ": " + std::string(status.message()));
}

Result<JsonValue> parse_at(std::string_view key, std::string_view value, const JsonRoutes& routes) {
  ASHLAR_TRY(immediate::check_parse(value.size()));
  auto document = routes.parse(value);
  if (document.ok()) return document;
  if (document.status().is(StatusCode::kTooLarge)) return about_document(key, document.status());
  return with_front("the value of key '" + printable(key) + "' is no document", document.status());
}

// Of the changes that are operators.
std::string_view operator_of(Update::Kind kind) {
  switch (kind) {
    case Update::Kind::kAddToSet:
      return "$addToSet";
    case Update::Kind::kPull:
      return "$pull";
    case Update::Kind::kPop:
      return "$pop";
    case Update::Kind::kRename:
      return "$rename";
    case Update::Kind::kMinimum:
      return "$min";
    case Update::Kind::kMaximum:
      return "$max";
    case Update::Kind::kMultiply:
      return "$mul";
    case Update::Kind::kUnset:
      return "$unset";
    default:
      return "$set";
  }
}

Status add_change(const Update::Change& change, JsonUpdate* update) {
  ASHLAR_TRY(immediate::check_parse(change.json.size()));
  if (change.kind == Update::Kind::kOperators) return add_update_text(change.json, update);
  JsonValue value;
  if (change.kind == Update::Kind::kRename) {
    value = JsonValue::string(change.json);
  } else if (change.kind != Update::Kind::kUnset) {
    ASHLAR_TRY_ASSIGN(value, parse_json(change.json));
  }
  if (change.kind == Update::Kind::kMerge) return add_merge_patch(std::move(value), update);
  ASHLAR_TRY_ASSIGN(UpdatePath path, parse_update_path(change.path, parse_path_or_names));
  if (change.kind == Update::Kind::kIncrement) {
    update->increment(std::move(path), std::move(value));
  } else if (change.kind == Update::Kind::kAppend) {
    update->append(std::move(path), std::move(value));  // has no modifiers, unlike $push
  } else {
    return add_update_operation(operator_of(change.kind), std::move(path), value, update);
  }
  return {};
}

// Whether the quick reader knows the text to be a document.
bool is_plain_document(std::string_view text) {
  return immediate::check_parse(text.size()).ok() && read_scalars(text, WantedScalars(), nullptr);
}

// The new text if the update only replaces the document, as modify() does, so that no tree is
// needed.
std::string whole_document(const Update& update) {
  if (update.changes().size() != 1) return {};
  const auto& [kind, path, json] = update.changes().front();
  if (kind != Update::Kind::kSet || path != "$" || !is_plain_document(json)) return {};
  return to_json(JsonValue::unparsed(json), KeptSpelling::kAll);
}

}  // namespace

Result<std::string> text_at(std::string_view key, std::string_view value, std::string_view path) {
  ASHLAR_TRY_ASSIGN(const SingularPath parsed, parse_path_or_names(path));
  JsonRoutes routes;
  routes.add_parents_of(parsed);
  ASHLAR_TRY_ASSIGN(const JsonValue document, parse_at(key, value, routes));
  const JsonValue* const found = parsed.find(document);
  if (found == nullptr) return Status::not_found("nothing at " + parsed.to_string());
  return to_json(*found);
}

Result<JsonUpdate> parse_changes(const Update& update) {
  PatternBudget budget;  // NOLINT(misc-const-correctness): compiling patterns changes it
  JsonUpdate parsed;
  for (std::size_t i = 0; i < update.changes().size(); ++i) {
    const Status added = add_change(update.changes()[i], &parsed);
    ASHLAR_TRY(budget.status());
    if (!added.ok()) return with_front("change " + std::to_string(i + 1), added);
  }
  return parsed;
}

Result<std::string> changed_text(std::string_view key, std::string_view value,
                                 const JsonUpdate& changes, bool is_insert) {
  ASHLAR_TRY_ASSIGN(JsonValue document, parse_at(key, value, changes.routes()));
  ASHLAR_TRY(changes.apply(&document, is_insert));
  return to_json(document, KeptSpelling::kAll);
}

Status DocumentPatch::apply(std::string_view stored_key, TransactionState& state) const {
  std::string value;
  uint64_t expires_at_ms = 0;
  const Status found = state.get(stored_key, &value, &expires_at_ms);
  const bool is_insert = is_upsert && found.is(StatusCode::kNotFound);
  if (!is_insert) ASHLAR_TRY(found);
  if (is_insert) {
    value = "{}";
    expires_at_ms = new_expires_at_ms;
  }
  if (!whole.empty() && is_plain_document(value))
    return state.set_until(stored_key, whole, expires_at_ms);
  ASHLAR_TRY_ASSIGN(const std::string changed, changed_text(name, value, changes, is_insert));
  return state.set_until(stored_key, whole.empty() ? changed : whole, expires_at_ms);
}

Result<std::string> Database::get_path(Text key, Text path, const ReadOptions& options) const {
  ASHLAR_TRY_ASSIGN(const PinnedValue value, get_pinned(key, options));
  return text_at(key, value.view(), path);
}

Result<std::string> Transaction::get_path(Text key, Text path) {
  std::string value;
  ASHLAR_TRY(get(key, &value));
  return text_at(key, value, path);
}

Status api::EngineTransaction::update(Bytes key, const Update& update,
                                      const WriteOptions& options) {
  ASHLAR_TRY(check_growth());
  ASHLAR_TRY(state_->usable());
  ASHLAR_TRY_ASSIGN(const uint64_t new_expires_at_ms, state_->expiry_of(options.ttl));
  DocumentPatch parsed{
      std::string(key), {}, update.is_upsert(), new_expires_at_ms, whole_document(update)};
  if (parsed.whole.empty()) {
    ASHLAR_TRY_ASSIGN(parsed.changes, parse_changes(update));
  }
  const auto patch = std::make_shared<const DocumentPatch>(std::move(parsed));
  const StoredKey stored(key);
  return state_->change_key(
      stored, [&] { return patch->apply(stored, *state_); },
      [patch](TransactionState& state) { return patch->apply(StoredKey(patch->name), state); });
}

}  // namespace ashlar
