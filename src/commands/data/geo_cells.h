// Places on the earth as scores of a sorted set, and the ranges of scores that cover an area.
//
// A score interleaves 26 bits of longitude (the odd bits) and of latitude, as in Redis, so that
// sets can be imported from it. All scores with one prefix form a rectangular cell.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "types/sorted_set.h"

namespace ashlar::redis::geo {

// In degrees.
struct Point {
  double longitude = 0;
  double latitude = 0;
};

// Whether it has a score: the poles have none.
bool is_valid(Point point);
double score_of(Point point);
// The centre of the score's cell. Any score gives a valid point.
Point point_of(double score);
// The standard geohash of 11 characters.
std::string geohash_of(Point point);
// Along a great circle.
double meters_between(Point from, Point to);

// A circle, or a box whose sides follow meridians and parallels.
struct Area {
  // From the centre; nullopt outside the area.
  std::optional<double> meters_to(Point point) const;
  // Up to nine disjoint ranges, in the order in which Redis searches them.
  std::vector<ScoreRange> covering_scores() const;

  Point centre;
  bool is_box = false;
  // Both are the radius of a circle.
  double half_width_meters = 0;
  double half_height_meters = 0;
};

}  // namespace ashlar::redis::geo
