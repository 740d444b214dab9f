// Dates as tables write them: 31.01.2025, 1/31/25 9:30 AM, 2025/01/31, 31 Jan 2025, 2025年1月31日.
#pragma once

#include <array>
#include <chrono>
#include <optional>
#include <string>
#include <string_view>

namespace ashlar::tools {

enum class DateOrder : unsigned char { kDayFirst, kMonthFirst, kYearFirst };

struct CellDate {
  // Null if the calendar has no such day. `assumed` counts only if the cell has no `order`.
  std::optional<std::chrono::year_month_day> day(DateOrder assumed) const;

  std::array<int, 3> parts{};      // as written; a month's name is its number
  std::optional<DateOrder> order;  // if the cell's form shows it
  bool has_short_year = false;
  bool has_zone_name = false;  // such as CST, which stands for several offsets
  std::string time;            // "T09:30:00" with any fraction and offset, or empty
};

std::optional<CellDate> read_cell_date(std::string_view cell);

// Whether the cell starts like 2025-01-31, so that it is stored as it is.
bool is_iso_date(std::string_view cell);

}  // namespace ashlar::tools
