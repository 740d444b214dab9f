#include "tools/import/csv_layout.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <iterator>
#include <map>
#include <ranges>
#include <span>
#include <tuple>
#include <utility>

#include "base/try.h"
#include "document/json_number.h"
#include "document/utf8.h"
#include "tools/format/csv_text.h"
#include "tools/import/cell_number.h"
#include "tools/import/cell_shape.h"
#include "tools/import/cell_text.h"
#include "tools/import/csv_parser.h"
#include "tools/import/document_keys.h"

namespace ashlar::tools {
namespace {

constexpr std::size_t kSampleRows = 100;
constexpr std::size_t kMostWideTitleRows = 5;
// In order of preference: a rarer character is less likely to split every row evenly by chance.
constexpr std::string_view kDelimiters = "\t;,|";
constexpr std::string_view kDelimiterHint = "sep=";  // Excel's, alone in the first line

struct SampleRow {
  uint64_t line = 0;
  std::vector<std::string> cells;
  std::vector<CellShape> shapes;
  std::size_t filled = 0;  // cells that are not empty
  bool names_key = false;
  bool starts_quoted = false;
};

// The first rows that are not empty, as one delimiter splits them.
struct TableSample {
  char delimiter = ',';
  std::vector<SampleRow> rows;
  std::size_t width = 0;  // the most frequent number of cells
  std::size_t rows_of_width = 0;
};

void measure_width(TableSample* sample) {
  std::map<std::size_t, std::size_t> rows_by_width;
  for (const SampleRow& row : sample->rows) ++rows_by_width[row.cells.size()];
  for (const auto& [width, rows] : rows_by_width) {
    // Lines of one cell may be a long title.
    if (rows < sample->rows_of_width && sample->width > 1) continue;
    sample->width = width;
    sample->rows_of_width = rows;
  }
}

TableSample sample_table(const ReadBuffer& buffer, char delimiter, uint64_t first_line,
                         const SourceOptions& options) {
  TableSample sample;
  sample.delimiter = delimiter;
  CsvParser parser(delimiter, options.quoting != Quoting::kNone);
  CsvRow row;
  for (std::string_view text = buffer.view(); !text.empty() && sample.rows.size() < kSampleRows;) {
    const std::size_t length = parser.parse(text, buffer.has_ended(), &row);
    if (length == 0) break;
    text.remove_prefix(length);
    const auto empty = static_cast<std::size_t>(std::ranges::count(row.cells, std::string_view()));
    if (row.line < first_line || empty == row.cells.size()) continue;
    SampleRow& kept = sample.rows.emplace_back();
    kept.line = row.line;
    kept.starts_quoted = row.is_quoted[0];
    kept.cells.assign(row.cells.begin(), row.cells.end());
    std::ranges::transform(row.cells, std::back_inserter(kept.shapes), shape_of_cell);
    kept.filled = row.cells.size() - empty;
    kept.names_key = find_key_field(kept.cells, options.key_field).has_value();
  }
  measure_width(&sample);
  return sample;
}

auto plausibility(const TableSample& sample) {
  const bool splits = sample.width > 1;
  const bool names_key = std::ranges::any_of(
      sample.rows, [](const SampleRow& row) { return row.names_key && row.cells.size() > 1; });
  return std::tuple(names_key, splits ? sample.rows_of_width : 0,
                    sample.delimiter == ',' && !splits);
}

char hinted_delimiter(std::string_view text) {
  const std::string_view line = text.substr(0, text.find_first_of("\r\n"));
  return line.starts_with(kDelimiterHint) && line.size() == kDelimiterHint.size() + 1 ? line.back()
                                                                                      : '\0';
}

TableSample best_sample(const ReadBuffer& buffer, const SourceOptions& options) {
  const char hinted = hinted_delimiter(buffer.view());
  const uint64_t first_line = std::max<uint64_t>(options.header_line, hinted != 0 ? 2 : 1);
  const char known = options.delimiter != 0 ? options.delimiter : hinted;
  std::vector<TableSample> samples;
  for (const char delimiter : known != 0 ? std::string_view(&known, 1) : kDelimiters) {
    samples.push_back(sample_table(buffer, delimiter, first_line, options));
  }
  TableSample& best = *std::ranges::max_element(samples, {}, plausibility);
  // Where the comma is decimal, a table of one column has no semicolon to show it.
  if (known == 0 && options.column_names.empty() && best.delimiter == ',' && best.width == 2 &&
      best.rows[0].cells.size() == 1) {
    TableSample& whole = samples[kDelimiters.find(';')];
    const auto is_number = [](const SampleRow& row) {
      return read_cell_number(row.cells[0], ',').has_value();
    };
    if (whole.rows.size() == best.rows.size() &&
        std::ranges::all_of(whole.rows | std::views::drop(1), is_number))
      return std::move(whole);
  }
  return std::move(best);
}

std::size_t used_columns(const TableSample& sample) {
  std::size_t used = 0;
  for (std::size_t column = 0; column < sample.width; ++column) {
    used += std::ranges::any_of(sample.rows, [&](const SampleRow& row) {
      return column < row.cells.size() && !row.cells[column].empty();
    });
  }
  return used;
}

// Years are common as column names.
bool looks_like_data(const std::string& cell) {
  const bool is_year = cell.size() == 4 && (cell.starts_with("19") || cell.starts_with("20"));
  return !is_year && spell_number(cell).has_value();
}

// Whether some column has only numbers in `rows`.
bool has_number_column(std::span<const SampleRow> rows, std::size_t width) {
  for (std::size_t column = 0; column < width && !rows.empty(); ++column) {
    const auto has_number = [&](const SampleRow& row) {
      return column < row.cells.size() &&
             (read_cell_number(row.cells[column], '.') || read_cell_number(row.cells[column], ','));
    };
    if (std::ranges::all_of(rows, has_number)) return true;
  }
  return false;
}

bool has_gap_between(const SampleRow& row, const SampleRow& next) {
  uint64_t last_line = row.line;
  for (const std::string& cell : row.cells) {
    last_line += static_cast<uint64_t>(std::ranges::count(cell, '\n'));
  }
  return next.line > last_line + 1;
}

// A title such as "Customers, March 2024" can be as wide as the table. A row after the first full
// one is the header if it has no numbers and shows two of three signs. Null if there is none.
const SampleRow* header_below_wide_title(std::span<const SampleRow> rows, std::size_t used) {
  for (std::size_t at = 1; at + 1 < rows.size() && at <= kMostWideTitleRows; ++at) {
    const SampleRow& row = rows[at];
    if (row.filled < used || std::ranges::any_of(row.cells, looks_like_data)) continue;
    const std::array signs = {
        row.names_key, has_gap_between(rows[at - 1], row) && !has_gap_between(row, rows[at + 1]),
        has_number_column(rows.subspan(at + 1), row.cells.size()) &&
            !has_number_column(rows.subspan(at), row.cells.size())};
    if (std::ranges::count(signs, true) >= 2) return &row;
  }
  return nullptr;
}

bool is_comment_row(const SampleRow& row) {
  return row.cells[0].starts_with("# ");
}

// How the cells of a row compare with the columns below them.
struct Resemblance {
  bool is_data() const { return !has_label && !values.empty(); }
  bool may_be_data() const { return !has_label && has_weak_sign; }

