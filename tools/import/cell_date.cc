#include "tools/import/cell_date.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "base/ascii.h"
#include "tools/import/cell_text.h"

namespace ashlar::tools {
namespace {

// In English, German, French, Spanish, Portuguese, Italian, Dutch and Russian.
constexpr auto kMonthNames = std::to_array<std::string_view>({
    " jan january janeiro januar jänner janv janvier ene enero gen gennaio januari янв января ",
    " feb fev fevereiro february februar févr février febrero febbraio februari февр февраля ",
    " mar march mär mrz märz mars marzo março mrt maart мар марта ",
    " apr april avr avril abr abril aprile апр апреля ",
    " may mai mayo mag maggio maio mei мая ",
    " jun june juni juin junio junho giu giugno июн июня ",
    " jul july juli juil juillet julio julho lug luglio июл июля ",
    " aug august août ago agosto augustus авг августа ",
    " sep sept september septembre septiembre set setembro settembre сент сентября ",
    " oct october okt oktober octobre octubre ott ottobre out outubro окт октября ",
    " nov november novembre noviembre novembro нояб ноября ",
    " dec december dez dezember déc décembre dic diciembre dicembre dezembro дек декабря ",
});
constexpr std::string_view kFillerWords =
    " st nd rd th of de 年 月 日 년 월 mon tue wed thu fri sat sun monday tuesday wednesday "
    "thursday friday saturday sunday montag dienstag mittwoch donnerstag freitag samstag sonntag ";

int number_of(std::string_view digits) {
  int number = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), number);
  return number;
}

std::string_view take_letters(std::string_view* rest) {
  const auto ends_word = [](unsigned char byte) { return byte < 'A'; };
  return take_front(rest,
                    std::string_view(rest->begin(), std::ranges::find_if(*rest, ends_word)).size());
}

// False unless `rest` is a time such as 9:30, 9:30:15.5 PM or 09:30 +01:00.
bool read_time_of_day(std::string_view rest, CellDate* date) {
  const std::string_view hours = take_digits(&rest);
  const std::string_view mark = rest.starts_with('.') ? "." : ":";
  const bool has_only_hours = is_listed(to_lower(trim_blanks(rest)), " am pm ");
  const std::string_view minutes = take_prefix(&rest, mark) ? take_digits(&rest)
                                   : has_only_hours         ? "00"
                                                            : "";
  if (rest.starts_with('-')) return false;  // 9:00-10:00 is a period
  const std::string_view seconds = take_prefix(&rest, mark) ? take_digits(&rest) : "00";
  const std::string_view fraction = take_prefix(&rest, ".") ? take_digits(&rest) : "";
  if (hours.empty() || hours.size() > 2 || minutes.size() != 2 || seconds.size() != 2) return false;
  int hour = number_of(hours);
  std::string zone = to_lower(trim_blanks(rest));
  std::erase_if(zone, [](char byte) { return byte == ':' || byte == '.'; });
  if (zone.starts_with("am") || zone.starts_with("pm")) {
    if (hour > 12) return false;
    hour = hour % 12 + (zone[0] == 'p' ? 12 : 0);
    zone = std::string(trim_blanks(std::string_view(zone).substr(2)));
  }
  if (is_listed(zone, " z utc gmt ")) zone = "Z";
  if (zone.starts_with("gmt") || zone.starts_with("utc")) zone.erase(0, 3);
  if (zone.size() > 1 && (zone[0] == '+' || zone[0] == '-') && is_digits(zone.substr(1))) {
    if (zone.size() > 5) return false;
    if (zone.size() % 2 == 0) zone.insert(1, "0");
    zone.resize(5, '0');
    zone.insert(3, ":");
  } else if (zone == "uhr") {
    zone.clear();
  } else if (!zone.empty() && zone != "Z") {
    date->has_zone_name = zone.size() <= 4 && zone.ends_with('t') && rest.ends_with('T');
    if (!date->has_zone_name) return false;
  }
  date->time = fmt::format("T{:02}:{}:{}{}{}{}", hour, minutes, seconds,
                           fraction.empty() ? "" : ".", fraction, zone);
  return hour < 24 && minutes < "60" && seconds <= "60";
}

}  // namespace

