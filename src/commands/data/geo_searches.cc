// GEOSEARCH, GEORADIUS and their relatives: the members within an area.
#include <algorithm>
#include <functional>
#include <string>
#include <utility>

#include "commands/data/geo_commands.h"
#include "commands/data/sorted_set_commands.h"

namespace ashlar::redis::geo {
namespace {

// Where a command takes its area from.
enum class Form : unsigned char { kAroundPoint, kAroundMember, kByOptions };
enum class Order : unsigned char { kAny, kNearestFirst, kFarthestFirst };

struct Search {
  Form form = Form::kByOptions;
  bool may_store = false;
  std::size_t destination = 0;  // its position among the arguments; 0: none
  bool stores_distances = false;

  Area area{};
  double unit_meters = 1;
  bool has_member_centre = false;
  bool has_point_centre = false;
  bool has_size = false;

  Order order = Order::kAny;
  uint64_t count = 0;  // 0: all
  bool takes_any = false;
  bool with_distance = false;
  bool with_hash = false;
  bool with_point = false;

  std::size_t detail_count() const {
    return std::size_t{with_distance} + std::size_t{with_hash} + std::size_t{with_point};
  }
  bool* flag_named(std::string_view word) {
    if (is_word(word, "withdist")) return &with_distance;
    if (is_word(word, "withhash")) return &with_hash;
    if (is_word(word, "withcoord")) return &with_point;
    if (is_word(word, "any")) return &takes_any;
    const bool is_search_store = form == Form::kByOptions && may_store;
    return is_search_store && is_word(word, "storedist") ? &stores_distances : nullptr;
  }
};

// --- Arguments ---

constexpr std::size_t first_option_of(Form form, bool may_store) {
  if (form == Form::kByOptions) return may_store ? 3 : 2;
  return form == Form::kAroundPoint ? 6 : 5;
}

// As in Redis, any member will do if the key is absent.
Status parse_member_centre(SortedSet& set, std::string_view name, Search* search) {
  search->has_member_centre = true;
  if (set.size() == 0) return {};
  ASHLAR_TRY_ASSIGN(const std::optional<Point> centre, point_of_member(set, name));
  if (!centre) return command_error("ERR could not decode requested zset member");
  search->area.centre = *centre;
  return {};
}

Status parse_point_centre(Arguments words, Search* search) {
  search->has_point_centre = true;
  ASHLAR_TRY_ASSIGN(search->area.centre, point_argument(words[0], words[1]));
  return {};
}

Status parse_radius(Arguments words, Search* search) {
  search->has_size = true;
  ASHLAR_TRY_ASSIGN(const double radius, double_argument(words[0], "ERR need numeric radius"));
  if (radius < 0) return command_error("ERR radius cannot be negative");
  ASHLAR_TRY_ASSIGN(search->unit_meters, unit_argument(words[1]));
  search->area.half_width_meters = search->area.half_height_meters = radius * search->unit_meters;
  return {};
}

Status parse_box(Arguments words, Search* search) {
  search->has_size = search->area.is_box = true;
  ASHLAR_TRY_ASSIGN(const double width, double_argument(words[0], "ERR need numeric width"));
  ASHLAR_TRY_ASSIGN(const double height, double_argument(words[1], "ERR need numeric height"));
  if (width < 0 || height < 0) return command_error("ERR height or width cannot be negative");
  ASHLAR_TRY_ASSIGN(search->unit_meters, unit_argument(words[2]));
  search->area.half_width_meters = width * search->unit_meters / 2;
  search->area.half_height_meters = height * search->unit_meters / 2;
  return {};
}

// Returns how many values follow the option.
Result<std::size_t> parse_area_option(SortedSet& set, std::string_view word, Arguments values,
                                      Search* search) {
  if (is_word(word, "frommember") && !values.empty() && !search->has_point_centre) {
    ASHLAR_TRY(parse_member_centre(set, values[0], search));
    return std::size_t{1};
  }
  if (is_word(word, "fromlonlat") && values.size() >= 2 && !search->has_member_centre) {
    ASHLAR_TRY(parse_point_centre(values, search));
    return std::size_t{2};
  }
  if (is_word(word, "byradius") && values.size() >= 2 && !search->area.is_box) {
    ASHLAR_TRY(parse_radius(values, search));
    return std::size_t{2};
  }
  if (is_word(word, "bybox") && values.size() >= 3 && (search->area.is_box || !search->has_size)) {
    ASHLAR_TRY(parse_box(values, search));
    return std::size_t{3};
  }
  return syntax_error();
}

bool is_store_option(std::string_view word) {
  return is_word(word, "store") || is_word(word, "storedist");
}

// The last one counts.
template <Form kForm>
std::size_t find_destination(Arguments arguments) {
  std::size_t destination = 0;
  for (std::size_t at = first_option_of(kForm, true); at + 1 < arguments.size(); ++at) {
    if (is_store_option(arguments[at])) destination = ++at;
  }
  return destination;
}

Status parse_options(Arguments arguments, SortedSet& set, Search* search) {
  for (std::size_t at = first_option_of(search->form, search->may_store); at < arguments.size();
       ++at) {
    const std::string_view word = arguments[at];
    const Arguments values = arguments.subspan(at + 1);
    if (bool* const flag = search->flag_named(word)) {
      *flag = true;
    } else if (is_word(word, "asc") || is_word(word, "desc")) {
      search->order = is_word(word, "asc") ? Order::kNearestFirst : Order::kFarthestFirst;
    } else if (is_word(word, "count") && !values.empty()) {
      ASHLAR_TRY_ASSIGN(const int64_t count, integer_argument(arguments[++at]));
      if (count <= 0) return command_error("ERR COUNT must be > 0");
      search->count = static_cast<uint64_t>(count);
    } else if (search->form == Form::kByOptions) {
      ASHLAR_TRY_ASSIGN(const std::size_t taken, parse_area_option(set, word, values, search));
      at += taken;
    } else if (search->may_store && is_store_option(word) && !values.empty()) {
      search->stores_distances = is_word(word, "storedist");
      search->destination = ++at;
    } else {
      return syntax_error();
    }
  }
  return {};
}

Status check_options(std::string_view command, const Search& search) {
  const bool by_options = search.form == Form::kByOptions;
  if (search.destination != 0 && search.detail_count() > 0) {
    return command_error(
        std::string(by_options ? "ERR GEOSEARCHSTORE" : "ERR STORE option in GEORADIUS") +
        " is not compatible with WITHDIST, WITHHASH and WITHCOORD options");
  }
  if (!search.has_member_centre && !search.has_point_centre) {
    return command_error("ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for " +
                         std::string(command));
  }
  if (by_options && !search.has_size) {
    return command_error("ERR exactly one of BYRADIUS and BYBOX can be specified for " +
                         std::string(command));
  }
  if (search.takes_any && search.count == 0) {
    return command_error("ERR the ANY argument requires COUNT argument");
  }
  return {};
}

Status parse_search(Arguments arguments, SortedSet& set, Search* search) {
  if (search->form == Form::kAroundPoint) {
    ASHLAR_TRY(parse_point_centre(arguments.subspan(2), search));
    ASHLAR_TRY(parse_radius(arguments.subspan(4), search));
  } else if (search->form == Form::kAroundMember) {
    ASHLAR_TRY(parse_member_centre(set, arguments[2], search));
    if (set.size() > 0) ASHLAR_TRY(parse_radius(arguments.subspan(3), search));
  }
  ASHLAR_TRY(parse_options(arguments, set, search));
  if (search->count == 0 && search->destination != 0) search->order = Order::kAny;
  if (search->count > 0 && search->order == Order::kAny && !search->takes_any) {
    search->order = Order::kNearestFirst;
  }
  return check_options(arguments[0], *search);
}

// --- Results ---

using VisitFound = std::function<Status(std::string_view name, double score, double meters)>;

// In the order of the cells. With ANY it stops at the count.
Status visit_area(const Call& call, SortedSet& set, const Search& search, const VisitFound& visit) {
  if (set.size() == 0) return {};
  uint64_t found = 0;
  const auto has_enough = [&] { return search.takes_any && found == search.count; };
  const auto visit_if_inside = [&](std::string_view name, double score) -> Status {
    ASHLAR_TRY(call.keep_going());
    const std::optional<double> meters = search.area.meters_to(point_of(score));
    if (!meters) return {};
    ASHLAR_TRY(visit(name, score, *meters));
    ++found;
    return has_enough() ? Status::no_such_key() : Status();  // only an error ends the walk
  };
  for (const ScoreRange& scores : search.area.covering_scores()) {
    Status walked = set.for_each({scores}, visit_if_inside);
    if (has_enough()) break;
    ASHLAR_TRY(walked);
  }
  return {};
}

// Holds at most the count in memory. Equally distant members keep the order of the cells.
Status visit_in_order(const Call& call, SortedSet& set, const Search& search,
                      const VisitFound& visit) {
  if (search.order == Order::kAny) return visit_area(call, set, search, visit);
  struct Found {
    std::pair<double, uint64_t> place;
    std::string name;
    double score;
  };
  const double sign = search.order == Order::kNearestFirst ? 1 : -1;
  std::vector<Found> best;  // a heap with the worst on top
  uint64_t serial = 0;
  Allowance& allowance = call.allowance();
  const auto offer = [&](std::string_view name, double score, double meters) -> Status {
    const std::pair place(sign * meters, serial++);
    if (search.count > 0 && best.size() == search.count) {
      if (place > best.front().place) return {};
      std::ranges::pop_heap(best, {}, &Found::place);
      allowance.restore_memory_used(allowance.memory_used() - 2 * sizeof(Found) -
                                    best.back().name.size());
      best.pop_back();
    }
    ASHLAR_TRY(allowance.charge(2 * sizeof(Found) + name.size()));
    best.push_back({place, std::string(name), score});
    std::ranges::push_heap(best, {}, &Found::place);
    return {};
  };
  ASHLAR_TRY(visit_area(call, set, search, offer));
  std::ranges::sort_heap(best, {}, &Found::place);
  for (const Found& each : best) ASHLAR_TRY(visit(each.name, each.score, sign * each.place.first));
  return {};
}

Status reply_found(Call& call, SortedSet& set, const Search& search) {
  const std::size_t start = call.reply.position();
  std::size_t count = 0;
  const auto reply_member = [&](std::string_view name, double score, double meters) {
    ++count;
    if (search.detail_count() > 0) call.reply.array(1 + search.detail_count());
    call.reply.bulk(name);
    if (search.with_distance) reply_distance(call.reply, meters / search.unit_meters);
    if (search.with_hash) call.reply.integer(static_cast<int64_t>(score));
    if (search.with_point) reply_point(call.reply, point_of(score));
    return call.keep_going();
  };
  ASHLAR_TRY(visit_in_order(call, set, search, reply_member));
  call.reply.insert_array(start, count);
  return {};
}

Status store_found(Call& call, SortedSet& set, const Search& search) {
  const auto produce = [&](const SortedSet::Visit& add) {
    return visit_in_order(
        call, set, search, [&](std::string_view name, double score, double meters) {
          return add(name, search.stores_distances ? meters / search.unit_meters : score);
        });
  };
  return sorted_set_commands::store_members(
      call, call.key(search.destination),
      search.form == Form::kByOptions ? "geosearchstore" : "georadiusstore", produce);
}

Handler search_handler(Form form, bool may_store) {
  return [form, may_store](Call& call) -> Status {
    const std::size_t destination = form == Form::kByOptions && may_store ? 1 : 0;
    Search search{form, may_store, destination};
    ASHLAR_TRY_ASSIGN(SortedSet set, SortedSet::open(call.store, call.key(destination + 1)));
    ASHLAR_TRY(parse_search(call.args, set, &search));
    return search.destination != 0 ? store_found(call, set, search)
                                   : reply_found(call, set, search);
  };
}

}  // namespace

std::vector<CommandSpec> search_specs() {
  using enum Form;
  const KeySpecs source = key_at(1, use::kRead);
  return {
      {"geosearch", -7, kRead, "@geo", source, search_handler(kByOptions, false),
       "Lists the members in a circle or box."},
      {"geosearchstore", -8, kWrite, "@geo", key_at(1, use::kOverwrite) + key_at(2, use::kRead),
       search_handler(kByOptions, true), "Stores the members in a circle or box."},
      {"georadius", -6, kWrite, "@geo",
       source + key_in_option(find_destination<kAroundPoint>, use::kOverwrite),
       search_handler(kAroundPoint, true), "Lists or stores the members around a point."},
      {"georadius_ro", -6, kRead, "@geo", source, search_handler(kAroundPoint, false),
       "Lists the members around a point."},
      {"georadiusbymember", -5, kWrite, "@geo",
       source + key_in_option(find_destination<kAroundMember>, use::kOverwrite),
       search_handler(kAroundMember, true), "Lists or stores the members around a member."},
      {"georadiusbymember_ro", -5, kRead, "@geo", source, search_handler(kAroundMember, false),
       "Lists the members around a member."},
  };
}

}  // namespace ashlar::redis::geo
