#include "tools/import/column_survey.h"

#include <algorithm>
#include <cctype>
#include <initializer_list>

#include "document/json_reader.h"
#include "tools/import/cell_number.h"
#include "tools/import/document_keys.h"

namespace ashlar::tools {
namespace {

// After this many cells, a column in which most fit no other type is not examined further.
constexpr uint64_t kCellsToSettleText = 100;
constexpr std::size_t kFewestTelephoneDigits = 7;
constexpr std::size_t kDigitsOfAnyNumber = 15;

bool is_all_digits(std::string_view text) {
  return std::ranges::all_of(text, [](char byte) { return byte >= '0' && byte <= '9'; });
}

void remember(std::string_view cell, uint64_t line, CellExample* example) {
  if (example->line == 0) *example = {line, quoted_excerpt(cell)};
}

bool ends_with_any(std::string_view name, std::initializer_list<std::string_view> endings) {
  return std::ranges::any_of(endings, [&](auto ending) { return name.ends_with(ending); });
}

// 12 kg, $12, 12%, (12) or 12-.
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

bool names_code(std::string_view name, std::size_t digits) {
  std::string letters;
  for (const char byte : name) {
    const auto code = static_cast<unsigned char>(byte);
    if (std::isalpha(code) != 0) letters += static_cast<char>(std::tolower(code));
  }
  for (const std::string_view suffix : {"number", "nummer", "code", "no", "nr"}) {
    if (letters.ends_with(suffix)) letters.resize(letters.size() - suffix.size());
  }
  if (ends_with_any(letters, {"zip", "postal", "plz"})) return true;
  if (letters == "post" && name.size() > letters.size()) return true;
  // `letters` has no accented letters, so teléfono has become telfo.
  const bool is_telephone = letters == "tel" || letters == "cell" || letters.starts_with("phone") ||
                            letters.starts_with("telephone") || letters.starts_with("telefo") ||
                            letters.starts_with("telfo") ||
                            ends_with_any(letters, {"phone", "telefon", "mobile", "mobil", "handy",
                                                    "celular", "msisdn", "whatsapp", "fax"});
  return is_telephone && digits >= kFewestTelephoneDigits;
}

}  // namespace

bool ColumnSurvey::Reading::add(std::string_view cell, uint64_t line, char decimal_mark) {
  const auto number = read_cell_number(cell, decimal_mark);
  if (!number) {
    remember(cell, line, &misfit);
    return false;
  }
  has_fraction = has_fraction || !number->fraction.empty();
  is_grouped = is_grouped || !number->group_mark.empty();
  resembles_code = resembles_code || number->group_mark == "." || number->group_mark == " ";
  return true;
}

void ColumnSurvey::add(std::string_view cell, uint64_t line) {
  if (is_plainly_text_) return;
  ++cells_;
  if (cell[0] != '0' && cell.size() <= kDigitsOfAnyNumber && is_all_digits(cell)) {
    most_digits_ = std::max(most_digits_, cell.size());
    ++numbers_;
    return;
  }
  const bool fits_point = point_.add(cell, line, '.');
  const bool fits_comma = comma_.add(cell, line, ',');
  if (!fits_point && !fits_comma) return add_other(cell, line);
  ++numbers_;
  if (fits_point && fits_comma && cell.find_first_of(".,") != std::string_view::npos) {
    remember(cell, line, &ambiguous_);
  }
}

void ColumnSurvey::add_other(std::string_view cell, uint64_t line) {
  if (equal_ignoring_case(cell, "true") || equal_ignoring_case(cell, "false")) {
    ++booleans_;
  } else if ((cell[0] == '{' || cell[0] == '[') && check_json_document(cell).ok()) {
    ++containers_;
  } else if (is_amount(cell)) {
    ++amounts_;
    remember(cell, line, &amount_);
  }
  // Leading zeros and long ids are meant as text.
  if (!is_all_digits(cell)) remember(cell, line, &other_);
  is_plainly_text_ =
      cells_ >= kCellsToSettleText && std::max({numbers_, booleans_, containers_}) < cells_ / 2;
}

void ColumnSurvey::add_to(DecimalHints* hints) const {
  if (point_.fits() == comma_.fits()) return;
  if (point_.fits() && point_.has_fraction) hints->has_points = true;
  if (comma_.fits() && comma_.has_fraction) hints->has_commas = true;
}

ColumnType ColumnSurvey::type(std::string_view name, const DecimalHints& hints,
                              bool allows_json) const {
  if (is_empty()) return ColumnType::kText;
  if (booleans_ == cells_) return ColumnType::kBoolean;
  if (containers_ == cells_ && allows_json) return ColumnType::kJson;
  if (!has_only_numbers() || names_code(name, most_digits_)) return ColumnType::kText;
  return number_type(hints);
}

ColumnType ColumnSurvey::number_type(const DecimalHints& hints) const {
  const bool fits_point = point_.fits() && hints.given != ',';
  const bool fits_comma = comma_.fits() && hints.given != '.';
  if (!fits_point && !fits_comma) return ColumnType::kText;
  if (fits_point && fits_comma && ambiguous_.line != 0) return settle_ambiguity(hints);
  const Reading& reading = fits_point ? point_ : comma_;
  if (reading.resembles_code && !reading.has_fraction && hints.given == 0 && !hints.has_commas) {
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

CellExample ColumnSurvey::amount_cell() const {
  return (amounts_ + numbers_) * 2 > cells_ ? amount_ : CellExample();
}

CellExample ColumnSurvey::spoiling_cell(char decimal_mark) const {
  if (is_plainly_text_ || numbers_ * 2 < cells_) return {};
  if (!has_only_numbers()) return other_;
  if (decimal_mark != 0) return decimal_mark == '.' ? point_.misfit : comma_.misfit;
  if (point_.fits() || comma_.fits()) return {};
  return point_.misfit.line > comma_.misfit.line ? point_.misfit : comma_.misfit;
}

}  // namespace ashlar::tools
