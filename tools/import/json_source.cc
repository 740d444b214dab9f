#include "tools/import/json_source.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "base/try.h"
#include "document/json_reader.h"
#include "tools/format/collection_json.h"
#include "tools/format/json_text.h"
#include "tools/import/cell_text.h"
#include "tools/import/document_keys.h"
#include "tools/import/index_lines.h"
#include "tools/import/json_fault.h"
#include "tools/import/json_fields.h"
#include "tools/import/json_key_fields.h"
#include "tools/import/json_objects.h"
#include "tools/import/key_survey.h"
#include "tools/import/mongo_values.h"
#include "tools/import/wrapped_array.h"

namespace ashlar::tools {
namespace {

bool is_index_line(std::string_view object) {
  JsonMembers members(object);
  return members.next() && members.name() == kIndexMember && !members.next();
}

// By its members' names alone, so that a faulty entry is refused and not stored as a document.
bool has_entry_members(std::string_view object) {
  if (is_index_line(object)) return true;
  bool has_key = false;
  bool has_value = false;
  bool has_elements = false;
  bool describes_collection = false;
  for (JsonMembers members(object); members.next();) {
    const std::string name = members.name();
    if (name == "key" || name == "key_base64") {
      has_key = members.value().starts_with('"');
    } else if (name == "value" || name == "value_text" || name == "value_base64") {
      has_value = true;
    } else if (name == "function_library" || name == "function_library_base64") {
      has_key = has_value = members.value().starts_with('"');
    } else if (CollectionReader::has_member(name)) {
      describes_collection = true;
      has_elements = has_elements || name == "elements";
    } else if (name != "db" && name != "expires_at_ms") {
      return false;
    }
  }
  return has_key && (describes_collection ? has_elements && !has_value : has_value);
}

bool has_entry_line(std::string_view sample) {
  while (!sample.empty()) {
    const std::string_view line = sample.substr(0, sample.find_first_of("\r\n"));
    if (is_json_object(line) && has_entry_members(line)) return true;
    sample.remove_prefix(std::min(sample.size(), line.size() + 1));
  }
  return false;
}

// Whether an object has arrays of objects, and no plain value that would make it a record.
bool is_only_wrapper(std::string_view object) {
  for (JsonMembers members(object); members.next();) {
    if (members.value()[0] != '{' && members.value()[0] != '[') return false;
  }
  return !arrays_of_objects(object).empty();
}

bool mentions_key_field(std::string_view sample) {
  constexpr std::array kNames = {R"("_id")", R"("id")", R"("Id")", R"("ID")", R"("key")"};
  return std::ranges::any_of(
      kNames, [&](auto name) { return sample.find(name) != std::string_view::npos; });
}

// Such as {"key": "a", "value": 1, "ttl": 5}, which was probably meant as the line of an export.
bool resembles_entry(std::string_view object) {
  const auto names_expiry = [](const std::string& name) {
    return has_listed_word(name, " ttl expire expires expiry ");
  };
  return field_value(object, "key").starts_with('"') && !field_value(object, "value").empty() &&
         std::ranges::any_of(member_names(object), names_expiry);
}

constexpr std::string_view kNedbProblem =
    "the file is NeDB's log, which also has old and deleted documents; type: jq -n 'reduce (inputs "
    "| select(._id)) as $d ({}; .[$d._id | tostring] = $d) | .[] | select(.[\"$$deleted\"] | not)' "
    "FILE | ashlar DB import -";

bool states_keys(const SourceOptions& options) {
  return options.numbers_keys || !options.key_field.empty() || !options.members_name.empty();
}

class JsonSource : public EntrySource {
 public:
  JsonSource(std::unique_ptr<TextInput> input, SourceOptions options, OnNote on_note)
      : input_(std::move(input)),
        options_(std::move(options)),
        on_note_(std::move(on_note)),
        keys_(options_, on_note_),
        fields_(options_.key_field),
        checks_ids_(!states_keys(options_)),
        is_numbered_(options_.numbers_keys) {
    if (options_.format == SourceFormat::kEntries) content_ = Content::kEntries;
    if (states_keys(options_)) content_ = Content::kDocuments;
    start_pass(on_note_);
  }

