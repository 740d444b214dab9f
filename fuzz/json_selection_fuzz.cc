// A path of the JSON commands: refused, or run over a document within its allowance. Parsing only
// the members that it leads through selects the same, and what it selects can be removed.
#include <string>

#include "commands/data/json_selection.h"
#include "document/json_reader.h"
#include "document/json_text.h"
#include "fuzz.h"

namespace ashlar::json_selection_fuzz {
namespace {

constexpr uint64_t kSteps = 1'000'000;
constexpr std::size_t kMemoryBytes = std::size_t{8} << 20;
constexpr std::string_view kDocument =
    R"({"a":[1,-2.5,{"b":"x1","c":null},[true,"a.c"]],"b":{"a":{"a":"é"}},"1-@":0,"r":"[a-c]+"})";

std::string text_of(const redis::json_commands::Matches& matches) {
  std::string text;
  for (const JsonValue* match : matches) text += to_json(*match) + "\n";
  return text;
}

JsonValue parse_along(const redis::json_commands::Path& path) {
  const WantedParts::Node wanted = path.wanted_parts();
  return read_json(kDocument, {.wanted = &wanted, .keeps_rest = true}).value();
}

void check(std::string_view text) {
  namespace json = redis::json_commands;
  redis::Allowance allowance(kSteps, kMemoryBytes);
  json::Budget budget(allowance);
  const auto path = json::Path::parse(text, &budget);
  if (!path.ok()) return;
  JsonValue whole = parse_json(kDocument).value();
  JsonValue partial = parse_along(*path);
  const auto matches = path->select(&whole, &budget);
  const auto again = path->select(&partial, &budget);
  if (!matches.ok() || !again.ok()) return;
  ASHLAR_CHECK(text_of(*matches) == text_of(*again));
  ASHLAR_CHECK(json::innermost_first(whole, *matches).size() == matches->size());
  json::remove_matches(&whole, *matches);
  json::remove_matches(&partial, json::outermost(&partial, *again));
  ASHLAR_CHECK(to_json(whole) == to_json(partial));
  ASHLAR_CHECK((to_json(whole) == kDocument) == (matches->empty() || path->is_root()));
}

}  // namespace
}  // namespace ashlar::json_selection_fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  ashlar::json_selection_fuzz::check(ashlar::fuzz_input(data, size));
  return 0;
}
