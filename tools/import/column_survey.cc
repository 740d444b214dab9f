#include "tools/import/column_survey.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "base/ascii.h"
#include "document/json_reader.h"
#include "tools/import/cell_number.h"
#include "tools/import/document_keys.h"

namespace ashlar::tools {
namespace {

// After this many cells, a column in which most fit no other type is not examined further.
constexpr uint64_t kCellsToSettleText = 100;
// So many distinct words among numbers may all stand for missing values, however often they occur.
constexpr std::size_t kMaximumPlaceholders = 3;

bool is_all_digits(std::string_view text) {
  return std::ranges::all_of(text, [](char byte) { return byte >= '0' && byte <= '9'; });
}

void remember(std::string_view cell, uint64_t line, CellExample* example) {
  if (example->line == 0) *example = {line, quoted_excerpt(cell)};
}

}  // namespace

bool is_amount(std::string_view cell) {
  constexpr std::string_view kDigits = "0123456789";
  constexpr std::size_t kLongestUnitBytes = 4;
  const std::size_t begin = cell.find_first_of(kDigits);
  if (begin == std::string_view::npos) return false;
  const std::size_t end = cell.find_last_of(kDigits) + 1;
  const std::string_view number = cell.substr(begin, end - begin);
  if (!read_cell_number(number, '.') && !read_cell_number(number, ',')) return false;
  const std::string_view before = cell.substr(0, begin);
  const std::string_view after = cell.substr(end);
  const bool has_unit = after.starts_with(' ') && after.size() <= kLongestUnitBytes;
  return ends_with_any(before, {"$", "€", "£", "¥", "$ ", "€ ", "$-", "€-"}) ||
         ((before.empty() || before == "-" || before == "(") &&
          (has_unit || (after.size() <= kLongestUnitBytes + 1 &&
                        ends_with_any(after, {"%", "€", "$", ")", "-"}))));
}

bool is_missing_marker(std::string_view cell) {
  constexpr auto kMarkers =
      std::to_array<std::string_view>({"na", "n/a", "#n/a", "<na>", "null", "\\n"});
  return cell == "None" ||
         std::ranges::any_of(kMarkers, [&](auto marker) { return is_word(cell, marker); });
}

void ColumnSurvey::Reading::add(const std::optional<CellNumber>& number, std::string_view cell,
                                uint64_t line) {
  if (!number) return remember(cell, line, &misfit);
  has_fraction = has_fraction || !number->fraction.empty();
  is_grouped = is_grouped || !number->group_mark.empty();
  resembles_code = resembles_code || number->group_mark == "." || number->group_mark == " ";
}

void ColumnSurvey::add(std::string_view cell, uint64_t line) {
  if (is_plainly_text_) return;
  if (is_missing_marker(cell)) return remember(cell, line, &marker_);
  ++cells_;
  const auto with_point = read_cell_number(cell, '.', is_numeric_);
  const auto with_comma =
      is_all_digits(cell) ? with_point : read_cell_number(cell, ',', is_numeric_);
  point_.add(with_point, cell, line);
  comma_.add(with_comma, cell, line);
  const auto& number = with_point ? with_point : with_comma;
  if (!number) return add_other(cell, line);
  ++numbers_;
  codes_.add(*number);
  if (with_point && with_comma && cell.find_first_of(".,") != std::string_view::npos) {
    remember(cell, line, &ambiguous_);
  }
}

void ColumnSurvey::add_other(std::string_view cell, uint64_t line) {
  if (is_word(cell, "true") || is_word(cell, "false")) {
    ++booleans_;
  } else if ((cell[0] == '{' || cell[0] == '[') && check_json_document(cell).ok()) {
    ++containers_;
  } else if (is_amount(cell) || cell.find_first_not_of("０１２３４５６７８９．，") == cell.npos) {
    ++amounts_;
    remember(cell, line, &amount_);
  }
  // Leading zeros are meant as text.
  if (!is_all_digits(cell)) remember(cell, line, &other_);
  const std::size_t hash = std::hash<std::string_view>()(cell);
  if (word_hashes_.size() <= kMaximumPlaceholders && std::ranges::count(word_hashes_, hash) == 0) {
    word_hashes_.push_back(hash);
  }
  is_plainly_text_ = word_hashes_.size() > kMaximumPlaceholders && cells_ >= kCellsToSettleText &&
                     std::max({numbers_, booleans_, containers_}) < cells_ / 2;
}

void ColumnSurvey::add_to(DecimalHints* hints) const {
  if (point_.fits() == comma_.fits()) return;
  if (point_.fits() && point_.has_fraction) hints->has_points = true;
  if (comma_.fits() && comma_.has_fraction) hints->has_commas = true;
}

ColumnType ColumnSurvey::type(std::string_view name, const DecimalHints& hints,
                              bool allows_json) const {
  if (is_numeric_) return number_type(hints);
  if (cells_ == 0) return ColumnType::kText;
  if (booleans_ == cells_) return ColumnType::kBoolean;
  if (containers_ == cells_ && allows_json) return ColumnType::kJson;
  if (!has_only_numbers() || codes_.verdict(name) != CodeSurvey::Verdict::kQuantities) {
    return ColumnType::kText;
  }
  return number_type(hints);
}

ColumnType ColumnSurvey::number_type(const DecimalHints& hints) const {
  const bool fits_point = point_.fits() && hints.given != ',';
  const bool fits_comma = comma_.fits() && hints.given != '.';
  if (!fits_point && !fits_comma) return ColumnType::kText;
  if (fits_point && fits_comma && ambiguous_.line != 0) return settle_ambiguity(hints);
  const Reading& reading = fits_point ? point_ : comma_;
  if (reading.resembles_code && !reading.has_fraction && hints.given == 0 && !hints.has_commas &&
      !is_numeric_) {
    return ColumnType::kText;
  }
  const bool has_marks = reading.has_fraction || reading.is_grouped;
  return fits_point || !has_marks ? ColumnType::kPointNumber : ColumnType::kCommaNumber;
}

// Between commas, 1,5 may also be a list, so it proves nothing about other columns. Semicolons are
// what spreadsheets write where the comma is decimal, so 1.234 may be a thousand there.
ColumnType ColumnSurvey::settle_ambiguity(const DecimalHints& hints) const {
  if (hints.has_commas) {
    const bool is_proven = !hints.has_points && hints.delimiter != ',';
    return is_proven ? ColumnType::kCommaNumber : ColumnType::kAmbiguous;
  }
  const bool is_usual = !point_.is_grouped && hints.delimiter != ';';
  return hints.has_points || is_usual ? ColumnType::kPointNumber : ColumnType::kAmbiguous;
}

bool ColumnSurvey::is_grouped(ColumnType type) const {
  return (type == ColumnType::kPointNumber && point_.is_grouped) ||
         (type == ColumnType::kCommaNumber && comma_.is_grouped);
}

CellExample ColumnSurvey::spoiling_cell(char decimal_mark) const {
  if (!has_only_numbers()) return other_;
  if (decimal_mark != 0) return decimal_mark == '.' ? point_.misfit : comma_.misfit;
  if (point_.fits() || comma_.fits()) return {};
  return point_.misfit.line > comma_.misfit.line ? point_.misfit : comma_.misfit;
}

bool ColumnSurvey::resembles_numbers() const {
  if (is_plainly_text_ || numbers_ == 0) return false;
  return numbers_ * 2 >= cells_ || word_hashes_.size() <= kMaximumPlaceholders;
}

std::string ColumnSurvey::doubt(std::string_view name, ColumnType type,
                                const DecimalHints& hints) const {
  if (type != ColumnType::kText) return doubt_about_marks(type, hints);
  const std::string cause = doubt_about_text(name, hints);
  return cause.empty() ? "" : "is stored as text, because " + cause;
}

std::string ColumnSurvey::doubt_about_text(std::string_view name, const DecimalHints& hints) const {
  if (amount_.line != 0 && (amounts_ + numbers_) * 2 > cells_) {
    return fmt::format(
        "{} in line {} has a unit, a currency, an accounting sign or full-width digits; save it as "
        "plain numbers to compare them",
        amount_.text, amount_.line);
  }
  using Verdict = CodeSurvey::Verdict;
  const Verdict verdict = codes_.verdict(name);
  if (!resembles_numbers() || verdict == Verdict::kCodes) return {};
  if (const CellExample cell = spoiling_cell(hints.given); cell.line != 0) {
    return fmt::format(
        "{} in line {} is not a number like the others; correct it, or store it as null with "
        "--null TEXT",
        cell.text, cell.line);
  }
  if (!has_only_numbers()) return {};
  const std::string_view cells = verdict == Verdict::kLongIntegers ? "integers of over 15 digits"
                                 : verdict == Verdict::kPlusSigns  ? "integers with a plus sign"
                                                                   : "groups of digits";
  return fmt::format("its {} may be codes; --numeric {} stores numbers", cells,
                     quoted_excerpt(name));
}

std::string ColumnSurvey::doubt_about_marks(ColumnType type, const DecimalHints& hints) const {
  if (hints.given != 0) return {};
  // Only semicolons show a locale with decimal commas.
  if (type == ColumnType::kCommaNumber && !point_.fits() &&
      (hints.delimiter != ';' || hints.has_points)) {
    return fmt::format(
        "is read with a decimal comma, but {} in line {} may be a list; keep it as text with "
        "--text COLUMN, or confirm with --decimal comma",
        point_.misfit.text, point_.misfit.line);
  }
  if (type != ColumnType::kPointNumber || ambiguous_.line == 0) return {};
  if (point_.is_grouped && !point_.has_fraction) {
    return fmt::format(
        "is read with commas between thousands, but {} in line {} may be a list; keep it as text "
        "with --text COLUMN, or confirm with --decimal point",
        ambiguous_.text, ambiguous_.line);
  }
  // Spreadsheets separate with tabs in every locale, so the delimiter says nothing about the mark.
  if (hints.delimiter != '\t' || hints.has_points) return {};
  return fmt::format(
      "is read with a decimal point; if the point of {} in line {} separates thousands, give "
      "--decimal comma",
      ambiguous_.text, ambiguous_.line);
}

}  // namespace ashlar::tools
