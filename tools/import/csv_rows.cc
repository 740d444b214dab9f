#include "tools/import/csv_rows.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/try.h"
#include "tools/import/cell_text.h"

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
      doubts_quotes_(quoting == Quoting::kGuess && layout.header.size() > 1 && !layout.is_typed),
      parser_(layout.delimiter, quoting != Quoting::kNone, layout.is_typed) {}

Result<bool> DataRows::next(CsvRow* row) {
  while (true) {
    ASHLAR_TRY_ASSIGN(const bool found, next_row(row));
    if (!found) return false;
    if (row->line <= layout_.header_line) continue;
    if (!row->problem.empty()) return true;
    // Programs of DOS and Windows may end a file with Ctrl-Z.
    if (!row->has_line_end) take_suffix(&row->cells.back(), "\x1a");
    // sqlcmd and Markdown underline the header.
    if (row->line == layout_.header_line + 1 && !layout_.is_export && row->text.contains("---") &&
        row->text.find_first_not_of("-+:|,; \t") == std::string_view::npos)
      continue;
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
      bool is_split = false;
      if (doubts_quotes_ && parser_.line() > row->line + 1 && row->line > layout_.header_line) {
        ASHLAR_TRY_ASSIGN(is_split, check_stray_quote(*row));
      }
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

Result<bool> DataRows::check_stray_quote(const CsvRow& row) {
  const bool is_tsv = layout_.delimiter == '\t';
  const bool joins_rows = are_lines_rows(row.text, layout_);
  // TSV is often written without quoting, but never by export.
  if (joins_rows && is_tsv && !layout_.is_export) return true;
  const bool hides_tabs = is_tsv && std::ranges::count(row.text, '\t') >= std::ssize(row.cells);
  // Only a program that knows the rules doubles a quote.
  if ((!joins_rows && !hides_tabs) || row.text.contains("\"\"")) return false;
  return input_.error_at(row.line,
                         "a quote joins lines that look like rows into one cell; --quoting none "
                         "reads all quotes as text, and --quoting standard confirms the cell");
}

}  // namespace ashlar::tools