  bool has_label = false;           // such as a word above numbers
  std::vector<std::size_t> values;  // the columns with a date above dates, for example
  bool has_weak_sign = false;       // any of those, initials above initials, or a word that recurs
};

void compare_cell(const SampleRow& row, std::size_t column, std::span<const SampleRow> below,
                  Resemblance* found) {
  using enum CellShape::Kind;
  const CellShape& shape = row.shapes[column];
  if (shape.kind == kMissing) return;
  const auto is_numeric = [](const CellShape& of) {
    return of.kind == kYear || of.kind == kNumber;
  };
  const auto is_word = [](const CellShape& of) {
    return of.kind == kText || of.kind == kInitials || of.kind == kCode;
  };
  std::size_t cells = 0;
  std::size_t alike = 0;
  std::size_t unlike = 0;
  for (const SampleRow& other : below) {
    if (column >= other.cells.size() || other.shapes[column].kind == kMissing) continue;
    const CellShape& theirs = other.shapes[column];
    ++cells;
    alike += theirs == shape;
    unlike += theirs != shape && !is_word(theirs) && !(is_numeric(theirs) && is_numeric(shape));
    // A header may be repeated as a whole.
    if (other.cells[column] == row.cells[column] && other.cells[0] != row.cells[0])
      found->has_weak_sign = true;
  }
  if (cells > 0 && unlike == cells) found->has_label = true;
  const bool fits = below.empty() ? !is_word(shape) && shape.kind != kYear : alike * 2 > cells;
  if (!fits || shape.kind == kText) return;
  // A header may be user1,user2 above such names.
  const bool is_series =
      shape.kind == kCode && ((column > 0 && row.shapes[column - 1] == shape) ||
                              (column + 1 < row.shapes.size() && row.shapes[column + 1] == shape));
  if (is_series) return;
  found->has_weak_sign = true;
  if (shape.kind != kInitials) found->values.push_back(column);
}

Resemblance resemblance_of(const SampleRow& row, const TableSample& sample) {
  const std::span below(&row + 1, sample.rows.data() + sample.rows.size());
  Resemblance found;
  for (std::size_t column = 0; column < row.cells.size(); ++column)
    compare_cell(row, column, below, &found);
  return found;
}

// A header may number its columns: id,1,2,3.
bool has_numbered_columns(const SampleRow& row, std::size_t key_column,
                          const std::vector<std::size_t>& values) {
  return std::ranges::all_of(values, [&](std::size_t column) {
    const CellShape::Kind kind = row.shapes[column].kind;
    const bool is_numbered = kind == CellShape::Kind::kNumber || kind == CellShape::Kind::kYear ||
                             kind == CellShape::Kind::kCode;
    return column > key_column && is_numbered && (values.size() > 1 || key_column == 0);
  });
}

// Whether a cell such as ID or key is a value in its row, like Indonesia's code.
bool has_key_name_as_value(const SampleRow& row, const TableSample& sample) {
  const std::size_t column = find_key_field(row.cells, "").value_or(0);
  // A file that begins with `id` has a header, also if that names its other columns by dates.
  if (&row == sample.rows.data() && (row.cells[0] == "id" || row.cells[0] == "_id")) return false;
  const Resemblance resemblance = resemblance_of(row, sample);
  if (!resemblance.has_label && !has_numbered_columns(row, column, resemblance.values)) return true;
  if (&row == sample.rows.data()) return false;
  const SampleRow& above = *std::prev(&row);
  if (above.cells.size() != row.cells.size() || above.cells[column].empty() ||
      is_comment_row(above) || has_gap_between(above, row))
    return false;
  if (above.cells[0].empty()) return !resemblance.has_label || resemblance.has_weak_sign;
  return above.filled > 1 && resemblance.may_be_data();
}

// Whether nothing shows that `row` is a header, as opposed to data below the row before it.
bool may_be_first_data(const SampleRow& row, const TableSample& sample) {
  const auto at = static_cast<std::size_t>(&row - sample.rows.data());
  if (at == 0 || row.names_key) return false;
  const std::span rows(sample.rows);
  if (is_comment_row(rows[at - 1]) || has_gap_between(rows[at - 1], row)) return false;
  return has_number_column(rows.subspan(at), row.cells.size()) ||
         !has_number_column(rows.subspan(at + 1), row.cells.size());
}

// pandas leaves the names of its index columns empty, and R's write.table omits the first name.
bool is_partial_header(const SampleRow& row, const SampleRow& next) {
  const bool is_above_numbers = row.filled > 1 && std::ranges::any_of(next.cells, looks_like_data);
  if (row.cells.size() != next.cells.size()) {
    return row.starts_quoted && is_above_numbers && row.cells.size() + 1 == next.cells.size();
  }
  const auto is_empty = [](const std::string& cell) { return cell.empty(); };
  return is_above_numbers || std::ranges::is_partitioned(row.cells, is_empty);
}

// Titles, comments and group names mostly have fewer cells than the table. The header is then no
// later than the first full row; the name of the key column decides among those before.
const SampleRow& find_header(const TableSample& sample) {
  const std::size_t used = used_columns(sample);
  const auto full = std::ranges::find_if(sample.rows, [&](const SampleRow& row) {
    return row.filled >= used && !is_comment_row(row);
  });
  const auto end = full == sample.rows.end() ? full : full + 1;
  const auto rank = [&](const SampleRow& row) {
    const bool is_wide = row.cells.size() >= sample.width &&
                         row.filled >= std::min<std::size_t>(used, 2) && row.filled + 1 >= used;
    return std::pair(row.names_key, is_wide && !is_comment_row(row));
  };
  const SampleRow& best = *std::ranges::max_element(sample.rows.begin(), end, {}, rank);
  if (best.names_key) return best;
  const SampleRow* const later = header_below_wide_title({full, sample.rows.end()}, used);
  if (later != nullptr) return *later;
  if (!may_be_first_data(best, sample)) return best;
  const SampleRow& previous = *std::prev(&best);
  return is_partial_header(previous, best) ? previous : best;
}

Status check_header(const SampleRow& header, const Resemblance& resemblance, const TextInput& input,
                    const SourceOptions& options) {
  for (const std::string& name : header.cells) {
    if (const std::size_t bad = first_invalid_utf8(name); bad < name.size()) {
      return input.error_at(header.line, input.encoding_problem(name[bad]));
    }
    if (name.find('\0') != std::string::npos) {
      return input.error_at(header.line,
                            "the header has zero bytes; if the file is UTF-16, give --encoding "
                            "utf-16le or --encoding utf-16be");
    }
  }
  if (options.header_line != 0 || header.names_key) return {};
  if (std::ranges::none_of(header.cells, looks_like_data) && !resemblance.is_data()) return {};
  return input.error_at(
      header.line,
      "the row looks like data, not like a CSV header; name the columns with --columns "
      "id,name,… or give the header's line with --header LINE");
}

// R's write.table puts a quoted row name before each row, but nothing before the header.
bool omits_first_name(const SampleRow& header, const TableSample& sample) {
  const std::span rows(&header + 1, sample.rows.data() + sample.rows.size());
  return !rows.empty() && header.starts_quoted &&
         std::ranges::all_of(rows, [&](const SampleRow& row) {
           return row.starts_quoted && row.cells.size() == header.cells.size() + 1 &&
                  !row.cells.back().empty();
         });
}

// Whether the row is names, such as Ione,Rome, above more names, and none is usual in a header.
bool is_row_of_names(const SampleRow& row, const TableSample& sample) {
  constexpr std::string_view kUsualWords =
      " address answer artist author brand category city class code color colour column comment "
      "company country customer date department description email employee english field first "
      "genre group "
      "item kind label land language last location manager nachname name nom nombre note notes "
      "origin ort owner place "
      "product question region role source species stadt state status subject surname target task "
      "team term text title town type user value vorname word ";
  const auto is_name = [](const std::string& cell) {
    return cell.size() < 2 || (to_lower(cell[0]) != cell[0] && to_upper(cell[1]) != cell[1]) ||
           is_missing_marker(cell);
  };
  const auto is_usual = [&](const std::string& cell) { return has_listed_word(cell, kUsualWords); };
  const std::span rows(&row, sample.rows.data() + sample.rows.size());
  return rows.size() > 1 && row.filled > 1 && std::ranges::none_of(row.cells, is_usual) &&
         std::ranges::all_of(
             rows, [&](const SampleRow& each) { return std::ranges::all_of(each.cells, is_name); });
}

bool is_doubtful_header(const SampleRow& header, const Resemblance& resemblance,
                        const TableSample& sample) {
  if (&header != sample.rows.data()) return may_be_first_data(header, sample);
  return !header.names_key && (resemblance.may_be_data() || !resemblance.values.empty() ||
                               (!resemblance.has_label && is_row_of_names(header, sample)));
}

Status read_header(const TableSample& sample, const TextInput& input, const SourceOptions& options,
                   const OnNote& on_note, CsvLayout* layout) {
  const uint64_t wanted = options.header_line;
  if (sample.rows.empty() || (wanted != 0 && sample.rows[0].line != wanted)) {
    return input.error_at(std::max<uint64_t>(wanted, 1),
                          "no CSV header can be read here; check its quotes, or give its line "
                          "with --header LINE");
  }
  const SampleRow& header = wanted != 0 ? sample.rows[0] : find_header(sample);
  const Resemblance resemblance = resemblance_of(header, sample);
  ASHLAR_TRY(check_header(header, resemblance, input, options));
  if (wanted == 0 && is_doubtful_header(header, resemblance, sample)) {
    return input.error_at(
        header.line,
        fmt::format("the row may be the header or data; confirm the header with --header "
                    "{}, or name the columns with --columns id,name,…",
                    header.line));
  }
  layout->header_line = header.line;
  layout->header = header.cells;
  if (omits_first_name(header, sample)) layout->header.emplace(layout->header.begin());
  if (&header != sample.rows.data()) {
    on_note(
        fmt::format("line {} is the header, and the lines above it are skipped; --header LINE "
                    "chooses another",
                    header.line));
  } else if (wanted == 0 && !resemblance.has_label && !header.names_key &&
             !header.cells[0].empty()) {
    on_note(
        fmt::format("note: line {} is taken as the header; if it is data, name the columns with "
                    "--columns NAME,…",
                    header.line));
  }
  return {};
}

// Returns the problem, if a key column is missing. With --key empty, that is the usual one.
std::string find_key_columns(const SourceOptions& options, CsvLayout* layout) {
  const std::vector<std::string>& names = layout->header;
  const std::vector<std::string> parts =
      options.key_field.empty() ? std::vector<std::string>(1, layout->is_export ? "key" : "")
                                : key_parts(names, options.key_field);
  for (const std::string& part : parts) {
    const auto column = find_key_field(names, part);
    if (!column) return missing_key_problem(names, part, "column");
    layout->key_columns.push_back(*column);
  }
  return {};
}

Status choose_key(const TableSample& sample, const TextInput& input, const SourceOptions& options,
                  const OnNote& on_note, CsvLayout* layout) {
  std::string problem = find_key_columns(options, layout);
  if (problem.empty()) return {};
  const auto later = std::ranges::find_if(sample.rows, [&](const SampleRow& row) {
    return row.names_key && row.line > layout->header_line &&
           std::ranges::none_of(row.cells, looks_like_data);
  });
  const bool has_later = later != sample.rows.end();
  const bool doubts_header = has_later && options.header_line == 0 &&
                             options.column_names.empty() &&
                             later->line <= layout->header_line + kMostWideTitleRows;
  if (options.key_field.empty() && !doubts_header) {
    on_note(numbering_note(layout->header, "column"));
    return {};
  }
  if (has_later)
    problem += fmt::format(". If line {0} is the header, give --header {0}", later->line);
  return input.error_at(std::max<uint64_t>(layout->header_line, 1), problem);
}

// Returns the layout of an export whose cells show their types, or one without columns.
CsvLayout find_typed_layout(std::string_view text) {
  if (!text.starts_with("\"key\",") && !text.starts_with("\"key\"\t")) return {};
  CsvLayout layout = {.delimiter = text[5],
                      .header_line = 1,
                      .header = {},
                      .key_columns = {},
                      .is_export = true,
                      .is_typed = true};
  CsvParser parser(layout.delimiter, /*reads_quotes=*/true, /*keeps_returns=*/true);
  CsvRow row;
  const std::string_view rows = text.substr(parser.parse(text, true, &row));
  if (!is_utf8(row.text)) return {};
  layout.header.assign(row.cells.begin(), row.cells.end());
  // Other programs quote all names, or only those that need it.
  if (std::ranges::contains(row.is_quoted, false)) return layout;
  // An export quotes all names only if they need it, and so it does with its keys.
  if (rows.empty() || !text.starts_with(csv_line(layout.header, layout.delimiter, {true})))
    return {};
  parser.parse(rows, true, &row);
  if (row.cells.empty()) return {};
  const std::string key = csv_line({std::string(row.cells.front())}, layout.delimiter);
  return rows.starts_with(key + layout.delimiter) ? layout : CsvLayout();
}

}  // namespace

Result<CsvLayout> find_csv_layout(TextInput& input, const SourceOptions& options,
                                  const OnNote& on_note) {
  ReadBuffer& buffer = input.buffer();
  ASHLAR_TRY(buffer.fill(kSampleBytes));
  CsvLayout layout;
  if (buffer.has_ended() && buffer.view().find_first_not_of(" \t\r\n") == std::string_view::npos) {
    return layout;
  }
  TableSample sample = best_sample(buffer, options);
  const bool states_types = !options.text_columns.empty() || !options.numeric_columns.empty() ||
                            !options.null_texts.empty() || !options.column_names.empty() ||
                            options.header_line > 1;
  if (CsvLayout typed = find_typed_layout(buffer.view()); !typed.header.empty() && !states_types) {
    if (!options.numbers_keys) ASHLAR_TRY(choose_key(sample, input, options, on_note, &typed));
    return typed;
  }
  for (SampleRow& row : sample.rows) {
    if (row.names_key && options.key_field.empty())
      row.names_key = !has_key_name_as_value(row, sample);
  }
  layout.delimiter = sample.delimiter;
  if (options.column_names.empty()) {
    ASHLAR_TRY(read_header(sample, input, options, on_note, &layout));
  } else {
    const uint64_t hint_lines = hinted_delimiter(buffer.view()) != 0 ? 1 : 0;
    layout.header_line = std::max(options.header_line, hint_lines);
    layout.header = options.column_names;
  }
  layout.is_export = layout.header[0] == "key";
  if (!options.numbers_keys) ASHLAR_TRY(choose_key(sample, input, options, on_note, &layout));
  return layout;
}

}  // namespace ashlar::tools
