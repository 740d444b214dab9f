#include "tools/import/row_survey.h"

#include <algorithm>

#include "tools/import/cell_text.h"

namespace ashlar::tools {
namespace {

constexpr std::size_t kMaximumTotalRows = 1'000'000;
constexpr std::string_view kTotalWords =
    " total totals subtotal sum summe gesamt gesamtsumme gesamtergebnis zwischensumme totale "
    "totaal "
    "suma summa razem celkem Итого 合計 合计 ";

// Whether the label is no more than a word for totals.
bool names_totals(std::string_view label) {
  take_suffix(&label, ":");
  return is_listed(to_lower(label), kTotalWords) || is_word(label, "grand total");
}

}  // namespace

void RowSurvey::add(const CsvRow& row, CsvColumns* columns) {
  std::size_t first = 0;
  while (row.cells[first].empty()) ++first;
  const std::string_view label = row.cells[first];
  // Among numbers or dates, such a word is no value.
  const bool is_text = !is_digit_byte(label[0]);
  bool is_total = is_text && (columns->starts_with_values() || !total_lines_.empty()) &&
                  (names_totals(label) || (first == 0 && columns->starts_with_values() &&
                                           has_listed_word(label, kTotalWords)));
  const RowSums sums = is_total ? RowSums() : columns->survey(row);
  is_total = is_total || (sums.columns > 0 && has_listed_word(label, kTotalWords));
  if (is_total && total_lines_.size() < kMaximumTotalRows) total_lines_.push_back(row.line);
  if (++rows_ == 1 && names_totals(label)) first_total_line_ = row.line;
  // Without such a word, the sums must be too many for chance.
  has_sums_ = sums.terms >= (first > 0 && !has_gaps_ ? 2 : sums.columns > 1 ? 3 : 5);
  has_gaps_ = has_gaps_ || first > 0;
  label_.assign(is_text ? label : "");
  if (row.cells.size() < width_) {
    ++short_rows_;
    if (!row.has_line_end && row.cells.size() != cells_) cut_line_ = row.line;
    if (cells_ + row.cells.size() == width_ + 1 && line_ + 1 == row.line && ++broken_rows_ == 1)
      broken_line_ = line_;
  }
  line_ = row.line;
  cells_ = row.cells.size();
}

void RowSurvey::finish() {
  // Where other rows omit their last cells too, short rows are the table's style.
  if (broken_rows_ * 2 != short_rows_ || short_rows_ == rows_) broken_line_ = 0;
  if (rows_ < 2) return;
  if (first_total_line_ != 0) total_lines_.insert(total_lines_.begin(), first_total_line_);
  if (has_sums_ || names_totals(label_)) total_lines_.push_back(line_);
}

uint64_t RowSurvey::bad_line() const {
  return !total_lines_.empty() ? total_lines_[0] : broken_line_ != 0 ? broken_line_ : cut_line_;
}

std::string_view RowSurvey::problem(uint64_t line) const {
  if (!total_lines_.empty() && std::ranges::binary_search(total_lines_, line))
    return "the row looks like totals, not like data; remove it";
  if (broken_line_ != 0 && line - broken_line_ < 2)
    return "the row seems to be broken into two lines; put a cell with a line break in quotes";
  if (line == cut_line_)
    return "the last row has too few cells and no line end, so the file may be cut off; complete "
           "it";
  return "";
}

}  // namespace ashlar::tools
