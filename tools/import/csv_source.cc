#include "tools/import/csv_source.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "base/ascii.h"
#include "base/try.h"
#include "document/utf8.h"
#include "tools/format/units.h"
#include "tools/import/csv_columns.h"
#include "tools/import/csv_layout.h"
#include "tools/import/csv_rows.h"
#include "tools/import/document_keys.h"
#include "tools/import/key_survey.h"
#include "tools/input/interrupt.h"

namespace ashlar::tools {
namespace {

bool names_totals(std::string_view cell) {
  constexpr std::array<std::string_view, 7> kWords = {"total", "totals", "grand total", "subtotal",
                                                      "sum",   "summe",  "gesamt"};
  if (cell.ends_with(':')) cell.remove_suffix(1);
  return std::ranges::any_of(kWords, [&](auto word) { return is_word(cell, word); });
}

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
        key_columns_(layout_.key_columns),
        rows_(*input_, layout_, options_.quoting) {}

  Status survey() {
    ASHLAR_TRY(input_->allow_rewind());
    DataRows rows(*input_, layout_, options_.quoting);
    KeySurvey ids;
    while (true) {
      if (interrupted()) return interrupted_error();
      ASHLAR_TRY_ASSIGN(const bool found, rows.next(&row_));
      if (!found) break;
      ASHLAR_TRY(survey_row(rows, &ids));
    }
    for (const std::string& warning : rows.warnings()) on_note_(warning);
    ASHLAR_TRY(settle_key(ids));
    ASHLAR_TRY(columns_.choose_types(
        *input_, layout_.is_export && key_columns_ == std::vector<std::size_t>{0}));
    report_doubts();
    return input_->rewind();
  }

  Result<bool> next(SourceEntry* read) override {
    ASHLAR_TRY_ASSIGN(const bool found, rows_.next(&row_));
    if (!found) keys_.finish();
    if (!found) return false;
    read->line = row_.line;
    read->problem = check_row(rows_);
    // A row that the survey skipped stays bad, even if the rows are numbered after all.
    if (read->problem.ok()) {
      read->problem = check_key(options_.skips_bad ? layout_.key_columns : key_columns_);
    }
    if (!read->problem.ok()) return true;
    // Only JSON in a cell can make a document too deep.
    read->entry.is_document = !layout_.is_export;
    read->entry.value.clear();
    if (!columns_.append_document(row_, &read->entry.value)) {
      return input_->error_at(row_.line, "the file has changed while it was being read");
    }
    read->is_numbered = key_columns_.empty();
    read->entry.key = read->is_numbered ? options_.key_prefix : make_key();
    return true;
  }

  bool makes_keys() const override { return true; }

 private:
  bool guesses_key() const { return options_.key_field.empty() && !key_columns_.empty(); }
  bool is_empty(std::size_t column) const {
    return column >= row_.cells.size() || columns_.is_null(row_.cells[column]);
  }

  std::string make_key() {
    std::string id;
    for (const std::size_t& column : key_columns_) {
      append_key_part(columns_.text_of(row_.cells[column]), &column == &key_columns_.back(), &id);
    }
    const std::string& field = layout_.header[key_columns_[0]];
    return keys_.from_field(field, id, find_name(options_.text_columns, field).has_value());
  }

  Status survey_key(KeySurvey* ids) const {
    const std::size_t column = key_columns_[0];
    if (!is_empty(column)) return ids->add(columns_.text_of(row_.cells[column]), row_.line);
    ids->add_missing(row_.line);
    return {};
  }

  Status settle_key(const KeySurvey& ids) {
    if (!ids.is_usable()) {
      on_note_(ids.warning(layout_.header[key_columns_[0]]));
      key_columns_.clear();
    } else if (ids.first_missing_line() != 0) {
      return input_->error_at(ids.first_missing_line(), empty_key(key_columns_[0]).message());
    }
    return {};
  }

  Status survey_row(const DataRows& rows, KeySurvey* ids) {
    const bool is_total = !row_.cells.empty() && names_totals(row_.cells[0]);
    // Among numbers, such a word is no value.
    if (is_total && columns_.starts_with_numbers() && first_total_line_ == 0) {
      first_total_line_ = row_.line;
    }
    Status problem = check_row(rows);
    if (problem.ok() && (options_.skips_bad || !guesses_key())) problem = check_key(key_columns_);
    if (!problem.ok()) {
      return options_.skips_bad ? Status() : input_->error_at(row_.line, problem.message());
    }
    if (guesses_key()) ASHLAR_TRY(survey_key(ids));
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
    return {};
  }

  Status check_key(const std::vector<std::size_t>& columns) const {
    for (const std::size_t column : columns) {
      if (is_empty(column)) return empty_key(column);
    }
    return {};
  }

  Status empty_key(std::size_t column) const {
    return bad_row(
        fmt::format("the key column {} is empty; remove the row if it holds units or notes, "
                    "choose other keys with --key FIELD or --number",
                    quoted_excerpt(layout_.header[column])));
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
  std::vector<std::size_t> key_columns_;  // empty: the rows are numbered
  DataRows rows_;                         // the second pass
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
