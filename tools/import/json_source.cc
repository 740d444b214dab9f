#include "tools/import/json_source.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "base/try.h"
#include "document/json_reader.h"
#include "tools/format/collection_json.h"
#include "tools/format/json_text.h"
#include "tools/import/document_keys.h"
#include "tools/import/index_lines.h"
#include "tools/import/json_fault.h"
#include "tools/import/json_fields.h"
#include "tools/import/json_key_fields.h"
#include "tools/import/json_objects.h"
#include "tools/import/key_survey.h"
#include "tools/import/mongo_values.h"
#include "tools/import/wrapped_array.h"
#include "tools/input/interrupt.h"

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
  return field_value(object, "key").starts_with('"') && !field_value(object, "value").empty();
}

bool states_keys(const SourceOptions& options) {
  return options.numbers_keys || !options.key_field.empty() || !options.members_name.empty();
}

// One pass over the file.
class JsonSource : public EntrySource {
 public:
  JsonSource(std::shared_ptr<TextInput> input, SourceOptions options, OnNote on_note,
             bool checks_ids)
      : input_(std::move(input)),
        options_(std::move(options)),
        on_note_(std::move(on_note)),
        keys_(options_, on_note_),
        fields_(options_.key_field),
        objects_(*input_, options_, on_note_),
        checks_ids_(checks_ids),
        is_numbered_(options_.numbers_keys) {
    if (options_.format == SourceFormat::kEntries) content_ = Content::kEntries;
    if (states_keys(options_)) content_ = Content::kDocuments;
  }

