#include "tools/import/json_layout.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "base/try.h"
#include "tools/format/json_text.h"
#include "tools/format/units.h"
#include "tools/import/cell_text.h"
#include "tools/import/document_keys.h"
#include "tools/import/json_fields.h"
#include "tools/import/json_key_fields.h"
#include "tools/import/wrapped_array.h"

namespace ashlar::tools {
namespace {

// An array of so many objects is a data set, whatever stands beside it.
constexpr int kMinimumDataSetObjects = 100;
// Bounds the search for a table among empty ones, which is quadratic.
constexpr std::size_t kMaximumEmptyTables = 20;

// Words in the names of a web API's response. An order or a ticket may have those of the second
// list too.
constexpr std::string_view kResponseWords =
    " bbox crs cursor error errors etag extensions links meta metadata more next object odata "
    "offset ok page pagination paging prev previous schema skip success took ";
constexpr std::string_view kSharedWords = " count kind limit pages status total type version ";

// The members that look like data, beside the array or beside an object around it.
std::vector<std::string> data_beside_array(const SingleObject& object, std::string_view json) {
  const std::string_view array = field_value(json, object.array_name);
  const std::string length =
      array.starts_with('[') ? std::to_string(array_elements(array).size()) : "";
  const auto own_name = [](std::string_view name) { return name.substr(name.rfind('.') + 1); };
  std::vector<std::string> names = object.names;
  std::erase_if(names, [&](const std::string& name) {
    return !object.array_name.starts_with(name.substr(0, name.rfind('.') + 1)) ||
           (object.array_name + '.').starts_with(name + '.');
  });
  const auto describes_response = [&](const std::string& name) {
    if (has_listed_word(own_name(name), kResponseWords)) return true;
    if (!has_listed_word(own_name(name), kSharedWords)) return false;
    const std::string value = to_lower(field_value(json, name));
    return value == length || is_listed(value, R"( 200 "ok" "success" "featurecollection" )");
  };
  if (std::ranges::none_of(names, describes_response)) return names;
  std::erase_if(names, [&](const std::string& name) {
    return has_listed_word(own_name(name), kResponseWords) ||
           has_listed_word(own_name(name), kSharedWords);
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

// The members that map keys to documents, as the tables of TinyDB do.
std::vector<std::string> find_tables(std::string_view object) {
  std::vector<std::string> names;
  for (JsonMembers members(object); members.next();) {
    const std::string_view value = members.value();
    const std::size_t count = value.starts_with('{') ? count_object_members(value) : 0;
    if (count > 1 || (count == 1 && is_digits(member_names(value)[0])))
      names.push_back(members.name());
  }
  return names;
}

// Whether the members of `object` are arrays of plain values, all of one length.
bool holds_lists(std::string_view object) {
  std::set<std::size_t> lengths;
  std::size_t count = 0;
  for (JsonMembers columns(object); columns.next(); ++count) {
    if (!columns.value().starts_with('[')) return false;
    lengths.insert(array_elements(columns.value()).size());
  }
  return count > 1 && lengths.size() == 1 && *lengths.begin() > 1 &&
         arrays_of_objects(object).empty();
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

// For the layouts of pandas in which a row is not an object, returns the jq filter that gives rows.
std::string_view data_frame_filter(std::string_view object) {
  if (field_value(object, "columns").starts_with('[') &&
      field_value(object, "data").starts_with('[') && arrays_of_objects(object).empty() &&
      member_names(object).size() <= 3) {
    return "range(.data | length) as $i | {index: (.index[$i] // $i)} + "
           "([.columns, .data[$i]] | transpose | map({\"\\(.[0])\": .[1]}) | add)";
  }
  if (!holds_columns(object) && !holds_lists(object)) return "";
  return "(first(.[]) | keys_unsorted[]) as $i | {index: $i} + map_values(.[$i])";
}

Status unclear_object(const TextInput& input, std::string_view problem) {
  return input.error_at(
      1, fmt::format("{}; --format json stores the whole object as one document", problem));
}

// `data` has the members that would be lost.
Status choose_array(const SingleObject& object, const std::vector<std::string>& data, bool is_line,
                    const TextInput& input, const OnNote& on_note, SourceOptions* options) {
  const std::string name = quoted_excerpt(object.array_name);
  const bool has_keys = elements_have_keys(object, *options);
  const bool is_record = data.empty() ? is_line && !has_keys
                                      : is_line || (!has_keys && !is_data_set(object.array_text));
  if (is_record && options->key_field.empty()) {
    if (options->numbers_keys)
      on_note(fmt::format(
          "note: the object is one document; --array {} imports the elements of that array instead",
          name));
    return {};
  }
  if (!data.empty() && options->key_field.empty()) {
    return unclear_object(
        input,
        fmt::format("the object may be one document or a list of them; --array {} stores the "
                    "elements and leaves out {}",
                    name, name_list(data)));
  }
  options->array_name = object.array_name;
  on_note(
      fmt::format("the documents are the elements of {}, and the rest of the object is skipped; "
                  "--format json takes the whole object as one document",
                  name));
  return {};
}

// For an object that has no single array of documents.
Status choose_members(std::string_view json, const TextInput& input, const OnNote& on_note,
                      SourceOptions* options) {
  const std::vector<std::string> tables = find_tables(json);
  const std::vector<std::string> names = member_names(json);
  const auto is_empty_table = [&](const std::string& name) {
    const std::string_view value = field_value(json, name);
    return value.starts_with('{') && !JsonMembers(value).next();
  };
  if (tables.size() == 1 && names.size() <= kMaximumEmptyTables &&
      std::ranges::count_if(names, is_empty_table) + 1 == std::ssize(names)) {
    options->members_name = tables[0];
  } else if (tables.size() * 2 >= count_object_members(json) && !tables.empty()) {
    return unclear_object(
        input,
        fmt::format("the object has the tables {}; import each with --members NAME --prefix NAME:",
                    name_list(tables)));
  } else if (count_object_members(json) > 0) {
    options->members_name = ".";
  } else if (arrays_of_objects(json).size() > 1) {
    return unclear_object(input, "the object has several lists" + wrapped_array_hint(json));
  } else {
    return {};
  }
  on_note(
      fmt::format("the documents are the members of one object, and their names are the keys, as "
                  "with --members {}; --format json takes the whole object as one document",
                  quoted_excerpt(options->members_name)));
  return {};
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
  const bool is_line =
      ends_with_any(input.name(), {".jsonl", ".ndjson", ".jsonl.gz", ".ndjson.gz"});
  if (const std::string_view filter = data_frame_filter(json); !filter.empty() && !is_line) {
    return input.error_at(
        1,
        fmt::format(
            "the object is a table whose rows are not objects, as pandas writes it; --format json "
            "keeps it whole. For its rows, with jq 1.7 or later, type: jq '{}' FILE | ashlar DB "
            "import -",
            filter));
  }
  // The reader names the fault of an object that is not valid.
  const auto data = json == "{}" ? std::vector<std::string>() : data_beside_array(object, json);
  const bool is_wrapper =
      !object.array_name.empty() && (data.empty() || is_data_set(object.array_text));
  if (!is_line && !is_wrapper && !options->numbers_keys && options->key_field.empty())
    ASHLAR_TRY(choose_members(json, input, on_note, options));
  if (!options->members_name.empty() || object.array_name.empty()) return {};
  return choose_array(object, data, is_line, input, on_note, options);
}

}  // namespace ashlar::tools
