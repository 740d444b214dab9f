#include "tools/import/json_source.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/try.h"
#include "document/json_reader.h"
#include "document/json_string.h"
#include "tools/import/document_keys.h"
#include "tools/import/json_fault.h"
#include "tools/import/json_scanner.h"
#include "tools/import/mongo_values.h"
#include "tools/import/wrapped_array.h"
#include "tools/io/collection_json.h"
#include "tools/io/json_text.h"

namespace ashlar::tools {
namespace {

bool is_json_object(std::string_view text) {
  return text.starts_with('{') && is_json(text);
}

// By its members' names alone, so that a faulty entry is refused and not stored as a document.
bool has_entry_members(std::string_view object) {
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

std::vector<std::string> member_names(std::string_view object) {
  std::vector<std::string> names;
  for (JsonMembers members(object); members.next();) names.push_back(members.name());
  return names;
}

// The JSON text of a member, or of a nested one whose names `field` joins with dots; else empty.
std::string_view field_value(std::string_view json, std::string_view field) {
  while (json.starts_with('{')) {
    const std::string_view first = field.substr(0, field.find('.'));
    std::string_view inner;
    for (JsonMembers members(json); members.next();) {
      const std::string name = members.name();
      if (name == field) return members.value();
      if (name == first) inner = members.value();
    }
    json = inner;
    field.remove_prefix(std::min(field.size(), first.size() + 1));
  }
  return {};
}

// For {"users": [{…}, {…}]}, as web APIs answer.
std::string wrapped_array_hint(std::string_view object) {
  std::vector<std::string> names = arrays_of_objects(object);
  if (names.empty()) return {};
  for (std::string& name : names) name = quoted_excerpt(name);
  return fmt::format(". If the documents are the elements of {}, name it with --array FIELD",
                     fmt::join(names, " or "));
}

// Such as {"key": "a", "value": 1, "ttl": 5}, which was probably meant as the line of an export.
bool resembles_entry(std::string_view object) {
  return field_value(object, "key").starts_with('"') && !field_value(object, "value").empty();
}

class JsonSource : public EntrySource {
 public:
  JsonSource(std::unique_ptr<TextInput> input, SourceOptions options, OnNote on_note)
      : input_(std::move(input)),
        options_(std::move(options)),
        on_note_(std::move(on_note)),
        keys_(options_, on_note_),
        scanner_(*input_) {
    if (options_.format == SourceFormat::kEntries) content_ = Content::kEntries;
    if (options_.numbers_keys || !options_.key_field.empty()) content_ = Content::kDocuments;
  }

  Result<bool> next(SourceEntry* read) override {
    ASHLAR_TRY_ASSIGN(const bool found, scanner_.next(&record_));
    if (!found) return false;
    read->line = record_.start.line;
    read->problem = {};
    if (content_ == Content::kUnknown && is_json_object(record_.text)) ASHLAR_TRY(decide_content());
    if (!record_.problem.empty()) {
      refuse({0, std::string(record_.problem)}, read);
    } else {
      content_ == Content::kEntries ? read_entry(read) : read_document(read);
    }
    return true;
  }

  bool makes_keys() const override { return content_ == Content::kDocuments; }

 private:
  enum class Content : unsigned char { kUnknown, kEntries, kDocuments };

  Status decide_content() {
    bool has_entries = has_entry_members(record_.text);
    if (!has_entries && options_.skips_bad && !scanner_.in_array()) {
      // The first line may be one of the bad ones.
      first_record_ = record_.text;
      record_.text = first_record_;
      ASHLAR_TRY(input_->buffer().fill(kSampleBytes));
      has_entries = has_entry_line(input_->buffer().view().substr(0, kSampleBytes));
    }
    content_ = has_entries ? Content::kEntries : Content::kDocuments;
    if (!has_entries && resembles_entry(record_.text)) {
      on_note_(fmt::format(
          "warning: line {} has \"key\" and \"value\", but also members that an export does not "
          "have, so each object is stored whole; --format entries names the unknown member",
          record_.start.line));
    }
    return {};
  }

  void read_entry(SourceEntry* read) const {
    auto entry = parse_json_line(record_.text);
    if (entry.ok()) {
      read->entry = std::move(entry).value();
      read->entry.key.insert(0, options_.key_prefix);
    } else if (is_json_object(record_.text)) {
      JsonFault fault = fault_of(entry.status());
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
    std::string& document = read->entry.value;
    document = compact_json(text);
    if (document.find("{\"$") != std::string::npos) document = with_plain_values(document);
    if (options_.numbers_keys) {
      read->entry.key = keys_.next_number();
    } else {
      read->problem = make_key(document, &read->entry.key);
    }
  }

  // Once a document has the field, it is the key field of the whole file.
  Status choose_field(std::string_view document) {
    const std::vector<std::string> names = member_names(document);
    if (const auto found = find_key_field(names, options_.key_field)) {
      field_ = names[*found];
    } else if (!options_.key_field.empty() && !field_value(document, options_.key_field).empty()) {
      field_ = options_.key_field;
    } else {
      return Status::invalid_argument(missing_key_problem(names, options_.key_field, "field") +
                                      wrapped_array_hint(document));
    }
    return {};
  }

  Status make_key(std::string_view document, std::string* key) {
    if (field_.empty()) ASHLAR_TRY(choose_field(document));
    const std::string_view id = field_value(document, field_);
    if (id.empty()) return bad_key("missing");
    if (id == "null" || id == "\"\"") return bad_key("empty");
    // MongoDB allows a compound _id.
    if (id[0] == '[' || id == "true" || id == "false" || (id[0] == '{' && field_ != "_id")) {
      return bad_key("neither text nor a number");
    }
    if (has_lone_surrogate(id)) return bad_key("not valid Unicode");
    *key = id[0] == '"' ? keys_.from_field(field_, unescape_json(id.substr(1, id.size() - 2)))
                        : keys_.from_field(field_, id);
    return {};
  }

  Status bad_key(std::string_view state) const {
    return Status::invalid_argument(
        fmt::format("the key field {} is {}; choose another with --key FIELD, or leave such "
                    "documents out with --skip-bad",
                    quoted_excerpt(field_), state));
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
  JsonScanner scanner_;
  JsonRecord record_;
  std::string first_record_;
  Content content_ = Content::kUnknown;
  std::string field_;
};

}  // namespace

std::unique_ptr<EntrySource> open_json_source(std::unique_ptr<TextInput> input,
                                              SourceOptions options, OnNote on_note) {
  return std::make_unique<JsonSource>(std::move(input), std::move(options), std::move(on_note));
}

}  // namespace ashlar::tools
