#include "index/index_upkeep.h"

#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include "base/head_mark.h"
#include "base/mutants.h"
#include "base/try.h"
#include "document/json_order.h"
#include "document/json_reader.h"
#include "index/stored_document.h"
#include "index/unique_entries.h"

namespace ashlar {
namespace {

void remove(const Index& index, const DocumentEntries::Entry& entry, EntryChanges* out) {
  if (ASHLAR_MUTANT("old-entries-kept")) return;
  out->remove(index, entry);
}

// Both are sorted by key.
void compare_entries(const Index& index, const DocumentEntries& before,
                     const DocumentEntries& after, bool same_expiry, uint64_t expires_at_ms,
                     EntryChanges* out) {
  auto fresh = after.entries.begin();
  for (const DocumentEntries::Entry& old : before.entries) {
    for (; fresh != after.entries.end() && fresh->key < old.key; ++fresh) {
      out->add(index, *fresh, expires_at_ms);
    }
    if (fresh == after.entries.end() || fresh->key != old.key) {
      remove(index, old, out);
      continue;
    }
    if (!same_expiry) out->add(index, *fresh, expires_at_ms);
    ++fresh;
  }
  for (; fresh != after.entries.end(); ++fresh) out->add(index, *fresh, expires_at_ms);
  for (const std::string& trait : after.traits) out->add_trait(index, trait);
}

void add_traits_of_scalars(const Index& index, const ScalarText* found,
                           const std::vector<std::size_t>& places, EntryChanges* out) {
  using enum IndexTrait;
  for (std::size_t field = 0; field < places.size(); ++field) {
    const ScalarText& value = found[places[field]];
    if (value.kind != ScalarText::Kind::kString) continue;
    if (!index.is_trait_stored(kStrings, field))
      out->add_trait(index, trait_key(index.id(), kStrings, field));
    if (may_be_time(value.text) && !index.is_trait_stored(kNonstandardTimes, 0) &&
        restated_time(value.text))
      out->add_trait(index, trait_key(index.id(), kNonstandardTimes, 0));
  }
}

Status apply_change(const EntryChange& change, TransactionState* transaction) {
  if (change.exclusive) return apply_unique_change(change, transaction);
  if (!change.added) return transaction->del(change.key);
  return transaction->set_until(change.key, change.value, change.expires_at_ms);
}

}  // namespace

// The scalars of one document.
class IndexUpkeep::Scalars {
 public:
  // False if they do not tell all.
  bool read(std::string_view text, const WantedScalars& wanted) {
    found_ = few_.data();
    if (wanted.places() > few_.size()) {
      many_.resize(wanted.places());
      found_ = many_.data();
    }
    return read_scalars(text, wanted, found_);
  }
  const ScalarText* found() const { return found_; }