  // Reads the file, and returns the warning if the guessed field is no key.
  Result<std::string> survey_ids() {
    for (SourceEntry read; ids_.is_usable() && !is_numbered_ && content_ != Content::kEntries;) {
      if (interrupted()) return interrupted_error();
      lacks_id_ = false;
      const Result<bool> found = next(&read);
      // The second pass reports bad input, after the documents before it.
      if (found.status().is(StatusCode::kInvalidArgument)) break;
      ASHLAR_TRY(found.status());
      if (!*found) break;
      if (lacks_id_ && !options_.skips_bad) ids_.add_missing(read.line);
    }
    return ids_.is_usable() ? std::string() : ids_.warning(fields_.names()[0]);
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

 private:
  enum class Content : unsigned char { kUnknown, kEntries, kDocuments };

  Result<bool> read_record(SourceEntry* read) {
    ASHLAR_TRY_ASSIGN(const bool found, objects_.next(&record_));
    if (std::exchange(may_hold_documents_, false) && !found) {
      on_note_(
          "warning: the whole file is stored as one document; --array FIELD imports the "
          "elements of an array in it, and --members FIELD the members of an object");
    }
    if (!found) keys_.finish();
    if (!found) return false;
    read->line = record_.start.line;
    read->problem = {};
    if (content_ == Content::kUnknown && is_json_object(record_.text)) ASHLAR_TRY(decide_content());
    if (!record_.problem.empty()) {
      refuse({0, std::string(record_.problem)}, read);
    } else if (content_ == Content::kEntries) {
      read_entry(read);
    } else {
      read_document(read);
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
      has_entries = objects_.is_outermost() && has_entry_line(sample);
      has_later_keys = mentions_key_field(sample);
    }
    if (!has_entries && !has_later_keys) number_if_keyless(record_.text);
    content_ = has_entries ? Content::kEntries : Content::kDocuments;
    if (!has_entries && resembles_entry(record_.text)) {
      on_note_(fmt::format(
          "warning: line {} has \"key\" and \"value\", but also members that an export does not "
          "have, so each object is stored whole; --format entries names the unknown member",
          record_.start.line));
    }
    return {};
  }

  void number_if_keyless(std::string_view object) {
    const std::vector<std::string> names = member_names(object);
    const bool is_outermost = objects_.is_outermost();
    if (find_key_field(names, "") || (is_outermost && is_only_wrapper(object))) return;
    is_numbered_ = true;
    may_hold_documents_ = is_outermost && object.find_first_of("{[", 1) != std::string_view::npos;
    on_note_(numbering_note(names, "field") + (is_outermost ? wrapped_array_hint(object) : ""));
  }

  void read_entry(SourceEntry* read) {
    JsonFault fault;
    auto entry = parse_json_line(record_.text, &fault);
    if (entry.ok()) {
      read->entry = std::move(entry).value();
      read->entry.key.insert(0, options_.key_prefix);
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

  void read_document(SourceEntry* read) {
    const std::string_view text = record_.text;
    read->entry.is_document = text.starts_with('{') && check_json_document(text).ok();
    if (!read->entry.is_document && !is_json_object(text)) {
      return refuse(find_json_fault(text, *input_), read);
    }
    if (!read->entry.is_document && is_too_deep_json(text)) {
      read->problem = check_json_document(text);
      return;
    }
    std::string& document = read->entry.value;
    document = compact_json(text);
    if (document.find("{\"$") == std::string::npos) return;
    const std::string raw = std::exchange(document, with_plain_values(document, options_.with_ms));
    if (options_.with_ms || has_noted_times_ || raw.find("$date") == std::string::npos) return;
    has_noted_times_ = document != with_plain_values(raw, true);
    if (has_noted_times_)
      on_note_("note: --milliseconds stores each $date as Node does: 2026-05-04T07:00:00.000Z");
  }

  // A document without an id gets a problem. Errors are those of Spool.
  Status make_key(SourceEntry* read) {
    read->entry.key = options_.key_prefix;
    if (!is_numbered_ && options_.key_field.empty() && !options_.members_name.empty()) {
      read->entry.key += objects_.member_name();
      if (read->entry.key.empty()) read->problem = Status::invalid_argument("the key is empty");
    } else if (!is_numbered_) {
      ASHLAR_TRY(take_key_from_fields(read));
    }
    read->is_numbered = is_numbered_;
    return {};
  }

  Status take_key_from_fields(SourceEntry* read) {
    const Result<std::string> id = fields_.read_id(read->entry.value);
    if (!id.ok()) {
      read->problem = id.status();
      lacks_id_ = !fields_.names().empty();
      return {};
    }
    if (checks_ids_) ASHLAR_TRY(ids_.add(*id, read->line));
    is_numbered_ = !ids_.is_usable();
    if (is_numbered_) {
      on_note_(ids_.warning(fields_.names()[0], "the documents from there on"));
    } else {
      read->entry.key = keys_.from_field(fields_.names()[0], *id, fields_.is_text());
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

  const std::shared_ptr<TextInput> input_;
  const SourceOptions options_;
  const OnNote on_note_;
  KeyMaker keys_;
  JsonKeyFields fields_;
  JsonObjects objects_;
  JsonRecord record_;
  std::string first_record_;
  Content content_ = Content::kUnknown;
  const bool checks_ids_;
  KeySurvey ids_;
  std::vector<IndexInfo> indexes_;
  bool is_numbered_;
  bool has_noted_times_ = false;
  bool lacks_id_ = false;            // the last document, although the key field is known
  bool may_hold_documents_ = false;  // the only object so far
};

}  // namespace

Result<std::unique_ptr<EntrySource>> open_json_source(std::unique_ptr<TextInput> input,
                                                      SourceOptions options, OnNote on_note) {
  const std::shared_ptr<TextInput> text = std::move(input);
  const auto start_pass = [&](OnNote note, bool checks_ids) {
    if (!options.array_name.empty()) text->narrow_to_array(options.array_name);
    return std::make_unique<JsonSource>(text, options, std::move(note), checks_ids);
  };
  const bool guesses_key = !states_keys(options);
  if (guesses_key && text->can_rewind()) {
    ASHLAR_TRY_ASSIGN(const std::string warning,
                      start_pass([](const std::string&) {}, true)->survey_ids());
    options.numbers_keys = !warning.empty();
    if (options.numbers_keys) on_note(warning);
    ASHLAR_TRY(text->rewind());
  }
  return {start_pass(std::move(on_note), guesses_key && !text->can_rewind())};
}

}  // namespace ashlar::tools
