// The clauses of the query commands, separated by spaces: accepted, or refused with the usage. A
// token that is accepted is the one that its position gives.
#include <string>
#include <vector>

#include "commands/core/errors.h"
#include "commands/data/query_clauses.h"
#include "fuzz.h"

namespace ashlar::query_clauses_fuzz {
namespace {

void check(std::string_view text) {
  namespace query = redis::query_commands;
  ASHLAR_CHECK(query::decode_token('k', query::encode_token('k', text)).value() == text);
  const auto position = query::decode_token('k', text);
  ASHLAR_CHECK(!position.ok() || query::encode_token('k', *position) == text);

  std::vector<std::string_view> arguments;
  for (std::size_t at = 0; at < text.size(); at += arguments.back().size() + 1) {
    arguments.push_back(text.substr(at, text.find(' ', at) - at));
  }
  // FIELD has another meaning in the definition of an index.
  for (const uint32_t allowed : {UINT32_MAX, UINT32_MAX - query::kSelect}) {
    const auto clauses = query::parse_clauses(arguments, {allowed, "the usage"});
    ASHLAR_CHECK(clauses.ok() ? clauses->query.limit > 0
                              : redis::error_text(clauses.status()).ends_with("the usage"));
  }
}

}  // namespace
}  // namespace ashlar::query_clauses_fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  ashlar::query_clauses_fuzz::check(ashlar::fuzz_input(data, size));
  return 0;
}