  Status restart() override {
    ASHLAR_TRY(input_->rewind());
    start_pass([](const std::string&) {});
    checks_ids_ = false;
    indexes_.clear();
    return {};
  }

  Result<bool> next(SourceEntry* read) override {
    while (true) {
      const std::size_t known_indexes = indexes_.size();
      Result<bool> found = read_record(read);
      if (indexes_.size() == known_indexes) return found;
    }
  }

  std::vector<IndexInfo> indexes() const override { return indexes_; }
  bool makes_keys() const override { return content_ == Content::kDocuments; }
  bool can_restart() const override { return input_->can_rewind(); }
  bool guesses_keys() const override {
    return makes_keys() && !is_numbered_ && options_.key_field.empty();
  }
  bool has_distinct_keys() const override {
    return is_numbered_ || (makes_keys() && !states_keys(options_) && !has_unique_field_);
  }

 private:
  enum class Content : unsigned char { kUnknown, kEntries, kDocuments };

  void start_pass(OnNote on_note) {
    if (!options_.array_name.empty()) input_->narrow_to_array(options_.array_name);
    objects_ = std::make_unique<JsonObjects>(*input_, options_, std::move(on_note));
  }

  Result<bool> read_record(SourceEntry* read) {
    ASHLAR_TRY_ASSIGN(const bool found, objects_->next(&record_));
    if (!found) return false;
    read->line = record_.start.line;
    read->problem = {};
    if (content_ == Content::kUnknown && is_json_object(record_.text)) ASHLAR_TRY(decide_content());
    if (!record_.problem.empty()) {
      refuse({0, std::string(record_.problem)}, read);
    } else if (content_ == Content::kEntries) {
      read_entry(read);
    } else {
      ASHLAR_TRY(read_document(read));
      if (read->problem.ok()) ASHLAR_TRY(make_key(read));
    }
    return true;
  }

  Status decide_content() {
    bool has_entries = has_entry_members(record_.text);
    bool has_later_keys = false;
    if (!has_entries && options_.skips_bad) {
      // The first line may be one of the bad ones.
      first_record_ = record_.text;
      record_.text = first_record_;
      ASHLAR_TRY(input_->buffer().fill(kSampleBytes));
      const std::string_view sample = input_->buffer().view().substr(0, kSampleBytes);
      has_entries = objects_->is_outermost() && has_entry_line(sample);
      has_later_keys = mentions_key_field(sample);
    }
    if (!has_entries && resembles_entry(record_.text)) {
      return input_->error_at(record_.start.line,
                              "the object is like the line of an export, but has other members; "
                              "give its expiry time as "
                              "\"expires_at_ms\", or store each object whole with --key key");
    }
    if (!has_entries && !has_later_keys) number_if_keyless(record_.text);
    content_ = has_entries ? Content::kEntries : Content::kDocuments;
    return {};
  }

  void number_if_keyless(std::string_view object) {
    const std::vector<std::string> names = member_names(object);
    const bool is_outermost = objects_->is_outermost();
    if (find_key_field(names, "") || (is_outermost && is_only_wrapper(object))) return;
    is_numbered_ = true;
    on_note_(numbering_note(names, "field") + (is_outermost ? wrapped_array_hint(object) : ""));
  }

  void read_entry(SourceEntry* read) {
    JsonFault fault;
    auto entry = parse_json_line(record_.text, &fault);
    if (entry.ok()) {
      read->entry = std::move(entry).value();
      read->entry.key.insert(0, options_.key_prefix);
      if (!read->entry.is_document && options_.format != SourceFormat::kEntries) check_value(read);
    } else if (is_json_object(record_.text) && is_index_line(record_.text)) {
      read->problem = add_index_definition(field_value(record_.text, kIndexMember), &indexes_);
    } else if (is_json_object(record_.text)) {
      if (!has_entry_members(record_.text)) {
        fault.reason += "; --key FIELD stores each object as a document instead";
      }
      refuse(fault, read);
    } else {
      refuse(find_json_fault(record_.text, *input_), read);
    }
  }

