#include "tools/import/csv_source.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "base/try.h"
#include "document/utf8.h"
#include "tools/import/csv_columns.h"
#include "tools/import/csv_layout.h"
#include "tools/import/csv_parser.h"
#include "tools/import/document_keys.h"
#include "tools/io/interrupt.h"
#include "tools/io/units.h"

namespace ashlar::tools {
namespace {

constexpr std::size_t kMostRowBytes = std::size_t{64} << 20;

bool names_totals(std::string_view cell) {
  constexpr std::array<std::string_view, 7> kWords = {"total", "totals", "grand total", "subtotal",
                                                      "sum",   "summe",  "gesamt"};
  if (cell.ends_with(':')) cell.remove_suffix(1);
  return std::ranges::any_of(kWords, [&](auto word) { return equal_ignoring_case(cell, word); });
}

// The number of cells up to the last one that is not empty.
template <typename Cell>
std::size_t filled_width(const std::vector<Cell>& cells) {
  std::size_t width = cells.size();
  while (width > 0 && cells[width - 1].empty()) --width;
  return width;
}

// One pass over the rows after the header, without the empty ones.
class DataRows {
 public:
  DataRows(TextInput& input, const CsvLayout& layout)
      : input_(input), layout_(layout), parser_(layout.delimiter) {}

  Result<bool> next(CsvRow* row) {
    while (true) {
      ASHLAR_TRY_ASSIGN(const bool found, next_row(row));
      if (!found) return false;
      if (row->line <= layout_.header_line) continue;
      if (!row->problem.empty()) return true;
      // Joined files repeat their header.
      const std::size_t width = filled_width(row->cells);
      if (width != 1) is_below_gap_ = width == 0;
      if (width > 0 && !std::ranges::equal(row->cells, layout_.header)) return true;
    }
  }

  // Whether the last row has only its first cell, like all rows since an empty one.
  bool is_below_gap() const { return is_below_gap_; }

 private:
  Result<bool> next_row(CsvRow* row) {
    ReadBuffer& buffer = input_.buffer();
    while (!buffer.view().empty() || !buffer.has_ended()) {
      if (const std::size_t length = parser_.parse(buffer.view(), buffer.has_ended(), row)) {
        buffer.consume(length);
        return true;
      }
      if (buffer.view().size() > kMostRowBytes) {
        return Status::too_large(
            fmt::format("{}, line {}, the row has more than 64 MiB; is a quote not closed?",
                        input_.name(), parser_.line()));
      }
      // Doubling keeps the repeated parsing of a long row linear.
      ASHLAR_TRY(buffer.fill(std::min(buffer.view().size() * 2, kMostRowBytes) + 1));
    }
    return false;
  }

  TextInput& input_;
  const CsvLayout& layout_;
  CsvParser parser_;
  bool is_below_gap_ = false;
};

class CsvSource : public EntrySource {
 public:
  CsvSource(std::unique_ptr<TextInput> input, SourceOptions options, OnNote on_note,
            CsvLayout layout)
      : input_(std::move(input)),
        options_(std::move(options)),
        on_note_(std::move(on_note)),
        layout_(std::move(layout)),
        named_width_(filled_width(layout_.header)),
        columns_(layout_, options_, on_note_),
        keys_(options_, on_note_),
        rows_(*input_, layout_) {}

  Status survey() {
    ASHLAR_TRY(input_->allow_rewind());
    for (DataRows rows(*input_, layout_);;) {
      if (interrupted()) return interrupted_error();
      ASHLAR_TRY_ASSIGN(const bool found, rows.next(&row_));
      if (!found) break;
      ASHLAR_TRY(survey_row(rows));
    }
    ASHLAR_TRY(columns_.choose_types(*input_));
    report_doubts();
    return input_->rewind();
  }

  Result<bool> next(SourceEntry* read) override {
    ASHLAR_TRY_ASSIGN(const bool found, rows_.next(&row_));
    if (!found) return false;
    read->line = row_.line;
    read->problem = check_row(rows_);
    if (!read->problem.ok()) return true;
    // Only JSON in a cell can make a document too deep.
    read->entry.is_document = !layout_.is_export;
    read->entry.value.clear();
    if (!columns_.append_document(row_, &read->entry.value)) {
      return input_->error_at(row_.line, "the file has changed while it was being read");
    }
    const auto column = layout_.key_column;
    read->entry.key =
        column ? keys_.from_field(layout_.header[*column], columns_.text_of(row_.cells[*column]))
               : keys_.next_number();
    return true;
  }

