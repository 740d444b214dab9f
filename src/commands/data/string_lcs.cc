// LCS: the longest common subsequence of two strings.
#include <algorithm>
#include <vector>

#include "commands/data/string_values.h"

namespace ashlar::redis::string_commands {
namespace {

// Redis's limit, where a cell takes four bytes. Here a cell takes one bit.
constexpr uint64_t kMaximumLcsCells = kMaximumStringBytes / 4;
constexpr std::size_t kLcsCellsPerStep = 32;

struct LcsOptions {
  bool wants_length = false;
  bool wants_positions = false;
  bool wants_match_lengths = false;
  int64_t shortest_match = 0;
};

// A substring of both strings that is part of the subsequence.
struct Match {
  int64_t in_a = 0;
  int64_t in_b = 0;
  int64_t length = 0;
};

Result<LcsOptions> parse_lcs_options(Arguments words) {
  LcsOptions options;
  for (std::size_t i = 0; i < words.size(); ++i) {
    if (is_word(words[i], "len")) {
      options.wants_length = true;
    } else if (is_word(words[i], "idx")) {
      options.wants_positions = true;
    } else if (is_word(words[i], "withmatchlen")) {
      options.wants_match_lengths = true;
    } else if (is_word(words[i], "minmatchlen") && i + 1 < words.size()) {
      ASHLAR_TRY_ASSIGN(options.shortest_match, integer_argument(words[++i]));
    } else {
      return syntax_error();
    }
  }
  if (options.wants_length && options.wants_positions) {
    return command_error("ERR If you want both the length and indexes, please just use IDX.");
  }
  return options;
}

// For the prefixes that end at a[i] and b[j], bit i * b.size() + j tells whether dropping a[i]
// leaves a longer common subsequence than dropping b[j].
Result<std::vector<bool>> compare_prefixes(std::string_view a, std::string_view b,
                                           Allowance& allowance) {
  ASHLAR_TRY(allowance.charge(a.size() * b.size() / 8 + b.size() * sizeof(uint32_t)));
  std::vector<bool> drops_a(a.size() * b.size());
  std::vector<uint32_t> lengths(b.size());
  for (std::size_t i = 0; i < a.size(); ++i) {
    ASHLAR_TRY(allowance.spend(1 + b.size() / kLcsCellsPerStep));
    uint32_t left = 0;
    uint32_t diagonal = 0;
    for (std::size_t j = 0; j < b.size(); ++j) {
      const uint32_t above = lengths[j];
      if (above > left) drops_a[i * b.size() + j] = true;
      lengths[j] = left = a[i] == b[j] ? diagonal + 1 : std::max(above, left);
      diagonal = above;
    }
  }
  return drops_a;
}

// The last match comes first.
Result<std::vector<Match>> find_matches(std::string_view a, std::string_view b,
                                        Allowance& allowance) {
  std::vector<Match> matches;
  if (a.empty() || b.empty()) return matches;
  ASHLAR_TRY_ASSIGN(const std::vector<bool> drops_a, compare_prefixes(a, b, allowance));
  bool is_in_match = false;
  for (int64_t i = std::ssize(a) - 1, j = std::ssize(b) - 1; i >= 0 && j >= 0;) {
    const bool is_equal = a[i] == b[j];
    if (is_equal) {
      if (!is_in_match) matches.emplace_back();
      matches.back() = {i--, j--, matches.back().length + 1};
    } else {
      --(drops_a[i * b.size() + j] ? i : j);
    }
    is_in_match = is_equal;
  }
  return matches;
}

void reply_matches(Reply& reply, std::vector<Match> matches, const LcsOptions& options) {
  std::erase_if(matches, [&](const Match& match) { return match.length < options.shortest_match; });
  reply.array(matches.size());
  for (const Match& match : matches) {
    reply.array(options.wants_match_lengths ? 3 : 2);
    for (const int64_t first : {match.in_a, match.in_b}) {
      reply.array(2);
      reply.integer(first);
      reply.integer(first + match.length - 1);
    }
    if (options.wants_match_lengths) reply.integer(match.length);
  }
}

Result<std::string> load_lcs_operand(const Call& call, std::size_t position) {
  Object object;
  Status loaded = load_string(call, position, &object);
  if (loaded.is(StatusCode::kWrongType)) {
    return command_error("ERR The specified keys must contain string values");
  }
  if (!loaded.ok()) return loaded;
  ASHLAR_TRY(call.allowance().charge(object.value.size()));
  return std::move(object.value);
}

}  // namespace

Status lcs(Call& call) {
  ASHLAR_TRY_ASSIGN(const std::string a, load_lcs_operand(call, 1));
  ASHLAR_TRY_ASSIGN(const std::string b, load_lcs_operand(call, 2));
  ASHLAR_TRY_ASSIGN(const LcsOptions options, parse_lcs_options(call.args.subspan(3)));
  if ((a.size() + 1) * (b.size() + 1) > kMaximumLcsCells) {
    return command_error(
        "ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len");
  }
  ASHLAR_TRY_ASSIGN(std::vector<Match> matches, find_matches(a, b, call.allowance()));
  std::string common;
  for (auto match = matches.rbegin(); match != matches.rend(); ++match) {
    common.append(a, match->in_a, match->length);
  }
  if (options.wants_positions) {
    call.reply.map(2);
    call.reply.bulk("matches");
    reply_matches(call.reply, std::move(matches), options);
    call.reply.bulk("len");
  }
  const bool counts = options.wants_positions || options.wants_length;
  counts ? call.reply.integer(std::ssize(common)) : call.reply.bulk(common);
  return {};
}

}  // namespace ashlar::redis::string_commands
