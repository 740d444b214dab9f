// What the C++ and C runners of cases.jsonl share.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "ashlar/json.h"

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

  std::string call;
  Json arguments;
};

// To the nearest 50.
inline Json rounded_seconds(std::chrono::milliseconds left) {
  return (left.count() + 25'000) / 50'000 * 50;
}

// These return nullopt for a call that the language lacks, and throw Failed.
std::optional<Json> run_in_cpp(Database& db, const Case& given, bool in_transaction);
std::optional<Json> run_in_c(const std::string& target, bool connects, const Case& given);

}  // namespace ashlar::calls
