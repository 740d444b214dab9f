#include "index/index.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/coding.h"
#include "base/hash.h"
#include "base/key_prefix.h"
#include "base/limits.h"
#include "base/range_tombstones.h"
#include "base/try.h"
#include "document/json_order.h"
#include "document/json_text.h"
#include "filter/path_text.h"
#include "filter/path_values.h"
#include "index/definition_version.h"

namespace ashlar {
namespace {

// Values that an entry may hold, with the longest document key behind them.
constexpr std::size_t kMaximumValuesBytes = 60 << 10;
static_assert(kEntriesBeginBytes + kMaximumValuesBytes + kMaximumKeyBytes + 1 <=
              kMaximumStoredKeyBytes);

std::string index_label(const std::string& name) {
  return "index '" + name + "'";
}

Status with_name(const std::string& name, const Status& status) {
  return status.with_message(index_label(name) + ": " + std::string(status.message()));
}

// Bit of a trait's key in Index::stored_traits_.
uint64_t trait_bit(IndexTrait trait, std::size_t field) {
  return uint64_t{1} << ((static_cast<std::size_t>(trait) - 1) * kMaximumIndexFields + field);
}

uint64_t trait_bit(std::string_view trait_key) {
  return trait_bit(trait_of(trait_key), static_cast<unsigned char>(trait_key.back()));
}

uint64_t order_number_of(const IndexOptions& options) {
  std::string text;
  for (const IndexField& field : options.fields) {
    append_prefixed(&text, field.path);
    text.push_back(field.descending ? 'd' : 'a');
  }
  append_prefixed(&text, options.collation);
  return hash_key(text);
}

}  // namespace

// What one field contributes to a document's entries.
struct Index::FieldValues {
  struct Encoded {
    std::string bytes;
    bool is_exclusive = true;  // in a unique index: not null, and the whole value
  };
  std::vector<Encoded> values;  // distinct
  bool present = false;         // not only missing
};

Index::Index(IndexDefinition definition) : definition_(std::move(definition)) {}

Result<std::shared_ptr<Index>> Index::compiled(IndexDefinition definition) {
  std::shared_ptr<Index> index(new Index(std::move(definition)));
  if (Status status = index->compile(); !status.ok()) return with_name(index->name(), status);
  index->order_number_ = order_number_of(index->options());
  return index;
}

Result<std::shared_ptr<const Index>> Index::make(IndexDefinition definition) {
  ASHLAR_TRY_ASSIGN(const std::shared_ptr<Index> index, compiled(std::move(definition)));
  ASHLAR_TRY(index->filter_error_);
  ASHLAR_TRY(index->collation_error_);
  index->definition_.version = index->needed_version_;
  index->definition_.accepts_lone_surrogates = true;
  index->compare_with_text_order();
  return std::shared_ptr<const Index>(index);
}

Result<std::shared_ptr<const Index>> Index::make_stored(IndexDefinition definition) {
  ASHLAR_TRY_ASSIGN(const std::shared_ptr<Index> index, compiled(std::move(definition)));
  index->compare_with_text_order();
  return std::shared_ptr<const Index>(index);
}

void Index::compare_with_text_order() {
  if (times() == TimeOrder::kText) return;
  definition_.has_old_operators &= filter_has_new_operators_;
  definition_.differs_from_text |=
      filter_has_time_ || (filter_has_new_operators_ && !definition_.has_old_operators);
  if (definition_.differs_from_text) return;
  if (definition_.state == IndexState::kReady) milestones_ = kComplete;
  IndexDefinition differing = definition_;
  differing.state = IndexState::kReady;
  differing.upgrading = false;
  differing.differs_from_text = true;
  differing_definition_ = {definition_key(id()), differing.to_text()};
}

const std::pair<std::string, std::string>* Index::definition_along(
    std::string_view trait_key) const {
  if (trait_of(trait_key) != IndexTrait::kNonstandardTimes) return nullptr;
  const bool is_complete = (milestones_.fetch_or(kTimeMet) & kComplete) != 0;
  return is_complete && !differing_definition_.first.empty() ? &differing_definition_ : nullptr;
}

Status Index::compile_filter() {
  const Result<Filter> filter = Filter::parse(options().where);
  if (filter.status().is(StatusCode::kOutOfMemory)) return filter.status();
  if (!filter.ok()) {
    filter_error_ = with_name(name(), filter.status());
    filter_ = Filter(make_not(make_true()));
    needed_version_ = needed_definition_version(paths_, filter_.root());
    return {};
  }
  // Entries would depend on the version of ICU, and older replicas could not maintain them.
  if (has_operator(filter->root(), FilterOperator::kEqualIgnoringCase))
    return Status::invalid_argument("$ieq cannot be used in an index's filter");
  ASHLAR_TRY(refuse_key_condition(filter->root(), "an index's filter"));
  const FilterNodePtr& written = filter->shared_root();
  const FilterNodePtr old = with_old_operators(written);
  const FilterNodePtr by_text = with_times_as_text(old);
  filter_has_new_operators_ = old != written;
  filter_has_time_ = by_text != old;
  const FilterNodePtr& by_instant = definition_.has_old_operators ? old : written;
  filter_ = Filter(times() == TimeOrder::kText ? by_text : by_instant);
  needed_version_ = needed_definition_version(paths_, *old);
  return {};
}

Status Index::compile() {
  if (name().empty() || name().size() > kMaximumIndexNameBytes) {
    return Status::invalid_argument("a name has 1 to " + std::to_string(kMaximumIndexNameBytes) +
                                    " bytes");
  }
  const IndexOptions& wanted = options();
  if (wanted.fields.empty() || wanted.fields.size() > kMaximumIndexFields) {
    return Status::invalid_argument("an index has 1 to " + std::to_string(kMaximumIndexFields) +
                                    " fields");
  }
  if (wanted.prefix.size() > kMaximumKeyBytes) {
    return Status::invalid_argument("the prefix is longer than any key");
  }
  for (const IndexField& field : wanted.fields) {
    ASHLAR_TRY_ASSIGN(SingularPath path, parse_path_or_names(field.path));
    paths_.push_back(std::move(path));
  }
  ASHLAR_TRY(compile_filter());
  for (const IndexField& field : wanted.fields) {
    // Version 1 could not read e-mail or a.0.
    if (!SingularPath::parse(field.path).ok()) needed_version_ = 2;
  }
  if (!wanted.collation.empty()) {
    if (const Status icu = require_icu("its collation"); !icu.ok()) {
      collation_error_ = with_name(name(), icu);
    } else {
      ASHLAR_TRY_ASSIGN(collation_, Collation::open(wanted.collation));
    }
  }
  stored_prefix_ = std::string(StoredKey(wanted.prefix).view());
  entries_begin_ = ashlar::entries_begin(id());
  entries_end_ = end_of_prefix(entries_begin_);
  return {};
}

bool Index::covers_some_of(std::string_view from, std::string_view to) const {
  const bool system_only = from >= kSystemKeysBegin && !to.empty() && to <= kSystemKeysEnd;
  return !system_only && before_end(stored_prefix_, to) &&
         before_end(from, end_of_prefix(stored_prefix_));
}

bool Index::covers_nothing_beside(std::string_view from, std::string_view to) const {
  const std::string end = end_of_prefix(stored_prefix_);
  return from <= stored_prefix_ && (to.empty() || (!end.empty() && end <= to));
}

void Index::add_wanted_parts(WantedParts* wanted) const {
  ashlar::add_wanted_parts(filter_.root(), wanted);
  for (const SingularPath& path : paths_) wanted->add(path);
}

void Index::append_value(std::size_t field, const JsonValue& value, std::string* out) const {
  if (collation_ != nullptr && value.is_string()) {
    append_text_order_key(collation_->sort_key(value.as_text(), times()), descending(field), out);
  } else {
    append_order_key(value, descending(field), out, times());
  }
}

void Index::append_value(std::size_t field, const ScalarText& value, std::string* out) const {
  if (collation_ != nullptr && value.kind == ScalarText::Kind::kString) {
    append_text_order_key(collation_->sort_key(value.text, times()), descending(field), out);
  } else {
    append_order_key(value, descending(field), out, times());
  }
}

Status Index::collect(std::size_t field, const JsonValue& document, FieldValues* found,
                      DocumentEntries* out) const {
  const JsonValue null;
  std::set<std::string> seen;
  bool long_array = false;
  bool too_many = false;
  std::size_t visited = 0;
  // Nothing is remembered of a single value, which most fields have.
  const auto is_new = [&](const std::string& bytes) {
    if (seen.empty()) seen.insert(found->values.front().bytes);
    return seen.insert(bytes).second;
  };
  const auto add = [&](const JsonValue& value) {
    FieldValues::Encoded encoded;
    append_value(field, value, &encoded.bytes);
    encoded.is_exclusive = !value.is_null();
    if (value.is_array() && encoded.bytes.size() > kLongestWholeArrayBytes) {
      long_array = true;
    } else if (found->values.empty() || is_new(encoded.bytes)) {
      found->values.push_back(std::move(encoded));
      too_many = found->values.size() > kMaximumEntriesPerDocument;
    }
    return too_many;
  };
  visit_indexed_values(document, paths_[field], [&](const JsonValue* value) {
    ++visited;
    found->present = found->present || value != nullptr;
    return add(value != nullptr ? *value : null);
  });
  if (too_many) {
    return Status::too_large(index_label(name()) + ": more than " +
                             std::to_string(kMaximumEntriesPerDocument) + " values at " +
                             options().fields[field].path);
  }
  bool has_string = false;
  bool has_other_time = false;
  visit_path_values(document, paths_[field], [&](const JsonValue* value) {
    has_string = has_string || (value != nullptr && value->is_string());
    has_other_time = has_other_time || (value != nullptr && has_nonstandard_time(*value));
    return false;
  });
  if (has_string) out->traits.push_back(trait_key(id(), IndexTrait::kStrings, field));
  if (has_other_time) out->traits.push_back(trait_key(id(), IndexTrait::kNonstandardTimes, 0));
  if (long_array) out->traits.push_back(trait_key(id(), IndexTrait::kLongArrays, field));
  // Every document has an entry: one that has nothing but long arrays, that of an empty one.
  if (found->values.empty()) {
    add(JsonValue::array());
    found->values.front().is_exclusive = false;
  }
  // Also if they are equal: sums count each.
  if (visited > 1 || long_array) {
    out->traits.push_back(trait_key(id(), IndexTrait::kManyValues, field));
  }
  return {};
}

Status Index::check_values_size(std::size_t bytes) const {
  if (bytes <= kMaximumValuesBytes) return {};
  return Status::too_large(index_label(name()) + ": values take " + std::to_string(bytes) +
                           " bytes; the limit is " + std::to_string(kMaximumValuesBytes));
}

void Index::add_entry(std::string_view document_key, std::string_view values, bool exclusive,
                      DocumentEntries* out) const {
  DocumentEntries::Entry entry;
  entry.exclusive = exclusive;
  entry.key.append(entries_begin_).append(values);
  end_entry(document_key, &entry);
  out->entries.push_back(std::move(entry));
}

void Index::end_entry(std::string_view document_key, DocumentEntries::Entry* entry) const {
  const std::size_t values_bytes = entry->key.size() - entries_begin_.size();
  if (entry->exclusive) {
    entry->value = unique_entry_value(values_bytes, document_key);
  } else {
    entry->key.append(document_key);
    entry->value = entry_value(values_bytes);
  }
}

Result<bool> Index::make_entry(std::string_view document_key, const ScalarText* found,
                               const std::vector<std::size_t>& places,
                               DocumentEntries::Entry* entry) const {
  constexpr std::size_t kUsualKeyBytes = 128;
  if (!collation_error_.ok()) return collation_error_;
  bool present = false;
  entry->key.reserve(kUsualKeyBytes);
  entry->key.assign(entries_begin_);
  entry->exclusive = options().unique;
  for (std::size_t field = 0; field < field_count(); ++field) {
    const ScalarText& value = found[places[field]];
    append_value(field, value, &entry->key);
    present = present || value.kind != ScalarText::Kind::kMissing;
    const bool is_null =
        value.kind == ScalarText::Kind::kMissing || value.kind == ScalarText::Kind::kNull;
    entry->exclusive = entry->exclusive && !is_null;
  }
  if (options().sparse && !present) return false;
  ASHLAR_TRY(check_values_size(entry->key.size() - entries_begin_.size()));
  end_entry(document_key, entry);
  return true;
}

Status Index::append_entries(std::string_view document_key, const JsonValue& document,
                             DocumentEntries* out) const {
  if (!filter_.matches_everything() && !filter_.matches(document)) return {};
  if (!collation_error_.ok()) return collation_error_;
  std::vector<FieldValues> fields(field_count());
  bool present = false;
  std::size_t combinations = 1;
  DocumentEntries found;
  for (std::size_t field = 0; field < fields.size(); ++field) {
    ASHLAR_TRY(collect(field, document, &fields[field], &found));
    present = present || fields[field].present;
    combinations *= fields[field].values.size();
    if (combinations > kMaximumEntriesPerDocument) {
      return Status::too_large(index_label(name()) + ": more than " +
                               std::to_string(kMaximumEntriesPerDocument) +
                               " combinations of the fields' values");
    }
  }
  if (options().sparse && !present) return {};

  // Each value of a field is in an equal share of the entries.
  std::size_t bytes = combinations * document_key.size();
  for (const FieldValues& field : fields) {
    for (const FieldValues::Encoded& value : field.values) {
      bytes += value.bytes.size() * (combinations / field.values.size());
    }
  }
  if (bytes > kMaximumCommitBytes) {
    return Status::too_large(index_label(name()) + ": the document's entries take " +
                             std::to_string(bytes) + " bytes, more than any commit");
  }

  std::vector<std::size_t> at(fields.size(), 0);  // one value of each field
  for (std::size_t number = 0; number < combinations; ++number) {
    std::string values;
    bool exclusive = options().unique;
    for (std::size_t field = 0; field < fields.size(); ++field) {
      const FieldValues::Encoded& value = fields[field].values[at[field]];
      values.append(value.bytes);
      exclusive = exclusive && value.is_exclusive;
    }
    ASHLAR_TRY(check_values_size(values.size()));
    add_entry(document_key, values, exclusive, &found);
    for (std::size_t field = fields.size(); field-- > 0;) {
      if (++at[field] < fields[field].values.size()) break;
      at[field] = 0;
    }
  }
  std::sort(found.entries.begin(), found.entries.end(),
            [](const auto& a, const auto& b) { return a.key < b.key; });
  std::move(found.entries.begin(), found.entries.end(), std::back_inserter(out->entries));
  std::move(found.traits.begin(), found.traits.end(), std::back_inserter(out->traits));
  return {};
}

Result<std::vector<JsonValue>> Index::decode_values(std::string_view values) const {
  std::vector<JsonValue> decoded;
  for (std::size_t field = 0; field < field_count(); ++field) {
    ASHLAR_TRY_ASSIGN(JsonValue value, take_order_key(&values, descending(field)));
    decoded.push_back(std::move(value));
  }
  if (!values.empty()) return Status::corruption("an index's entry has more values than fields");
  return decoded;
}

Result<std::string_view> Index::front_of(std::string_view values, std::size_t fields) const {
  std::string_view rest = values;
  for (std::size_t field = 0; field < fields; ++field) {
    ASHLAR_TRY(pass_order_key(&rest, descending(field)));
  }
  return values.substr(0, values.size() - rest.size());
}

std::string Index::describe_values(std::string_view values) const {
  std::string text = "(";
  for (std::size_t field = 0; field < field_count(); ++field) {
    if (field > 0) text += ", ";
    const auto value = take_order_key(&values, descending(field));
    if (!value.ok()) return text + "?)";
    if (collation_ != nullptr && value->is_string()) {
      text += "a string";  // the sort key does not tell which
    } else {
      append_json(*value, &text);
    }
  }
  return text + ")";
}

bool Index::is_trait_stored(std::string_view trait_key) const {
  return (stored_traits_.load(std::memory_order_relaxed) & trait_bit(trait_key)) != 0;
}

bool Index::is_trait_stored(IndexTrait trait, std::size_t field) const {
  return (stored_traits_.load(std::memory_order_relaxed) & trait_bit(trait, field)) != 0;
}

void Index::note_stored_trait(std::string_view trait_key) const {
  stored_traits_.fetch_or(trait_bit(trait_key), std::memory_order_relaxed);
}

}  // namespace ashlar