  void check_value(SourceEntry* read) const {
    const std::string_view value = field_value(record_.text, "value");
    if (const Status flaw = value.empty() ? Status() : check_json_document(value); !flaw.ok()) {
      read->problem = Status::invalid_argument(
          fmt::format("queries could not read the value: {}; correct it, or store it as text with "
                      "--format entries",
                      flaw.message()));
    }
  }

  Status read_document(SourceEntry* read) {
    const std::string_view text = record_.text;
    read->problem = check_json_document(text);
    if (!text.starts_with('{') || !read->problem.ok()) {
      if (!is_json_object(text)) refuse(find_json_fault(text, *input_), read);
      return {};
    }
    std::string& document = read->entry.value;
    document = compact_json(text);
    if (!document.contains('$')) return {};
    for (const std::string_view name : {"$$deleted", "$$indexCreated", "$$indexRemoved"}) {
      if (document.contains(name) && !field_value(document, name).empty())
        return input_->error_at(read->line, kNedbProblem);
    }
    const std::string raw = std::exchange(document, with_plain_values(document, options_.with_ms));
    if (options_.with_ms || has_noted_times_ || raw.find("$date") == std::string::npos) return {};
    has_noted_times_ = document != with_plain_values(raw, true);
    if (has_noted_times_)
      on_note_("note: --milliseconds stores each $date as Node does: 2026-05-04T07:00:00.000Z");
    return {};
  }

  // A document without an id gets a problem. Errors are those of Spool.
  Status make_key(SourceEntry* read) {
    read->entry.key = options_.key_prefix;
    if (!is_numbered_ && options_.key_field.empty() && !options_.members_name.empty()) {
      read->entry.key += objects_->member_name();
      if (read->entry.key.empty()) read->problem = Status::invalid_argument("the key is empty");
    } else if (!is_numbered_) {
      ASHLAR_TRY(take_key_from_fields(read));
    }
    read->is_numbered = is_numbered_;
    return {};
  }

  Status take_key_from_fields(SourceEntry* read) {
    read->problem = fields_.read_id(read->entry.value, &parts_);
    if (fields_.names().empty()) return {};
    const std::string& field = fields_.names()[0];
    // Databases keep _id unique, so a repeated one is a version of the same document.
    has_unique_field_ = field == "_id";
    if (checks_ids_ && !read->problem.ok()) {
      if (!options_.skips_bad && !fields_.is_rounded()) ids_.add_missing(read->line);
    } else if (checks_ids_ && !has_unique_field_) {
      ASHLAR_TRY(
          ids_.add(options_.has_integer_keys ? as_integer(parts_[0]) : std::string_view(parts_[0]),
                   read->line));
    }
    is_numbered_ = !ids_.is_usable();
    if (is_numbered_) {
      read->problem = {};
      on_note_(ids_.note(field, can_restart() ? "the documents" : "the documents from there on"));
    } else if (read->problem.ok()) {
      read->entry.key = keys_.from_parts(field, parts_);
    }
    return {};
  }

  void refuse(const JsonFault& fault, SourceEntry* read) const {
    TextPosition position = record_.start;
    position.advance(record_.text.substr(0, fault.offset));
    read->line = position.line;
    read->problem =
        Status::invalid_argument(fmt::format("column {}: {}", position.column, fault.reason));
  }

  const std::unique_ptr<TextInput> input_;
  const SourceOptions options_;
  const OnNote on_note_;
  KeyMaker keys_;
  JsonKeyFields fields_;
  std::vector<std::string> parts_;  // of the last key
  std::unique_ptr<JsonObjects> objects_;
  JsonRecord record_;
  std::string first_record_;
  Content content_ = Content::kUnknown;
  bool checks_ids_;
  KeySurvey ids_;
  std::vector<IndexInfo> indexes_;
  bool is_numbered_;
  bool has_noted_times_ = false;
  bool has_unique_field_ = false;
};

}  // namespace

Result<std::unique_ptr<EntrySource>> open_json_source(std::unique_ptr<TextInput> input,
                                                      SourceOptions options, OnNote on_note) {
  return {std::make_unique<JsonSource>(std::move(input), std::move(options), std::move(on_note))};
}

}  // namespace ashlar::tools
