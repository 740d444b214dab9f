#include "tools/import/json_layout.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <set>

#include "base/ascii.h"
#include "base/try.h"
#include "tools/format/json_text.h"
#include "tools/format/units.h"
#include "tools/import/document_keys.h"
#include "tools/import/json_fields.h"
#include "tools/import/wrapped_array.h"

namespace ashlar::tools {
namespace {

// An array of so many objects is a data set, whatever stands beside it.
constexpr int kMinimumDataSetObjects = 100;

// Whether a word of a name such as next_page or totalCount describes a web API's response.
bool names_metadata(std::string_view name) {
  constexpr std::string_view kWords =
      " bbox count crs cursor error errors etag extensions kind limit links meta metadata more "
      "next object "
      "odata offset ok page pages pagination paging prev previous schema skip status success took "
      "total type version ";
  std::string word = " ";
  for (std::size_t at = 0; at <= name.size(); ++at) {
    const int byte = at < name.size() ? static_cast<unsigned char>(name[at]) : 0;
    if (std::islower(byte) == 0) {
      if (kWords.find(word + ' ') != std::string_view::npos) return true;
      word = " ";
    }
    if (std::isalpha(byte) != 0) word += to_lower(name[at]);
  }
  return false;
}

// The members that look like data, beside the array or beside an object around it.
std::vector<std::string> data_beside_array(const SingleObject& object) {
  std::vector<std::string> names = object.names;
  std::erase_if(names, [&](const std::string& name) {
    const std::size_t last = name.rfind('.') + 1;
    return !object.array_name.starts_with(name.substr(0, last)) ||
           (object.array_name + '.').starts_with(name + '.') || names_metadata(name.substr(last));
  });
  return names;
}

bool is_data_set(std::string_view elements) {
  for (int count = 0; count < kMinimumDataSetObjects; ++count) {
    if (!elements.starts_with('{')) return false;
    elements.remove_prefix(
        std::min(elements.size(), elements.find_first_not_of(", \t\r\n", json_extent(elements))));
  }
  return true;
}

bool elements_have_keys(const SingleObject& object, const SourceOptions& options) {
  if (options.numbers_keys) return false;
  const std::string_view first = object.array_text.substr(0, json_extent(object.array_text));
  return !options.key_field.empty() || !is_json_object(first) ||
         find_key_field(member_names(first), "").has_value();
}

// The number of members, or 0 if one of them is not an object.
std::size_t count_object_members(std::string_view object) {
  std::size_t count = 0;
  for (JsonMembers members(object); members.next(); ++count) {
    if (!members.value().starts_with('{')) return 0;
  }
  return count;
}

// Returns the name for --members of {"a": {…}, "b": {…}} or {"users": {"a": {…}, "b": {…}}}.
std::string find_document_map(std::string_view object) {
  const std::size_t count = is_json(object) ? count_object_members(object) : 0;
  if (count != 1) return count > 1 ? "." : "";
  JsonMembers only(object);
  only.next();
  return count_object_members(only.value()) > 1 ? only.name() : ".";
}

// Whether the members of `object` are columns: objects with the same names, which are either row
// numbers or hold values of one type in each column, but not of one type in all.
bool holds_columns(std::string_view object) {
  std::vector<std::string> rows;
  std::set<char> types;  // the first byte of a value stands for its type
  bool has_mixed_column = false;
  for (JsonMembers columns(object); columns.next();) {
    if (!columns.value().starts_with('{')) return false;
    if (rows.empty()) rows = member_names(columns.value());
    if (rows.empty() || rows != member_names(columns.value())) return false;
    std::set<char> own;
    for (JsonMembers cells(columns.value()); cells.next();) {
      const char first = cells.value()[0];
      if (first != 'n') own.insert(first == 'f' ? 't' : first == '"' || first > '9' ? first : '0');
    }
    has_mixed_column = has_mixed_column || own.size() > 1;
    types.merge(own);
  }
  if (rows.size() > 1 && types.size() > 1 && !has_mixed_column) return true;
  // Four digits are more likely a year, which is a usual name for a field.
  if (rows.empty() || rows[0].size() == 4 || types == std::set{'{'}) return false;
  return std::ranges::all_of(rows, [](auto& row) { return parse_integer(row).ok(); });
}

// Warns of the layouts of pandas' to_json() in which a row is not an object.
void warn_of_data_frame(std::string_view object, const OnNote& on_note) {
  const bool is_split = field_value(object, "columns").starts_with('[') &&
                        field_value(object, "data").starts_with('[') &&
                        arrays_of_objects(object).empty() && member_names(object).size() <= 3;
  if (!is_split && !holds_columns(object)) return;
  on_note(fmt::format(
      "warning: the file looks like a pandas table with orient=\"{}\", whose rows do not become "
      "documents; write it with to_json(FILE, orient=\"table\", double_precision=15, "
      "date_unit=\"us\"), or with jq 1.7 or later type: jq '{}' FILE | ashlar DB import -",
      is_split ? "split" : "columns",
      !is_split ? "(first(.[]) | keys_unsorted[]) as $i | {index: $i} + map_values(.[$i])"
                : "range(.data | length) as $i | {index: (.index[$i] // $i)} + "
                  "([.columns, .data[$i]] | transpose | map({\"\\(.[0])\": .[1]}) | add)"));
}

void choose_array(const SingleObject& object, bool is_line, const OnNote& on_note,
                  SourceOptions* options) {
  const std::vector<std::string> data = data_beside_array(object);
  const bool is_record = is_line || (!data.empty() && !is_data_set(object.array_text));
  if (is_record && !elements_have_keys(object, *options)) {
    if (!options->numbers_keys) return;
    return on_note(fmt::format(
        "note: the object is one document; --array {} imports the elements of that array instead",
        quoted_excerpt(object.array_name)));
  }
  options->array_name = object.array_name;
  on_note(fmt::format(
      "{}the documents are the elements of {}, and the rest of the object is skipped{}; "
      "--format json takes the whole object as one document",
      data.empty() ? "" : "warning: ", quoted_excerpt(object.array_name),
      data.empty() ? "" : ", including " + name_list(data)));
}

}  // namespace

Status find_json_layout(TextInput& input, const OnNote& on_note, SourceOptions* options) {
  ASHLAR_TRY_ASSIGN(const SingleObject object,
                    find_single_object(input.buffer(), options->key_field));
  if (object.text.empty()) return {};
  const std::string_view json = is_json(object.text) ? object.text : "{}";
  if (!field_value(json, "schema.pandas_version").empty()) {
    options->array_name = "data";
    on_note("the documents are the rows of a pandas table, as with --array data");
    return {};
  }
  warn_of_data_frame(json, on_note);
  const bool is_line =
      ends_with_any(input.name(), {".jsonl", ".ndjson", ".jsonl.gz", ".ndjson.gz"});
  const bool is_wrapper = !object.array_name.empty() &&
                          (data_beside_array(object).empty() || is_data_set(object.array_text));
  if (!is_line && !is_wrapper && !options->numbers_keys && options->key_field.empty()) {
    options->members_name = find_document_map(object.text);
  }
  if (!options->members_name.empty()) {
    on_note(
        fmt::format("the documents are the members of one object, and their names are the keys, as "
                    "with --members {}; "
                    "--format json takes the whole object as one document",
                    quoted_excerpt(options->members_name)));
  } else if (!object.array_name.empty()) {
    choose_array(object, is_line, on_note, options);
  }
  return {};
}

}  // namespace ashlar::tools
