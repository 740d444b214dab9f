#include "tools/import/row_survey.h"

#include <algorithm>
#include <span>

#include "tools/import/cell_text.h"

namespace ashlar::tools {
namespace {

constexpr std::size_t kMaximumTotalRows = 1'000'000;
constexpr std::string_view kTotalWords =
    " total totals subtotal sum summe gesamt gesamtsumme gesamtergebnis zwischensumme totale "
    "totaal suma summa razem celkem Итого ИТОГО 合計 合计 ";

// Whether the label is no more than a word for totals.
bool names_totals(std::string_view label) {
  take_suffix(&label, ":");
  return is_listed(to_lower(label), kTotalWords) || is_word(label, "grand total");
}

// Whether the row could be about the firm Total. Totals have gaps, or only numbers and averages.
bool is_ordinary(const CsvRow& row, std::size_t width) {
  if (row.cells.size() < width) return false;
  const auto cells = std::span(row.cells).subspan(1, std::max<std::size_t>(width, 1) - 1);
  const auto is_text = [](std::string_view cell) {
    return std::ranges::none_of(cell, is_digit_byte) && !is_missing_marker(cell);
  };
  return !row.cells[0].empty() && !std::ranges::contains(cells, std::string_view()) &&
         (std::ranges::any_of(cells, is_text) || std::ranges::all_of(cells, is_digits));
}

}  // namespace

void RowSurvey::add(const CsvRow& row, CsvColumns* columns) {
  std::size_t first = 0;
  while (row.cells[first].empty()) ++first;
  const std::string_view label = row.cells[first];
  // Among numbers or dates, such a word is no value.
  const bool is_text = !is_digit_byte(label[0]);
  const auto has_word = [&](bool is_last) { return has_listed_word(label, kTotalWords, is_last); };
  bool is_total = is_text && columns->starts_with_values() &&
                  (names_totals(label) || (first == 0 && has_word(false)));
  // After one subtotal, the sums no longer show the next.
  is_total = is_total || (!total_lines_.empty() && has_word(true));
  const RowSums sums = is_total ? RowSums() : columns->survey(row);
  is_total = is_total || (sums.columns > 0 && has_word(sums.terms < 2)) ||
             (sums.terms > (is_text ? 1 : 2) && std::ranges::any_of(row.cells, names_totals));
  if (is_total && total_lines_.size() < kMaximumTotalRows) total_lines_.push_back(row.line);
  is_average_ = is_text && std::ranges::contains(row.cells, std::string_view()) &&
                is_listed(to_lower(label), " average avg mean mittelwert durchschnitt moyenne ");
  last_.label.assign(is_text ? label : "");
  last_.is_ordinary = is_text && is_ordinary(row, width_);
  // Without such a word, the sums must be too many for chance.
  has_sums_ = sums.terms >= (first > 0 && !has_gaps_ ? 2 : sums.columns > 1 ? 3 : 5);
  has_gaps_ = has_gaps_ || first > 0;
  if (row.cells.size() < width_) {
    ++short_rows_;
    if (!row.has_line_end && row.cells.size() != last_.cells) cut_line_ = row.line;
    if (last_.cells + row.cells.size() == width_ + 1 && last_.line + 1 == row.line &&
        ++broken_rows_ == 1)
      broken_line_ = last_.line;
  }
  last_.line = row.line;
  last_.cells = row.cells.size();
  if (++rows_ == 1) first_ = last_;
}

void RowSurvey::finish(const CsvColumns& columns) {
  // Where other rows omit their last cells too, short rows are the table's style.
  if (broken_rows_ * 2 != short_rows_ || short_rows_ == rows_) broken_line_ = 0;
  if (rows_ < 2) return;
  const auto is_total = [&](const EdgeRow& row) {
    return names_totals(row.label) &&
           (!row.is_ordinary || !total_lines_.empty() || columns.may_have_totals());
  };
  if (is_total(first_)) total_lines_.insert(total_lines_.begin(), first_.line);
  if (has_sums_ || is_average_ || is_total(last_)) total_lines_.push_back(last_.line);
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
