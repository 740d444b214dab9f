// What the C++ and C runners of cases.jsonl share.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "ashlar/ashlar.h"

namespace ashlar::calls {

// Ends a call.
struct Failed {
  std::string code;
  std::string index{};
};

struct Case {
  bool is(std::string_view name) const { return call == name; }
  std::string text(const char* name) const { return arguments.value(name, ""); }
  std::string json(const char* name) const { return arguments.at(name).dump(); }
  bool flag(const char* name) const { return arguments.value(name, false); }
  std::vector<std::string> texts(const char* name) const {
    return arguments.value(name, std::vector<std::string>());
  }
  std::string filter() const {
    return arguments.at("where").is_string() ? text("where") : json("where");
  }
  std::chrono::milliseconds ttl() const { return std::chrono::seconds(arguments.value("ttl", 0)); }
  std::vector<SortField> order(const char* name) const {
    const std::vector<std::string> fields = texts(name);
    return {fields.begin(), fields.end()};
  }
  QueryOptions query_options() const {
    return {.sort = order("sort"),
            .limit = arguments.value("limit", UINT64_MAX),
            .skip = arguments.value("skip", 0U),
            .fields = arguments.contains("fields") ? FieldList(texts("fields")) : FieldList::all(),
            .without = texts("without")};
  }
  IndexOptions index_options() const {
    return {.prefix = text("prefix"),
            .fields = order("fields"),
            .unique = flag("unique"),
            .collation = text("collation"),
            .exist_ok = flag("exist_ok")};
  }

  std::string call;
  Json arguments;
};

// To the nearest 50.
inline Json rounded_seconds(std::chrono::milliseconds left) {
  return (left.count() + 25'000) / 50'000 * 50;
}

// These return nullopt for a call that the language lacks, and throw Failed.
std::optional<Json> run_in_cpp(Database& db, const Case& given, bool in_transaction);
namespace header {
std::optional<Json> run_in_header(Db& db, const Case& given, bool in_transaction);
}  // namespace header
std::optional<Json> run_in_c(const std::string& target, const std::string& how, const Case& given);

}  // namespace ashlar::calls
