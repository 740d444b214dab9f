#include "tools/import/csv_source.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/try.h"
#include "document/json_reader.h"
#include "document/utf8.h"
#include "tools/import/cell_text.h"
#include "tools/import/csv_columns.h"
#include "tools/import/csv_layout.h"
#include "tools/import/csv_rows.h"
#include "tools/import/document_keys.h"
#include "tools/import/key_survey.h"
#include "tools/import/repeated_keys.h"
#include "tools/import/row_survey.h"
#include "tools/input/interrupt.h"

namespace ashlar::tools {
namespace {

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
        row_survey_(named_width_) {}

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
    row_survey_.finish(columns_);
    if (const uint64_t line = row_survey_.bad_line(); line != 0 && !options_.skips_bad)
      return input_->error_at(line, check_surveyed_row(line).message());
    ASHLAR_TRY(settle_key(ids));
    ASHLAR_TRY_ASSIGN(const uint64_t repeats,
                      std::exchange(given_ids_, {}).count_distant_repeats());
    may_merge_ids_ = may_merge_ids_ || repeats > 0;
    ASHLAR_TRY(columns_.choose_types(*input_, key_columns_));
    if (has_word_ids_ && key_columns_.size() == 1 && !columns_.is_text(key_columns_[0]))
      may_merge_ids_ = true;  // Jan 5, 2025 and January 5, 2025
    return restart();
  }

  Status restart() override {
    rows_ = std::make_unique<DataRows>(*input_, layout_, options_.quoting);
    return input_->rewind();
  }

  Result<bool> next(SourceEntry* read) override {
    ASHLAR_TRY_ASSIGN(const bool found, rows_->next(&row_));
    if (!found) return false;
    read->line = row_.line;
    read->problem = check_row(*rows_);
    if (read->problem.ok() && options_.skips_bad) read->problem = check_surveyed_row(row_.line);
    // A row that the survey skipped stays bad, even if the rows are numbered after all.
    if (read->problem.ok()) {
      read->problem = check_key(options_.skips_bad ? layout_.key_columns : key_columns_);
    }
    if (!read->problem.ok()) return true;
    read->entry.value.clear();
    if (!columns_.append_document(row_, &read->entry.value)) {
      return input_->error_at(row_.line, "the file has changed while it was being read");
    }
    // Only JSON in a cell can make a document too deep.
    if (layout_.is_export) read->problem = check_json_document(read->entry.value);
    read->is_numbered = key_columns_.empty();
    read->entry.key = read->is_numbered ? options_.key_prefix : make_key();
    return true;
  }

  bool makes_keys() const override { return true; }
  bool can_restart() const override { return true; }
  bool has_checked_rows() const override { return !layout_.is_export; }
  bool guesses_keys() const override { return options_.key_field.empty() && !key_columns_.empty(); }
  bool has_distinct_keys() const override {
    return key_columns_.empty() || (key_columns_.size() == 1 && !may_merge_ids_);
  }

 private:
  bool is_empty(std::size_t column) const {
    return column >= row_.cells.size() || columns_.is_null(row_.cells[column]);
  }

  std::string make_key() {
    parts_.resize(key_columns_.size());
    for (std::size_t at = 0; at < parts_.size(); ++at)
      parts_[at] = columns_.key_text(row_.cells[key_columns_[at]], key_columns_[at]);
    return keys_.from_parts(layout_.header[key_columns_[0]], parts_);
  }

  Status survey_key(KeySurvey* ids) {
    const std::size_t column = key_columns_[0];
    if (is_empty(column)) {
      ids->add_missing(row_.line);
      return {};
    }
    const std::string_view id = columns_.text_of(row_.cells[column]);
    // 1 and 1.0 make the same key.
    if (!may_merge_ids_ && count_digits(id) < id.size()) {
      has_word_ids_ = true;
      may_merge_ids_ = to_lower(id[0]) < 'a' || to_lower(id[0]) > 'z';
    }
    if (guesses_keys()) return ids->add(id, row_.line);
    may_merge_ids_ = may_merge_ids_ || given_ids_.add(id);
    return {};
  }

  Status settle_key(const KeySurvey& ids) {
    if (!ids.is_usable()) {
      on_note_(ids.note(layout_.header[key_columns_[0]]));
      key_columns_.clear();
    } else if (ids.first_missing_line() != 0) {
      return input_->error_at(ids.first_missing_line(), empty_key(key_columns_[0]).message());
    }
    return {};
  }

  Status survey_row(const DataRows& rows, KeySurvey* ids) {
    Status problem = check_row(rows);
    if (problem.ok() && (options_.skips_bad || !guesses_keys())) problem = check_key(key_columns_);
    if (!problem.ok()) {
      return options_.skips_bad ? Status() : input_->error_at(row_.line, problem.message());
    }
    if (key_columns_.size() == 1) ASHLAR_TRY(survey_key(ids));
    if (options_.keeps_all_rows || layout_.is_typed) {
      columns_.survey(row_);
    } else {
      row_survey_.add(row_, &columns_);
    }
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
    return check_ids();
  }

  Status check_ids() const {
    for (const std::size_t column : layout_.key_columns) {
      if (column >= row_.cells.size() || !looks_rounded(row_.cells[column]) || layout_.is_typed ||
          find_name(options_.text_columns, layout_.header[column]))
        continue;
      return rounded_id_error(row_.cells[column]);
    }
    return {};
  }

  Status check_surveyed_row(uint64_t line) const {
    const std::string_view problem = row_survey_.problem(line);
    return problem.empty() ? Status()
                           : bad_row(fmt::format("{}, store it with --all-rows", problem));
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

  const std::unique_ptr<TextInput> input_;
  const SourceOptions options_;
  const OnNote on_note_;
  const CsvLayout layout_;
  const std::size_t named_width_;
  CsvColumns columns_;
  KeyMaker keys_;
  std::vector<std::size_t> key_columns_;  // empty: the rows are numbered
  RepeatedKeys given_ids_;                // of --key, during the survey
  bool has_word_ids_ = false;
  bool may_merge_ids_ = false;      // two rows may have one key
  std::vector<std::string> parts_;  // of the last key
  RowSurvey row_survey_;
  std::unique_ptr<DataRows> rows_;  // the pass after the survey
  CsvRow row_;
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
