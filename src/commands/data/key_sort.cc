// SORT and SORT_RO.
#include <algorithm>
#include <bit>
#include <cerrno>
#include <cmath>
#include <cstdlib>
#include <optional>
#include <utility>

#include "commands/core/call.h"
#include "commands/core/key_events.h"
#include "commands/core/probes.h"
#include "commands/data/key_commands.h"
#include "types/hash.h"
#include "types/list.h"
#include "types/sorted_set.h"

namespace ashlar::redis::key_commands {
namespace {

constexpr std::size_t kSortedBytesPerStep = 1024;

struct SortOptions {
  bool descending = false;
  bool alphabetic = false;
  bool keeps_order = false;  // BY a pattern without '*'
  int64_t offset = 0;
  int64_t count = -1;  // negative: all
  std::optional<std::string_view> by;
  std::vector<std::string_view> gets;
  std::string_view reading_option;  // the first that may read other keys
  std::size_t destination = 0;      // the position of the argument; 0: none
};

struct Row {
  std::string element;
  std::optional<std::string> weight{};  // for BY with ALPHA
  double score = 0;
};

Result<SortOptions> parse_sort_options(Arguments args, bool allows_store) {
  SortOptions options;
  for (std::size_t i = 2; i < args.size(); ++i) {
    const std::size_t left = args.size() - i - 1;
    if (is_word(args[i], "asc") || is_word(args[i], "desc")) {
      options.descending = is_word(args[i], "desc");
    } else if (is_word(args[i], "alpha")) {
      options.alphabetic = true;
    } else if (is_word(args[i], "limit") && left >= 2) {
      ASHLAR_TRY_ASSIGN(options.offset, integer_argument(args[++i]));
      ASHLAR_TRY_ASSIGN(options.count, integer_argument(args[++i]));
    } else if (is_word(args[i], "store") && left >= 1 && allows_store) {
      options.destination = ++i;
    } else if (is_word(args[i], "by") && left >= 1) {
      options.by = args[++i];
      options.keeps_order |= args[i].find('*') == std::string_view::npos;
      if (options.reading_option.empty() && args[i].find('*') != std::string_view::npos)
        options.reading_option = "BY";
    } else if (is_word(args[i], "get") && left >= 1) {
      options.gets.push_back(args[++i]);
      if (options.reading_option.empty()) options.reading_option = "GET";
    } else {
      return syntax_error();
    }
  }
  if (options.gets.empty()) options.gets.emplace_back("#");
  return options;
}

std::size_t find_sort_destination(Arguments args) {
  const Result<SortOptions> options = parse_sort_options(args, true);
  return options.ok() ? options->destination : 0;
}

Status check_sort_in_cluster(Arguments args) {
  for (std::size_t i = 2; i + 1 < args.size(); ++i) {
    const bool has_pattern = args[i + 1].find('*') != std::string_view::npos;
    if (has_pattern && (is_word(args[i], "by") || is_word(args[i], "get"))) {
      return not_in_cluster("SORT with a pattern in BY or GET");
    }
  }
  return {};
}

// The value that a pattern of BY or GET names: "#" is the element, "a*b" a string, and "a*b->f" a
// field of a hash. Nullopt if it is absent or has another type.
Result<std::optional<std::string>> look_up(Store& store, int database, std::string_view pattern,
                                           std::string_view element) {
  using Value = std::optional<std::string>;
  if (pattern == "#") return Value(element);
  ASHLAR_TRY(store.allowance().spend(pattern.size() / kSortedBytesPerStep));
  const std::size_t star = pattern.find('*');
  if (star == std::string_view::npos) return Value();
  const std::size_t arrow = pattern.find("->", star);
  const bool has_field = arrow != std::string_view::npos && arrow + 2 < pattern.size();
  std::string name(has_field ? pattern.substr(0, arrow) : pattern);
  const Key key{database, name.replace(star, 1, element)};
  Object object;
  ASHLAR_TRY(store.load(key, &object));
  if (object.type != (has_field ? KeyType::kHash : KeyType::kString)) return Value();
  if (!has_field) return Value(std::move(object.value));
  ASHLAR_TRY_ASSIGN(Collection fields, Collection::open(store, key, object));
  ASHLAR_TRY_ASSIGN(Hash hash, Hash::open(std::move(fields)));
  std::string value;
  ASHLAR_TRY_ASSIGN(const bool found, hash.get_member(pattern.substr(arrow + 2), &value));
  return found ? Value(std::move(value)) : Value();
}

void probe_pattern(const Call& call, std::string_view pattern, std::string_view element) {
  probe_with_trial(call.store, [&](Store& trial) {
    static_cast<void>(look_up(trial, call.database, pattern, element).ok());
  });
}

// The part of `size` elements that LIMIT selects.
struct Window {
  Window(const SortOptions& options, uint64_t size)
      : offset(std::min<uint64_t>(std::max<int64_t>(options.offset, 0), size)),
        count(std::min<uint64_t>(options.count < 0 ? size : options.count, size - offset)) {}