bool is_iso_date(std::string_view cell) {
  return cell.size() >= 10 && cell[4] == '-' && cell[7] == '-' && is_digit_byte(cell[0]) &&
         is_digit_byte(cell[9]) && (cell.size() == 10 || cell[10] == 'T' || cell[10] == ' ');
}

std::optional<std::chrono::year_month_day> CellDate::day(DateOrder assumed) const {
  const DateOrder used = order.value_or(assumed);
  if (!order && used == DateOrder::kYearFirst && !has_short_year) return std::nullopt;
  auto [day, month, year] = parts;
  if (used == DateOrder::kMonthFirst) std::swap(day, month);
  if (used == DateOrder::kYearFirst) std::swap(day, year);
  if (has_short_year) year += year < 50 ? 2000 : 1900;
  const auto date = std::chrono::year(year) / month / day;
  // Databases write 9999 for "never".
  return date.ok() && ((year >= 1000 && year < 3000) || year == 9999) ? std::optional(date)
                                                                      : std::nullopt;
}

std::optional<CellDate> read_cell_date(std::string_view cell) {
  // ctime() and date(1) write the year last: Fri Jan 31 09:30:00 2025.
  constexpr std::size_t kDayBytes = 10;
  constexpr std::size_t kYearBytes = 5;
  if (cell.size() >= 24 && cell[3] == ' ' && cell[13] == ':' && cell.end()[-5] == ' ') {
    const std::string_view year = cell.substr(cell.size() - kYearBytes);
    auto date = read_cell_date(std::string(cell.substr(0, kDayBytes)).append(year));
    const std::string_view time = cell.substr(kDayBytes, cell.size() - kDayBytes - kYearBytes);
    if (date && read_time_of_day(trim_blanks(time), &*date)) return date;
  }
  CellDate date;
  std::array<std::size_t, 3> digits{};
  std::array<char, 3> marks{};  // the ASCII character after each part
  for (std::size_t at = 0; at < date.parts.size();) {
    cell = trim_blanks(cell.substr(std::min(cell.size(), cell.find_first_not_of(" ./-,"))));
    if (const std::string_view number = take_digits(&cell); !number.empty()) {
      digits[at] = number.size();
      date.parts[at] = number_of(number);
    } else {
      const std::string word = to_lower(take_letters(&cell));
      if (is_listed(word, kFillerWords)) continue;
      const auto* const month =
          std::ranges::find_if(kMonthNames, [&](auto names) { return is_listed(word, names); });
      if (month == kMonthNames.end() || date.order || at == 2) return std::nullopt;
      date.parts[at] = static_cast<int>(month - kMonthNames.begin()) + 1;
      date.order = at == 0 ? DateOrder::kMonthFirst : DateOrder::kDayFirst;
    }
    marks[at++] = cell.empty() || (cell[0] & 0x80) != 0 ? '\0' : cell[0];
  }
  // Three numbers may also be a telephone number.
  if (!date.order && (marks[0] != marks[1] || marks[0] == ' ' || marks[0] == ','))
    return std::nullopt;
  if (digits[0] == 4) {
    date.order = DateOrder::kYearFirst;
    std::swap(digits[0], digits[2]);
  }
  date.has_short_year = digits[2] == 2;
  if (digits[0] > 2 || digits[1] > 2 || (digits[2] != 4 && !date.has_short_year))
    return std::nullopt;
  for (const std::string_view filler : {"日", "일", " г", ".", ",", " at", "T", ":"})
    take_prefix(&cell, filler);
  if (!cell.empty() && !read_time_of_day(trim_blanks(cell), &date)) return std::nullopt;
  return date;
}

}  // namespace ashlar::tools
