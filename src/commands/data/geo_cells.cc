#include "commands/data/geo_cells.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <cstdint>
#include <numbers>
#include <string_view>

namespace ashlar::redis::geo {
namespace {

constexpr int kFinestLevel = 26;  // bits for each coordinate
constexpr double kMaximumLongitude = 180;
constexpr double kMaximumLatitude = 85.05112878;  // of the Web Mercator projection
constexpr double kEarthRadiusMeters = 6372797.560856;
constexpr double kHalfEquatorMeters = 20037726.37;
constexpr double kRadiansPerDegree = std::numbers::pi / 180;

// Moves bit i to bit 2i.
uint64_t spread_bits(uint32_t number) {
  uint64_t bits = 0;
  for (unsigned i = 0; i < 32; ++i) bits |= uint64_t{(number >> i) & 1U} << (2 * i);
  return bits;
}

// The inverse, which ignores the odd bits. It runs for each member that a search reads.
uint32_t gather_bits(uint64_t bits) {
  bits &= 0x5555555555555555;
  bits = (bits | bits >> 1) & 0x3333333333333333;
  bits = (bits | bits >> 2) & 0x0f0f0f0f0f0f0f0f;
  bits = (bits | bits >> 4) & 0x00ff00ff00ff00ff;
  bits = (bits | bits >> 8) & 0x0000ffff0000ffff;
  return static_cast<uint32_t>(bits | bits >> 16);
}

// The degrees from -limit to limit, in 2^level equal strips.
struct Axis {
  uint32_t strip_of(double degrees) const {
    return static_cast<uint32_t>(std::ldexp((degrees + limit) / (2 * limit), level));
  }
  double start_of(uint32_t strip) const {
    return -limit + strip / static_cast<double>(1U << level) * (2 * limit);
  }
  double middle_of(uint32_t strip) const {
    return std::clamp((start_of(strip) + start_of(strip + 1)) / 2, -limit, limit);
  }
  // The axis wraps around.
  uint32_t neighbour(uint32_t strip, int step) const {
    return step == 0 ? strip : (strip + static_cast<uint32_t>(step)) & ((1U << level) - 1);
  }

  double limit;
  int level = kFinestLevel;
};

uint64_t cell_bits(uint32_t column, uint32_t row) {
  return spread_bits(column) << 1 | spread_bits(row);
}

uint64_t finest_cell_of(Point point, double latitude_limit) {
  return cell_bits(Axis{kMaximumLongitude}.strip_of(point.longitude),
                   Axis{latitude_limit}.strip_of(point.latitude));
}

// The degrees that an area covers along one axis, and the strip of its centre.
struct Extent {
  uint32_t strip(int step = 0) const { return axis.neighbour(axis.strip_of(centre), step); }
  bool fits_three_strips() const {
    return !(axis.start_of(strip(-1)) > centre - reach ||
             axis.start_of(strip(1) + 1) < centre + reach);
  }
  bool needs_strip(int step) const {
    if (step == 0 || axis.level < 2) return true;
    return !(step < 0 ? axis.start_of(strip()) < centre - reach
                      : axis.start_of(strip() + 1) > centre + reach);
  }