  bool makes_keys() const override { return true; }

 private:
  Status survey_row(const DataRows& rows) {
    const bool is_total = !row_.cells.empty() && names_totals(row_.cells[0]);
    // Among numbers, such a word is no value.
    if (is_total && columns_.starts_with_numbers() && first_total_line_ == 0) {
      first_total_line_ = row_.line;
    }
    if (const Status problem = check_row(rows); !problem.ok()) {
      return options_.skips_bad ? Status() : input_->error_at(row_.line, problem.message());
    }
    columns_.survey(row_);
    if (row_.cells.size() < named_width_ && ++short_rows_ == 1) first_short_line_ = row_.line;
    last_total_line_ = is_total ? row_.line : 0;
    return {};
  }

  Status check_row(const DataRows& rows) const {
    if (!row_.problem.empty()) return Status::invalid_argument(std::string(row_.problem));
    if (!::ashlar::is_utf8(row_.text)) {
      return Status::invalid_argument(
          input_->encoding_problem(row_.text[first_invalid_utf8(row_.text)]));
    }
    const std::vector<std::string_view>& cells = row_.cells;
    if (const std::size_t width = filled_width(cells); width > layout_.header.size()) {
      return bad_row(
          fmt::format("the row has {} cells, but the header has {}; put a cell that "
                      "contains the delimiter in double quotes",
                      width, layout_.header.size()));
    }
    if (cells.size() == 1 && named_width_ > 1) {
      return bad_row(fmt::format("{} is not a row of {} cells; remove the line",
                                 quoted_excerpt(cells[0]), named_width_));
    }
    // Spreadsheets pad a note below the table with empty cells.
    if (rows.is_below_gap() && named_width_ > 2 && cells[0].find(' ') != std::string_view::npos) {
      return bad_row(fmt::format("{} looks like a note, not like data; remove the line",
                                 quoted_excerpt(cells[0])));
    }
    if (first_total_line_ != 0 && row_.line >= first_total_line_ && names_totals(cells[0])) {
      return bad_row("the row looks like totals, not like data; remove it");
    }
    const auto key = layout_.key_column;
    if (key && (*key >= cells.size() || columns_.is_null(cells[*key]))) {
      return bad_row(
          fmt::format("the key column {} is empty; remove the row if it holds units or notes, "
                      "choose another column with --key FIELD",
                      quoted_excerpt(layout_.header[*key])));
    }
    return {};
  }

  Status bad_row(std::string problem) const {
    if (!options_.skips_bad) problem += ", or leave such rows out with --skip-bad";
    return Status::invalid_argument(std::move(problem));
  }

  void report_doubts() const {
    if (short_rows_ > 0) {
      on_note_(
          fmt::format("warning: {} fewer cells than the header, first in line {}; the missing "
                      "cells are stored as null",
                      human_count(short_rows_, "row has", "rows have"), first_short_line_));
    }
    if (last_total_line_ != 0) {
      on_note_(
          fmt::format("warning: line {} looks like a row of totals, and is stored like the "
                      "others",
                      last_total_line_));
    }
  }

  const std::unique_ptr<TextInput> input_;
  const SourceOptions options_;
  const OnNote on_note_;
  const CsvLayout layout_;
  const std::size_t named_width_;
  CsvColumns columns_;
  KeyMaker keys_;
  DataRows rows_;  // the second pass
  CsvRow row_;
  uint64_t short_rows_ = 0;
  uint64_t first_short_line_ = 0;
  uint64_t first_total_line_ = 0;  // rows of totals are bad from here on
  uint64_t last_total_line_ = 0;   // the last row, if it might be totals
};

}  // namespace

Result<std::unique_ptr<EntrySource>> open_csv_source(std::unique_ptr<TextInput> input,
                                                     SourceOptions options, OnNote on_note) {
  ASHLAR_TRY_ASSIGN(CsvLayout layout, find_csv_layout(*input, options, on_note));
  auto source = std::make_unique<CsvSource>(std::move(input), std::move(options),
                                            std::move(on_note), std::move(layout));
  ASHLAR_TRY(source->survey());
  return std::unique_ptr<EntrySource>(std::move(source));
}

}  // namespace ashlar::tools