  uint64_t offset;
  uint64_t count;
};

// Reads the elements, or with `keeps_order` only those in the window, in their final order.
Status read_rows(Collection source, KeyType type, const SortOptions& options,
                 std::vector<Row>* rows) {
  const Window window(options.keeps_order ? options : SortOptions(), source.size());
  const bool reverse = options.keeps_order && options.descending;
  if (window.count == 0) return {};
  Allowance& allowance = source.store().allowance();
  // The sort needs a buffer for half of the rows.
  ASHLAR_TRY(allowance.charge(std::min<uint64_t>(window.count, UINT32_MAX) * sizeof(Row) * 3 / 2));
  rows->reserve(window.count);
  const auto add = [&](std::string_view element) -> Status {
    ASHLAR_TRY(allowance.charge(element.size()));
    rows->push_back({std::string(element)});
    return {};
  };
  if (type == KeyType::kList) {
    ASHLAR_TRY_ASSIGN(List list, List::open(std::move(source)));
    return list.for_each(reverse ? List::kRight : List::kLeft, window.offset, window.count,
                         [&](std::string_view element) -> Result<bool> {
                           ASHLAR_TRY(add(element));
                           return true;
                         });
  }
  if (type == KeyType::kSortedSet) {
    ASHLAR_TRY_ASSIGN(SortedSet set, SortedSet::open(std::move(source)));
    const RankRange ranks{static_cast<int64_t>(window.offset),
                          static_cast<int64_t>(window.offset + window.count - 1)};
    return set.for_each({ranks, reverse}, [&](std::string_view name, double) { return add(name); });
  }
  const EntryRange members = source.members();
  for (const Entry& member : members) ASHLAR_TRY(add(member.key));
  return members.status();
}

// More lenient than parse_double(), as in Redis: an empty text is 0, and spaces may come first.
Result<double> score_of(const std::string& text) {
  char* end = nullptr;
  errno = 0;
  const double score = std::strtod(text.c_str(), &end);
  if (*end == '\0' && errno != ERANGE && !std::isnan(score)) return score;
  return command_error("ERR One or more scores can't be converted into double");
}

Status weigh(const Call& call, const SortOptions& options, Row* row) {
  if (options.alphabetic && !options.by) return {};
  ASHLAR_TRY_ASSIGN(auto weight,
                    look_up(call.store, call.database, options.by.value_or("#"), row->element));
  if (!weight) return {};
  if (!options.alphabetic) {
    ASHLAR_TRY_ASSIGN(row->score, score_of(*weight));
    return {};
  }
  ASHLAR_TRY(call.allowance().charge(weight->size()));
  row->weight = std::move(weight);
  return {};
}

Status weigh_all(const Call& call, const SortOptions& options, std::span<Row> rows) {
  ReadAhead ahead(rows.size(), [&](std::size_t i) {
    probe_pattern(call, options.by.value_or("#"), rows[i].element);
  });
  for (Row& row : rows) {
    ahead.next();
    ASHLAR_TRY(weigh(call, options, &row));
  }
  return {};
}

// Sorts the rows, and keeps those in the window.
Status sort_rows(const Call& call, const SortOptions& options, std::vector<Row>* rows) {
  ASHLAR_TRY(weigh_all(call, options, *rows));
  ASHLAR_TRY(call.allowance().spend(rows->size() * std::bit_width(rows->size()) / 2));
  const auto is_less = [&](const Row& a, const Row& b) {
    if (options.alphabetic && options.by) return a.weight < b.weight;
    return a.score != b.score ? a.score < b.score : a.element < b.element;
  };
  std::ranges::stable_sort(*rows, [&](const Row& a, const Row& b) {
    return options.descending ? is_less(b, a) : is_less(a, b);
  });
  const Window window(options, rows->size());
  rows->resize(window.offset + window.count);
  rows->erase(rows->begin(), rows->begin() + static_cast<std::ptrdiff_t>(window.offset));
  return {};
}

Result<std::vector<Row>> select_rows(const Call& call, SortOptions options) {
  std::vector<Row> rows;
  Object object;
  ASHLAR_TRY(call.store.describe(call.key(1), &object));
  if (!object.exists()) return rows;
  const KeyType type = object.type;
  if (type != KeyType::kList && type != KeyType::kSet && type != KeyType::kSortedSet) {
    return wrong_type();
  }
  if (type == KeyType::kSet && options.keeps_order) {
    // A set has no order to keep. Redis sorts it like this in a script and for STORE.
    options.keeps_order = false;
    options.alphabetic = true;
    options.by.reset();
  }
  ASHLAR_TRY_ASSIGN(Collection source, Collection::open(call.store, call.key(1), object));
  ASHLAR_TRY(read_rows(std::move(source), type, options, &rows));
  if (!options.keeps_order) ASHLAR_TRY(sort_rows(call, options, &rows));
  return rows;
}

// Calls emit(value) for each GET of each row.
template <typename Emit>
Status for_each_output(const Call& call, const SortOptions& options, const std::vector<Row>& rows,
                       const Emit& emit) {
  ReadAhead ahead(rows.size(), [&](std::size_t i) {
    for (const std::string_view pattern : options.gets)
      probe_pattern(call, pattern, rows[i].element);
  });
  for (const Row& row : rows) {
    ahead.next();
    for (const std::string_view pattern : options.gets) {
      ASHLAR_TRY_ASSIGN(const auto value, look_up(call.store, call.database, pattern, row.element));
      ASHLAR_TRY(emit(value));
      ASHLAR_TRY(call.keep_going());
    }
  }
  return {};
}

// The destination changes only with save(), so a pattern that names it reads its old value.
Status store_rows(const Call& call, const SortOptions& options, const std::vector<Row>& rows) {
  ASHLAR_TRY_ASSIGN(Collection empty,
                    Collection::replace(call.store, call.key(options.destination), KeyType::kList));
  ASHLAR_TRY_ASSIGN(List list, List::open(std::move(empty)));
  ASHLAR_TRY(for_each_output(call, options, rows, [&](const std::optional<std::string>& value) {
    return list.push(List::kRight, value ? std::string_view(*value) : "");
  }));
  call.reply.integer(static_cast<int64_t>(list.size()));
  ASHLAR_TRY(notify_replacement(call, kListEvent, "sortstore", call.key(options.destination),
                                list.size()));
  return list.save();
}

template <bool kAllowsStore>
Status sort(Call& call) {
  ASHLAR_TRY_ASSIGN(const SortOptions options, parse_sort_options(call.args, kAllowsStore));
  if (!options.reading_option.empty() && !call.visible_keys().shows_all()) {
    return command_error("ERR " + std::string(options.reading_option) +
                         " option of SORT denied due to insufficient ACL permissions.");
  }
  ASHLAR_TRY_ASSIGN(const std::vector<Row> rows, select_rows(call, options));
  if (options.destination != 0) return store_rows(call, options, rows);
  call.reply.array(rows.size() * options.gets.size());
  return for_each_output(call, options, rows, [&](const std::optional<std::string>& value) {
    value ? call.reply.bulk(*value) : call.reply.null();
    return Status();
  });
}

}  // namespace

void add_sort_commands(CommandTable* table) {
  table->add("generic",
             {
                 {"sort", -2, kWrite, "@set @sortedset @list @dangerous",
                  key_at(1, use::kRead) + key_in_option(find_sort_destination, use::kOverwrite),
                  sort<true>, "Returns or stores the sorted elements of a list, set or sorted set.",
                  cluster_check(check_sort_in_cluster)},
                 {"sort_ro", -2, kRead, "@set @sortedset @list @dangerous", key_at(1, use::kRead),
                  sort<false>, "Returns the sorted elements of a list, set or sorted set.",
                  cluster_check(check_sort_in_cluster)},
             });
}

}  // namespace ashlar::redis::key_commands
