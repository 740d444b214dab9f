#include "tools/import/column_survey.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <cmath>
#include <utility>

#include "base/ascii.h"
#include "document/json_reader.h"
#include "tools/import/cell_number.h"
#include "tools/import/cell_text.h"
#include "tools/import/document_keys.h"

namespace ashlar::tools {
namespace {

// After this many cells, a column in which most fit no other type is not examined further.
constexpr uint64_t kCellsToSettleText = 100;
// So many distinct words among numbers may all stand for missing values, however often they occur.
constexpr std::size_t kMaximumPlaceholders = 3;
// A year of two digits in this range may be a birth as well as a deadline.
constexpr int kFirstUnclearYear = 36;
constexpr int kLastUnclearYear = 59;
constexpr int kFirstUnclearBirthYear = 26;

constexpr char kNoCentury[] = "has no century; save the years with four digits";
constexpr std::string_view kMisfitAdvice =
    "like the others; correct it, store it as null with --null TEXT";

void remember(std::string_view cell, uint64_t line, CellExample* example) {
  if (example->line == 0) *example = {line, quoted_excerpt(cell)};
}

ColumnType unclear_type(const CellExample& cell, std::string problem) {
  return {.unclear_cell = cell, .problem = std::move(problem)};
}

CellExample later_cell(const CellExample& one, const CellExample& other) {
  return one.line > other.line ? one : other;
}

// Whether a column of this name identifies or describes things, so that it may mix 12 and 12b.
bool names_label(std::string_view name) {
  constexpr std::string_view kWords =
      " account address answer apartment apt article artikel build chromosome class code comment "
      "comments contact description ext firmware flight floor gate host house id ids invoice ip "
      "isbn item key label list model name no note notes nr number part password phone platform "
      "product ref reference remark remarks room seat section serial size sku tag tags text "
      "ticket title version ";
  if (has_listed_word(name, " per ")) return false;
  return has_listed_word(name, kWords, /*only_last=*/true) || name.ends_with("nummer");
}

bool names_date(std::string_view name) {
  return has_listed_word(name, " birthday date datum day dob ") || name.ends_with("datum");
}

// Such as 1.2.10 and 10.15.7.
bool resembles_version(std::string_view cell) {
  return cell.size() < 8 && std::ranges::count(cell, '.') == 2 && !cell.contains("..") &&
         cell.find_first_not_of("0123456789.") == std::string_view::npos;
}

}  // namespace

bool is_missing_marker(std::string_view cell) {
  if (cell.empty() || cell.size() > 12 || is_digit_byte(cell[0])) return false;
  if (cell[0] == '#')
    return cell.ends_with('!') || cell.ends_with('?') || is_word(cell, "#n/a") || cell == "#NV" ||
           cell == "#N/D";
  if (to_lower(cell[0]) == 'n')
    return cell == "None" || is_listed(to_lower(cell), " na n/a n.a. nan nat null ");
  return cell.find_first_not_of("-?.") == std::string_view::npos || cell == "–" || cell == "—" ||
         cell == "\u00a0" || cell == "k.A." || cell.starts_with("Err:5") || is_word(cell, "\\n") ||
         is_word(cell, "<na>");
}

std::optional<bool> read_cell_boolean(std::string_view cell) {
  if (is_word(cell, "true") || cell == "WAHR" || cell == "VRAI" || cell == "VERDADERO") return true;
  if (is_word(cell, "false") || cell == "FALSCH" || cell == "FAUX" || cell == "FALSO") return false;
  return std::nullopt;
}

uint64_t ColumnSurvey::Reading::add(const CellNumber& number, double value) {
  has_fraction = has_fraction || !number.fraction.empty();
  if (!number.group_mark.empty()) {
    is_grouped = true;
    resembles_code = resembles_code || number.group_mark == "." || number.group_mark == " ";
  }
  if (value == 0) return 0;
  // The terms may have been rounded to cents.
  const bool is_sum = std::fabs(value - sum) < (has_fraction ? 0.015 : 0.5);
  const uint64_t summed = !is_sum ? 0 : value > largest ? terms : std::min<uint64_t>(terms, 2);
  sum += value;
  if (value > largest) largest = value;
  ++terms;
  return summed;
}

uint64_t ColumnSurvey::add(std::string_view cell, bool is_quoted, uint64_t line) {
  has_cells_ = true;
  if (is_plainly_text_ && has_bare_cell_) return 0;
  const bool is_marker = is_missing_marker(cell);
  if (!is_quoted) {
    has_bare_cell_ = has_bare_cell_ || !is_marker;
  } else if (!has_needless_quotes_) {
    has_needless_quotes_ = cell.find_first_of(",;|\t\"\r\n ") == std::string_view::npos;
  }
  if (is_marker) remember(cell, line, &marker_);
  if (is_marker || is_plainly_text_) return 0;
  ++cells_;
  if (is_iso_date(cell)) {
    ++dates_;
    remember(cell, line, &not_number_);
    return 0;
  }
  const bool accepts_codes = stated_ == Stated::kNumeric;
  const auto with_point = read_cell_number(cell, '.', accepts_codes);
  if (with_point &&
      (!comma_.fits() || (with_point->fraction.empty() && with_point->group_mark.empty())))
    return add_number(with_point, with_point, cell, line);
  const auto with_comma = read_cell_number(cell, ',', accepts_codes);
  if (with_point || with_comma) return add_number(with_point, with_comma, cell, line);
  remember(cell, line, &not_number_);
  if (resembles_version(cell)) ++versions_;
  if (!add_date(cell, line)) add_other(cell, line);
  return 0;
}

uint64_t ColumnSurvey::add_number(const std::optional<CellNumber>& with_point,
                                  const std::optional<CellNumber>& with_comma,
                                  std::string_view cell, uint64_t line) {
  const bool is_same = &with_point == &with_comma;
  const std::optional<CellNumber>& either = with_point ? with_point : with_comma;
  if (!either) return 0;
  const CellNumber& number = *either;
  if (++numbers_ == 1) {
    remember(cell, line, &first_number_);
    remember(cell, line, &not_date_);
    unit_ = number.unit;
  }
  // Accountants write the currency only in some rows.
  if (number.is_currency && !has_currency_ && unit_.empty()) unit_ = number.unit;
  has_currency_ = has_currency_ || number.is_currency;
  if (number.unit.empty() ? !unit_.empty() && !has_currency_ : number.unit != unit_)
    remember(cell, line, &other_unit_);
  codes_.add(number);
  if (number.exponent.contains('+')) remember(cell, line, &rounded_);
  has_fractions_ = has_fractions_ || !number.is_whole();
  if (!with_point) remember(cell, line, &point_.misfit);
  if (!with_comma) remember(cell, line, &comma_.misfit);
  if (!is_same && with_point && with_comma && cell.find_first_of(".,") != std::string_view::npos)
    remember(cell, line, &ambiguous_number_);
  const double value = number.mantissa();
  const uint64_t terms = with_point ? point_.add(number, value) : 0;
  if (!with_comma || !comma_.fits()) return terms;
  return std::max(terms, comma_.add(*with_comma, is_same ? value : with_comma->mantissa()));
}

bool ColumnSurvey::add_date(std::string_view cell, uint64_t line) {
  using enum DateOrder;
  const auto date = is_digit_byte(cell.back()) || std::ranges::any_of(cell, is_digit_byte)
                        ? read_cell_date(cell)
                        : std::nullopt;
  if (!date) return false;
  const std::array days = {date->day(kDayFirst), date->day(kMonthFirst), date->day(kYearFirst)};
  if (!days[0] && !days[1] && !days[2]) return false;
  ++dates_;
  remember(cell, line, &local_date_);
  for (std::size_t order = 0; order < days.size(); ++order) {
    if (!days[order]) remember(cell, line, &date_misfits_[order]);
  }
  if (days[0] != days[1]) remember(cell, line, &ambiguous_date_);
  if (date->has_zone_name) remember(cell, line, &zone_name_);
  if (!date->has_short_year) return true;
  const int year = std::max(date->parts[0], date->parts[2]);
  if (year >= kFirstUnclearYear && year <= kLastUnclearYear)
    remember(cell, line, &unclear_century_);
  if (date->parts[2] >= kFirstUnclearBirthYear && date->parts[2] < kFirstUnclearYear)
    remember(cell, line, &unclear_birth_);
  if (!date->order) {
    first_parts_ |= uint64_t{1} << (date->parts[0] % 64);
    last_parts_ |= uint64_t{1} << (date->parts[2] % 64);
  }
  return true;
}

void ColumnSurvey::add_other(std::string_view cell, uint64_t line) {
  remember(cell, line, &not_date_);
  if (word_hashes_.empty()) {
    starts_with_remark_ =
        to_upper(cell[0]) != cell[0] && cell.contains(' ') && is_digit_byte(cell.back());
  }
  if (read_cell_boolean(cell)) {
    ++booleans_;
  } else if ((cell[0] == '{' || cell[0] == '[') && check_json_document(cell).ok()) {
    ++containers_;
  } else if (is_digit_byte(cell[0]) && is_digits(cell)) {
    has_leading_zeros_ = true;
  } else if (cell.starts_with("\xef\xbc") &&
             cell.find_first_not_of("０１２３４５６７８９．，") == std::string_view::npos) {
    ++wide_numbers_;
  } else if (numbers_ > 0 && std::ranges::any_of(cell, is_digit_byte) &&
             to_lower(cell) != to_upper(cell) &&
             std::ranges::count_if(cell, [](char byte) { return to_upper(byte) != byte; }) < 2) {
    ++code_words_;
  }
  const std::size_t hash = std::hash<std::string_view>()(cell);
  if (word_hashes_.size() <= kMaximumPlaceholders && std::ranges::count(word_hashes_, hash) == 0) {
    word_hashes_.push_back(hash);
  }
  is_plainly_text_ =
      word_hashes_.size() > kMaximumPlaceholders && cells_ >= kCellsToSettleText &&
      std::max({numbers_ + wide_numbers_, dates_, booleans_, containers_}) < cells_ / 2;
}

bool ColumnSurvey::fits(DateOrder order) const {
  return date_misfits_[std::to_underlying(order)].line == 0;
}

// A total is as large as all other cells together, give or take their rounding.
bool ColumnSurvey::may_have_total() const {
  const Reading& reading = point_.fits() ? point_ : comma_;
  const double others = reading.sum - reading.largest;
  return has_only_numbers() && reading.largest >= others * 0.95 &&
         (reading.terms > 2 || others <= -reading.largest || others >= reading.largest);
}

void ColumnSurvey::add_to(TableHints* hints) const {
  if (has_only_dates() && versions_ == 0 &&
      fits(DateOrder::kDayFirst) != fits(DateOrder::kMonthFirst))
    (fits(DateOrder::kDayFirst) ? hints->has_day_first : hints->has_month_first) = true;
  if (!has_only_numbers()) return;
  hints->has_bare_numbers = hints->has_bare_numbers || has_bare_cell_;
  if (point_.fits() == comma_.fits()) return;
  if (point_.fits() && point_.has_fraction) hints->has_points = true;
  if (comma_.fits() && comma_.has_fraction) hints->has_commas = true;
}

ColumnType ColumnSurvey::type(std::string_view name, bool is_key, const TableHints& hints) const {
  using enum ColumnType::Kind;
  if (stated_ == Stated::kNumeric) {
    if (not_number_.line == 0) return number_type(hints);
    return unclear_type(not_number_, fmt::format("is not a number {}", kMisfitAdvice));
  }
  if (cells_ == 0 || is_plainly_text_) return {};
  const bool is_label = names_label(name);
  // 1.2.10 is a date only if an option, the name or a cell such as 31.1.25 shows it.
  const bool shows_order =
      hints.given_order || (fits(DateOrder::kDayFirst) && !fits(DateOrder::kMonthFirst));
  if (versions_ * 2 >= cells_ && !(has_only_dates() && shows_order) && !names_date(name)) return {};
  if (has_only_dates() && unclear_birth_.line != 0 && hints.given_order != DateOrder::kYearFirst &&
      has_listed_word(name, " birth birthdate birthday born dob geburtsdatum "))
    return unclear_type(unclear_birth_, kNoCentury);
  if (has_only_dates()) return is_label && !names_date(name) ? ColumnType() : date_type(hints);
  // Quotes mean text only in a table that leaves other numbers bare. Writers quote amounts too.
  if (is_quoted() && hints.has_bare_numbers && !has_currency_ && local_date_.line == 0)
    return {.details = has_only_numbers() ? ", because it is in quotes; see --numeric" : ""};
  if (booleans_ == cells_) return {.kind = kBoolean};
  if (containers_ == cells_ && hints.allows_json) return {.kind = kJson};
  if (codes_.verdict(name) == CodeSurvey::Verdict::kCodes) return {};
  if (has_only_numbers()) return quantity_type(name, is_label, hints);
  return is_key ? ColumnType() : mixed_type(is_label);
}

// A column is text if its cells are, and unclear if a few cells spoil its numbers or dates.
ColumnType ColumnSurvey::mixed_type(bool is_label) const {
  if (has_leading_zeros_ || (is_label && !starts_with_remark_ && !has_currency_)) return {};
  const uint64_t numbers = numbers_ + wide_numbers_;
  if (local_date_.line != 0 && dates_ * 2 >= cells_)
    return unclear_type(not_date_, fmt::format("is not a date {}", kMisfitAdvice));
  const bool has_few_words = word_hashes_.size() <= kMaximumPlaceholders;
  const bool has_codes =
      !has_few_words && !has_fractions_ && unit_.empty() && code_words_ * 2 > cells_ - numbers;
  if (has_codes || (numbers * 2 < cells_ && !(has_few_words && numbers > kMaximumPlaceholders)))
    return {};
  return unclear_type(not_number_, fmt::format("is not a number {}", kMisfitAdvice));
}

ColumnType ColumnSurvey::date_type(const TableHints& hints) const {
  using enum DateOrder;
  if (local_date_.line == 0) return {.kind = ColumnType::Kind::kDate};
  if (unclear_century_.line != 0) return unclear_type(unclear_century_, kNoCentury);
  if (zone_name_.line != 0)
    return unclear_type(zone_name_, "names its time zone; write an offset such as -05:00");
  DateOrder order = fits(kDayFirst) ? kDayFirst : fits(kMonthFirst) ? kMonthFirst : kYearFirst;
  if (hints.given_order) {
    order = *hints.given_order;
    if (!fits(order)) {
      return unclear_type(date_misfits_[std::to_underlying(order)],
                          "is not a date in the order of --dates; correct it");
    }
  } else if (!fits(order)) {
    return unclear_type(later_cell(date_misfits_[0], date_misfits_[1]),
                        "has its day and month in another order than an earlier date; correct it");
  } else if (order != kYearFirst) {
    const bool fits_both = fits(kDayFirst) && fits(kMonthFirst) && ambiguous_date_.line != 0;
    // Days vary more than years do.
    const bool may_start_with_year = fits(kYearFirst) && first_parts_ != 0 &&
                                     std::popcount(first_parts_) <= std::popcount(last_parts_);
    if (may_start_with_year || (fits_both && hints.has_day_first == hints.has_month_first)) {
      return unclear_type(fits_both ? ambiguous_date_ : local_date_,
                          "is ambiguous: nothing shows the order of day, month and year; give "
                          "--dates dmy, --dates mdy or --dates ymd");
    }
    if (fits_both && hints.has_month_first) order = kMonthFirst;
  }
  return {.kind = ColumnType::Kind::kDate,
          .date_order = order,
          .details = fmt::format(" like {}", local_date_.text)};
}

// For a column of numbers that may be something else.
ColumnType ColumnSurvey::quantity_type(std::string_view name, bool is_label,
                                       const TableHints& hints) const {
  if (rounded_.line != 0 &&
      has_listed_word(name, " account barcode code ean gtin id imei isbn serial sku upc ",
                      /*only_last=*/true))
    return unclear_type(rounded_, "seems to have been rounded by a spreadsheet; save it as text");
  TableHints own_hints = hints;
  // No coordinate has thousands.
  if (hints.given_mark == 0 && ambiguous_number_.line != 0 && point_.fits() && comma_.fits() &&
      is_listed(to_lower(name), " lat latitude lng lon longitude "))
    own_hints.given_mark = point_.is_grouped ? ',' : '.';
  ColumnType type = number_type(own_hints);
  const Reading& reading = type.decimal_mark == '.' ? point_ : comma_;
  const bool has_groups = reading.resembles_code && !reading.has_fraction && unit_.empty() &&
                          hints.given_mark == 0 && !hints.has_commas;
  const bool has_lists = !point_.fits() && hints.delimiter == ',' && hints.given_mark != ',';
  const bool has_signs = unit_.empty() && codes_.verdict(name) == CodeSurvey::Verdict::kPlusSigns;
  const bool has_misfit = other_unit_.line != 0 || (!point_.fits() && !comma_.fits());
  if (is_label && (has_groups || has_lists || has_signs || has_misfit)) return {};
  if (!type.problem.empty()) return type;
  const std::string advice = fmt::format("store numbers with --numeric {}", quoted_excerpt(name));
  if (has_signs || (has_groups && codes_.common_digits() >= 9))
    return unclear_type(first_number_, "may be a code or a number; " + advice);
  if (codes_.common_digits() == 5 && unit_.empty() && !reading.is_grouped &&
      (is_word(name, "day") || has_listed_word(name, " date datum ", /*only_last=*/true))) {
    return unclear_type(first_number_,
                        "may be a spreadsheet's count of days; save it as a date, " + advice);
  }
  return type;
}

ColumnType ColumnSurvey::number_type(const TableHints& hints) const {
  if (other_unit_.line != 0) {
    return unclear_type(other_unit_, fmt::format("has another unit or currency than {}; correct it",
                                                 first_number_.text));
  }
  const bool fits_point = point_.fits() && hints.given_mark != ',';
  const bool fits_comma = comma_.fits() && hints.given_mark != '.';
  if (!fits_point && !fits_comma) {
    return unclear_type(hints.given_mark == 0     ? later_cell(point_.misfit, comma_.misfit)
                        : hints.given_mark == '.' ? point_.misfit
                                                  : comma_.misfit,
                        "has another decimal mark than the others; correct it");
  }
  char mark = fits_point ? '.' : ',';
  if (fits_point && fits_comma && ambiguous_number_.line != 0) mark = settle_mark(hints);
  if (mark == 0) {
    return unclear_type(ambiguous_number_,
                        "is ambiguous: its mark may be decimal or separate thousands; give "
                        "--decimal point or --decimal comma");
  }
  std::string details = unit_.empty() ? "" : fmt::format(" in {}", unit_);
  if (mark == ',' && (comma_.has_fraction || comma_.is_grouped)) details += " with a decimal comma";
  if (mark == '.' && point_.is_grouped) details += " like 1,234.5";
  return {.kind = ColumnType::Kind::kNumber, .decimal_mark = mark, .details = std::move(details)};
}

// Between commas, 1,5 may also be a list, so it proves nothing about other columns. Spreadsheets
// write semicolons where the comma is decimal, and tabs anywhere, so 1.234 may be a thousand there.
char ColumnSurvey::settle_mark(const TableHints& hints) const {
  if (hints.has_commas) return !hints.has_points && hints.delimiter != ',' ? ',' : '\0';
  const bool is_usual = point_.is_grouped
                            ? is_listed(unit_, " $ £ ¥ ") && hints.delimiter != ';'
                            : hints.delimiter != ';' && hints.delimiter != '\t' && !has_currency_;
  return hints.has_points || is_usual ? '.' : '\0';
}

}  // namespace ashlar::tools