  Axis axis;
  double centre;
  double reach;
};

// A level whose cells are about twice as wide as the radius. They narrow towards the poles.
int level_for(double radius_meters, double latitude) {
  if (radius_meters == 0) return kFinestLevel;
  int level = -1 - (std::abs(latitude) > 66 ? 1 : 0) - (std::abs(latitude) > 80 ? 1 : 0);
  while (radius_meters < kHalfEquatorMeters && level < kFinestLevel) {
    radius_meters *= 2;
    ++level;
  }
  return std::max(level, 1);
}

double meters_along_meridian(double from_latitude, double to_latitude) {
  return kEarthRadiusMeters *
         std::abs(to_latitude * kRadiansPerDegree - from_latitude * kRadiansPerDegree);
}

}  // namespace

bool is_valid(Point point) {
  return std::abs(point.longitude) <= kMaximumLongitude &&
         std::abs(point.latitude) <= kMaximumLatitude;
}

double score_of(Point point) {
  return static_cast<double>(finest_cell_of(point, kMaximumLatitude));
}

Point point_of(double score) {
  const auto bits =
      static_cast<uint64_t>(std::abs(score) < 0x1p63 ? static_cast<int64_t>(score) : 0);
  return {Axis{kMaximumLongitude}.middle_of(gather_bits(bits >> 1)),
          Axis{kMaximumLatitude}.middle_of(gather_bits(bits))};
}

std::string geohash_of(Point point) {
  constexpr std::string_view kDigits = "0123456789bcdefghjkmnpqrstuvwxyz";
  constexpr int kBitsPerDigit = 5;
  const uint64_t bits = finest_cell_of(point, 90);
  std::string text;
  for (int shift = 2 * kFinestLevel - kBitsPerDigit; shift >= 0; shift -= kBitsPerDigit) {
    text += kDigits[(bits >> shift) % kDigits.size()];
  }
  return text + '0';
}

// The haversine formula.
double meters_between(Point from, Point to) {
  const double across =
      std::sin((to.longitude * kRadiansPerDegree - from.longitude * kRadiansPerDegree) / 2);
  if (across == 0) return meters_along_meridian(from.latitude, to.latitude);
  const double first = from.latitude * kRadiansPerDegree;
  const double second = to.latitude * kRadiansPerDegree;
  const double along = std::sin((second - first) / 2);
  const double haversine = along * along + std::cos(first) * std::cos(second) * across * across;
  return 2 * kEarthRadiusMeters * std::asin(std::sqrt(std::min(haversine, 1.0)));
}

std::optional<double> Area::meters_to(Point point) const {
  if (is_box && (meters_along_meridian(point.latitude, centre.latitude) > half_height_meters ||
                 meters_between(point, {centre.longitude, point.latitude}) > half_width_meters)) {
    return std::nullopt;
  }
  const double meters = meters_between(centre, point);
  return is_box || meters <= half_width_meters ? std::optional(meters) : std::nullopt;
}

std::vector<ScoreRange> Area::covering_scores() const {
  const double radius_meters =
      is_box ? std::hypot(half_width_meters, half_height_meters) : half_width_meters;
  const int level = level_for(radius_meters, centre.latitude);
  Extent rows{{kMaximumLatitude, level},
              centre.latitude,
              half_height_meters / kEarthRadiusMeters / kRadiansPerDegree};
  // The area spans the most degrees of longitude at its edge nearest to a pole.
  const double narrowing = std::cos((std::abs(centre.latitude) + rows.reach) * kRadiansPerDegree);
  Extent columns{{kMaximumLongitude, level},
                 centre.longitude,
                 half_width_meters / kEarthRadiusMeters / narrowing / kRadiansPerDegree};
  if (level > 1 && !(rows.fits_three_strips() && columns.fits_three_strips())) {
    rows.axis.level = columns.axis.level = level - 1;
  }

  constexpr std::array<std::array<int, 2>, 9> kSteps{
      {{0, 0}, {0, 1}, {0, -1}, {1, 0}, {-1, 0}, {1, 1}, {-1, 1}, {1, -1}, {-1, -1}}};
  const int shift = 2 * (kFinestLevel - rows.axis.level);
  std::vector<ScoreRange> ranges;
  for (const auto& [east, north] : kSteps) {
    if (!columns.needs_strip(east) || !rows.needs_strip(north)) continue;
    const uint64_t cell = cell_bits(columns.strip(east), rows.strip(north));
    const ScoreRange range{{static_cast<double>(cell << shift)},
                           {static_cast<double>((cell + 1) << shift), true}};
    const auto is_same = [&](const ScoreRange& other) {
      return other.min.score == range.min.score;
    };
    if (std::ranges::none_of(ranges, is_same)) ranges.push_back(range);
  }
  return ranges;
}

}  // namespace ashlar::redis::geo