 private:
  std::array<ScalarText, 8> few_;
  std::vector<ScalarText> many_;
  ScalarText* found_ = few_.data();
};

void IndexUpkeep::add(std::shared_ptr<const Index> index) {
  Upkept upkept;
  for (std::size_t field = 0; field < index->field_count(); ++field) {
    upkept.places.push_back(scalars_.add(index->path(field)));
  }
  scalars_suffice_ = scalars_suffice_ && index->filter().matches_everything();
  index->add_wanted_parts(&parts_);
  upkept.filter_size = filter_size(index->filter().root());
  upkept.index = std::move(index);
  indexes_.push_back(std::move(upkept));
}

bool IndexUpkeep::covers(std::string_view stored_key) const {
  return std::any_of(indexes_.begin(), indexes_.end(),
                     [&](const Upkept& upkept) { return upkept.index->covers(stored_key); });
}

Status IndexUpkeep::collect(std::string_view key, const StoredValue* before,
                            const StoredValue* after, EntryChanges* out) const {
  if (before != nullptr && marks_head(before->expires_at_ms)) before = nullptr;
  if (after != nullptr && marks_head(after->expires_at_ms)) after = nullptr;
  const bool same_expiry =
      ASHLAR_MUTANT("expiry-not-compared") ||
      (before != nullptr && after != nullptr && before->expires_at_ms == after->expires_at_ms);
  Scalars before_scalars;
  Scalars after_scalars;
  const bool simple = scalars_suffice_ &&
                      (before == nullptr || before_scalars.read(before->text, scalars_)) &&
                      (after == nullptr || after_scalars.read(after->text, scalars_));
  if (!simple) return collect_from_parts(key, before, after, same_expiry, out);
  return collect_from_scalars(key, before == nullptr ? nullptr : &before_scalars,
                              after == nullptr ? nullptr : &after_scalars, same_expiry,
                              after == nullptr ? 0 : after->expires_at_ms, out);
}

Status IndexUpkeep::collect_from_scalars(std::string_view key, const Scalars* before,
                                         const Scalars* after, bool same_expiry,
                                         uint64_t expires_at_ms, EntryChanges* out) const {
  DocumentEntries::Entry old;
  DocumentEntries::Entry fresh;
  for (const Upkept& upkept : indexes_) {
    const Index& index = *upkept.index;
    if (!index.covers(key)) continue;
    bool has_old = false;
    bool has_fresh = false;
    if (before != nullptr) {
      // A document beyond the limits, from before the index, has no entry.
      const Result<bool> made = index.make_entry(key, before->found(), upkept.places, &old);
      if (!made.ok() && !made.status().is(StatusCode::kTooLarge)) return made.status();
      has_old = made.ok() && *made;
    }
    if (after != nullptr) {
      ASHLAR_TRY_ASSIGN(has_fresh, index.make_entry(key, after->found(), upkept.places, &fresh));
    }
    if (has_fresh) add_traits_of_scalars(index, after->found(), upkept.places, out);
    const bool same = has_old && has_fresh && old.key == fresh.key;
    if (has_old && !same) remove(index, old, out);
    if (has_fresh && !(same && same_expiry)) out->add(index, fresh, expires_at_ms);
  }
  return {};
}

Status IndexUpkeep::collect_from_parts(std::string_view key, const StoredValue* before,
                                       const StoredValue* after, bool same_expiry,
                                       EntryChanges* out) const {
  JsonValue old;
  JsonValue fresh;
  const Result<bool> has_fresh =
      after == nullptr ? Result<bool>(false) : parse_document(after->text, parts_, &fresh);
  // An earlier release has stored it, without entries. Its expiry may still change.
  if (!has_fresh.ok() && before != nullptr && before->text == after->text &&
      is_too_deep_json(after->text))
    return {};
  if (!has_fresh.ok()) return about_document(user_key(key), has_fresh.status());
  const bool has_old = before != nullptr && parse_indexed_document(before->text, parts_, &old);
  if (!has_old && !*has_fresh) return {};
  const bool has_same_parts =
      has_old && *has_fresh && same_expiry && compare_json(old, fresh, TimeOrder::kText) == 0;
  for (const Upkept& upkept : indexes_) {
    const Index& index = *upkept.index;
    // A filter can tell equal numbers apart, by their spelling.
    if (!index.covers(key) || (has_same_parts && index.filter().matches_everything())) continue;
    DocumentEntries old_entries;
    DocumentEntries fresh_entries;
    if (has_old) {
      // A document beyond the limits, from before the index, has no entries.
      const Status status = index.append_entries(key, old, &old_entries);
      if (!status.ok() && !status.is(StatusCode::kTooLarge)) return status;
    }
    if (*has_fresh) {
      const Status steps = check_document_steps(index.filter().root(), upkept.filter_size, fresh,
                                                after->text.size());
      if (!steps.ok()) return about_document(user_key(key), steps);
      ASHLAR_TRY(index.append_entries(key, fresh, &fresh_entries));
    }
    compare_entries(index, old_entries, fresh_entries, same_expiry,
                    after == nullptr ? 0 : after->expires_at_ms, out);
  }
  return {};
}

Status apply_changes(const EntryChanges& changes, TransactionState* transaction) {
  for (const EntryChange& change : changes.changes()) {
    ASHLAR_TRY(apply_change(change, transaction));
  }
  for (const EntryChanges::Trait& trait : changes.traits()) {
    ASHLAR_TRY_ASSIGN(const bool stored,
                      is_trait_stored(*trait.index, trait.key, transaction->engine()));
    if (stored) continue;
    ASHLAR_TRY(transaction->set_until(trait.key, kTraitValue, 0));
    if (const auto* const definition = trait.index->definition_along(trait.key))
      ASHLAR_TRY(transaction->set_until(definition->first, definition->second, 0));
  }
  return {};
}

}  // namespace ashlar
