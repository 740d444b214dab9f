#include "tools/import/csv_rows.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/try.h"

namespace ashlar::tools {
namespace {

constexpr std::size_t kMostRowBytes = std::size_t{64} << 20;

// Whether each line that is not empty would be a complete row if quotes were text.
bool are_lines_rows(std::string_view text, const CsvLayout& layout) {
  while (!text.empty()) {
    const std::string_view line = text.substr(0, text.find_first_of("\r\n"));
    const auto cells = std::ranges::count(line, layout.delimiter) + 1;
    if (!line.empty() && cells != std::ssize(layout.header)) return false;
    text.remove_prefix(std::min(text.size(), line.size() + 1));
  }
  return true;
}

}  // namespace

DataRows::DataRows(TextInput& input, const CsvLayout& layout, Quoting quoting)
    : input_(input),
      layout_(layout),
      doubts_quotes_(quoting == Quoting::kGuess && layout.header.size() > 1),
      parser_(layout.delimiter, quoting != Quoting::kNone) {}

Result<bool> DataRows::next(CsvRow* row) {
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

Result<bool> DataRows::next_row(CsvRow* row) {
  ReadBuffer& buffer = input_.buffer();
  while (!buffer.view().empty() || !buffer.has_ended()) {
    if (const std::size_t length = parser_.parse(buffer.view(), buffer.has_ended(), row)) {
      const bool is_split = doubts_quotes_ && parser_.line() > row->line + 1 &&
                            row->line > layout_.header_line && check_stray_quote(*row);
      buffer.consume(is_split ? parser_.parse_first_line(buffer.view(), row) : length);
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

bool DataRows::check_stray_quote(const CsvRow& row) {
  const bool is_tsv = layout_.delimiter == '\t';
  const bool joins_rows = are_lines_rows(row.text, layout_);
  // TSV is often written without quoting, but never by export.
  if (joins_rows && is_tsv && !layout_.is_export) {
    if (split_line_ == 0) split_line_ = row.line;
    return true;
  }
  const bool hides_tabs = is_tsv && std::ranges::count(row.text, '\t') >= std::ssize(row.cells);
  if ((joins_rows || hides_tabs) && joined_line_ == 0) joined_line_ = row.line;
  return false;
}

std::vector<std::string> DataRows::warnings() const {
  std::vector<std::string> warnings;
  if (split_line_ != 0) {
    warnings.push_back(fmt::format(
        "warning: the quote in line {} is read as text, because it would join complete rows; "
        "--quoting none reads all quotes as text, and --quoting standard pairs them",
        split_line_));
  }
  if (joined_line_ != 0) {
    warnings.push_back(fmt::format(
        "warning: the quote in line {} joins lines that look like rows into one cell; "
        "--quoting none reads all quotes as text, and --quoting standard confirms the cell",
        joined_line_));
  }
  return warnings;
}

}  // namespace ashlar::tools
