// Secondary indexes.
#include <string>
#include <vector>

#include "base/json_object.h"
#include "c/arguments.h"
#include "c/boundary.h"
#include "document/utf8.h"

namespace ashlar::c {
namespace {

Result<IndexOptions> index_options(const Result<std::string_view>& prefix,
                                   const ashlar_field* fields, size_t field_count,
                                   const ashlar_index_options& given) {
  IndexOptions options;
  ASHLAR_TRY_ASSIGN(options.prefix, prefix);
  ASHLAR_TRY_ASSIGN(options.fields, index_fields(fields, field_count, "fields"));
  options.unique = given.unique;
  options.sparse = given.sparse;
  options.wait = !given.background;
  options.where = optional_text(given.where);
  options.collation = optional_text(given.collation);
  return options;
}

template <typename Element>
std::string json_array(const std::vector<Element>& elements,
                       std::string (*json_of)(const Element&)) {
  std::string list;
  for (const Element& element : elements)
    list.append(list.empty() ? "" : ",").append(json_of(element));
  return "[" + list + "]";
}

std::string field_json(const IndexField& field) {
  JsonObject json;
  json.add("path", utf8_or_printable(field.path));
  json.add("descending", field.descending);
  return json.finish();
}

std::string index_json(const IndexInfo& index) {
  JsonObject json;
  json.add("name", utf8_or_printable(index.name));
  json.add("prefix", utf8_or_printable(index.options.prefix));
  json.raw("fields", json_array(index.options.fields, field_json));
  json.add("unique", index.options.unique);
  json.add("sparse", index.options.sparse);
  json.add("where", utf8_or_printable(index.options.where));
  json.add("collation", utf8_or_printable(index.options.collation));
  json.add("state", to_string(index.state));
  json.add("documents_done", index.documents_done);
  json.add("documents_total", index.documents_total);
  json.add("entries", index.entries);
  json.add("message", utf8_or_printable(index.message));
  return json.finish();
}

}  // namespace

#pragma GCC visibility push(default)
extern "C" {

ashlar_status ashlar_create_index(ashlar_db* db, const char* name, const void* prefix,
                                  size_t prefix_size, const ashlar_field* fields,
                                  size_t field_count, const ashlar_index_options* options) {
  return guarded([&] {
    return call(&Database::create_index, use(db), text(name, "name"),
                index_options(bytes(prefix, prefix_size, "prefix"), fields, field_count,
                              or_defaults(options)));
  });
}

ashlar_status ashlar_drop_index(ashlar_db* db, const char* name) {
  return guarded([&] { return call(&Database::drop_index, use(db), text(name, "name")); });
}

ashlar_status ashlar_rebuild_index(ashlar_db* db, const char* name) {
  return guarded([&] { return call(&Database::rebuild_index, use(db), text(name, "name")); });
}

ashlar_status ashlar_indexes(ashlar_db* db, char** json) {
  return produce_bytes(json, nullptr, [&]() -> Result<std::string> {
    ASHLAR_TRY_ASSIGN(const auto indexes, call(&Database::indexes, use(db)));
    return json_array(indexes, index_json);
  });
}

}  // extern "C"
#pragma GCC visibility pop
}  // namespace ashlar::c
