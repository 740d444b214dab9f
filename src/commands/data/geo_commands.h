// What the files of the geospatial commands share.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "commands/core/call.h"
#include "commands/data/geo_cells.h"

namespace ashlar::redis::geo {

std::vector<CommandSpec> search_specs();

Result<Point> point_argument(std::string_view longitude, std::string_view latitude);
// Returns the meters in one unit.
Result<double> unit_argument(std::string_view text);
Result<std::optional<Point>> point_of_member(SortedSet& set, std::string_view name);

void reply_point(Reply& reply, Point point);
void reply_distance(Reply& reply, double distance);

}  // namespace ashlar::redis::geo
