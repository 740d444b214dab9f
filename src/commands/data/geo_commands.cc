// The geospatial commands on single members, and the table of the whole family.
#include "commands/data/geo_commands.h"

#include <array>
#include <charconv>
#include <string>

#include "commands/core/probes.h"
#include "commands/data/families.h"
#include "commands/data/sorted_set_commands.h"
#include "resp/numbers.h"

namespace ashlar::redis::geo {
namespace {

// Runs ZADD with the same options.
Status geoadd(Call& call) {
  Arguments rest = call.args.subspan(2);
  std::vector<std::string_view> arguments;
  bool only_new = false;
  bool only_existing = false;
  for (; !rest.empty(); rest = rest.subspan(1)) {
    if (is_word(rest[0], "nx")) {
      only_new = true;
    } else if (is_word(rest[0], "xx")) {
      only_existing = true;
    } else if (!is_word(rest[0], "ch")) {
      break;
    }
    arguments.push_back(rest[0]);
  }
  if (rest.size() % 3 != 0 || (only_new && only_existing)) return syntax_error();
  ASHLAR_TRY(call.allowance().spend(rest.size()));
  ASHLAR_TRY(call.allowance().charge(rest.size() * sizeof(std::string)));
  std::vector<std::string> scores;
  scores.reserve(rest.size() / 3);  // so that views of them stay valid
  for (; !rest.empty(); rest = rest.subspan(3)) {
    ASHLAR_TRY_ASSIGN(const Point point, point_argument(rest[0], rest[1]));
    arguments.push_back(scores.emplace_back(format_double(score_of(point))));
    arguments.push_back(rest[2]);
  }
  return sorted_set_commands::add_members(call, arguments);
}

template <bool kAsGeohash>
Status locate_members(Call& call) {
  ASHLAR_TRY_ASSIGN(SortedSet set, SortedSet::open(call.store, call.key(1)));
  call.reply.array(call.args.size() - 2);
  auto ahead = members_ahead(set.collection(), call.args.subspan(2));
  for (const std::string_view name : call.args.subspan(2)) {
    ahead.next();
    ASHLAR_TRY_ASSIGN(const std::optional<Point> point, point_of_member(set, name));
    if (kAsGeohash) {
      point ? call.reply.bulk(geohash_of(*point)) : call.reply.null();
    } else {
      point ? reply_point(call.reply, *point) : call.reply.null_array();
    }
  }
  return {};
}

Status geodist(Call& call) {
  if (call.args.size() > 5) return syntax_error();
  ASHLAR_TRY_ASSIGN(const double unit, unit_argument(call.args.size() == 5 ? call.args[4] : "m"));
  ASHLAR_TRY_ASSIGN(SortedSet set, SortedSet::open(call.store, call.key(1)));
  ASHLAR_TRY_ASSIGN(const std::optional<Point> from, point_of_member(set, call.args[2]));
  ASHLAR_TRY_ASSIGN(const std::optional<Point> to, point_of_member(set, call.args[3]));
  if (from && to) {
    reply_distance(call.reply, meters_between(*from, *to) / unit);
  } else {
    call.reply.null();
  }
  return {};
}

std::vector<CommandSpec> member_specs() {
  return {
      {"geoadd", -5, kWrite, "@geo", key_at(1, use::kUpdate), geoadd,
       "Adds members at their coordinates, or moves them."},
      {"geopos", -2, kRead, "@geo", key_at(1, use::kRead), locate_members<false>,
       "Reads the coordinates of members."},
      {"geohash", -2, kRead, "@geo", key_at(1, use::kRead), locate_members<true>,
       "Reads the geohashes of members."},
      {"geodist", -4, kRead, "@geo", key_at(1, use::kRead), geodist,
       "Measures the distance between two members."},
  };
}

}  // namespace

Result<Point> point_argument(std::string_view longitude, std::string_view latitude) {
  Point point;
  ASHLAR_TRY_ASSIGN(point.longitude, double_argument(longitude));
  ASHLAR_TRY_ASSIGN(point.latitude, double_argument(latitude));
  if (is_valid(point)) return point;
  return command_error("ERR invalid longitude,latitude pair " + std::to_string(point.longitude) +
                       "," + std::to_string(point.latitude));
}

Result<double> unit_argument(std::string_view text) {
  if (is_word(text, "m")) return 1.0;
  if (is_word(text, "km")) return 1000.0;
  if (is_word(text, "ft")) return 0.3048;
  if (is_word(text, "mi")) return 1609.34;
  return command_error("ERR unsupported unit provided. please use M, KM, FT, MI");
}

Result<std::optional<Point>> point_of_member(SortedSet& set, std::string_view name) {
  ASHLAR_TRY_ASSIGN(const std::optional<double> score, set.score(name));
  return score ? std::optional(point_of(*score)) : std::nullopt;
}

void reply_point(Reply& reply, Point point) {
  reply.array(2);
  for (const double degrees : {point.longitude, point.latitude}) {
    const std::string text = format_long_double(degrees);
    reply.is_resp3() ? reply.raw("," + text + "\r\n") : reply.bulk(text);
  }
}

void reply_distance(Reply& reply, double distance) {
  constexpr int kDecimals = 4;
  std::array<char, 32> text{};
  const char* const end = std::to_chars(text.data(), text.data() + text.size(), distance,
                                        std::chars_format::fixed, kDecimals)
                              .ptr;
  reply.bulk({text.data(), end});
}

}  // namespace ashlar::redis::geo

namespace ashlar::redis {

void add_geo_commands(CommandTable* table) {
  table->add("geo", geo::member_specs());
  table->add("geo", geo::search_specs());
}

}  // namespace ashlar::redis
