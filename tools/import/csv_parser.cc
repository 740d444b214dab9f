#include "tools/import/csv_parser.h"

#include <algorithm>

#include "tools/import/transcode.h"

namespace ashlar::tools {
namespace {

constexpr std::size_t kMostCellsInRow = 65'536;

}  // namespace

std::size_t CsvParser::parse(std::string_view text, bool is_last, CsvRow* row) {
  row->cells.clear();
  row->is_quoted.clear();
  row->problem = {};
  encoded_.clear();
  // Joined files have byte order marks in the middle.
  for (std::size_t at = text.starts_with(kUtf8Mark) ? kUtf8Mark.size() : 0;;) {
    at = skip_padding(text, at);
    const bool is_quoted = reads_quotes_ && at < text.size() && text[at] == '"';
    std::size_t end = is_quoted ? take_quoted(text, at, is_last, row) : std::string_view::npos;
    row->is_quoted.push_back(end != std::string_view::npos);
    if (end == std::string_view::npos) {
      if (is_quoted && delimiter_ != '\t') {
        return refuse(
            "a quoted cell is not closed, or has text after its closing quote; write a "
            "quote inside a cell twice (\"\"), or give --quoting none",
            text, is_last, row);
      }
      end = take_plain(text, at, row);
    }
    if (end == text.size() || text[end] != delimiter_) return finish(text, end, is_last, row);
    if (row->cells.size() == kMostCellsInRow) {
      return refuse("the row has more than 65,536 cells", text, is_last, row);
    }
    at = end + 1;
  }
}

std::size_t CsvParser::parse_first_line(std::string_view text, CsvRow* row) {
  const std::size_t end = text.find_first_of("\r\n");
  line_ = row->line;
  return parse(text.substr(0, end + (text.substr(end).starts_with("\r\n") ? 2 : 1)), true, row);
}

std::size_t CsvParser::skip_padding(std::string_view text, std::size_t at) const {
  while (at < text.size() && is_padding(text[at])) ++at;
  return at;
}

std::size_t CsvParser::take_plain(std::string_view text, std::size_t at, CsvRow* row) const {
  std::size_t end = at;
  while (end < text.size() && !ends_cell(text[end])) ++end;
  std::size_t last = end;
  while (last > at && is_padding(text[last - 1])) --last;
  row->cells.emplace_back(text.data() + at, last - at);
  return end;
}

std::size_t CsvParser::take_quoted(std::string_view text, std::size_t at, bool is_last,
                                   CsvRow* row) {
  bool is_encoded = false;
  for (std::size_t close = at + 1; close < text.size(); ++close) {
    if (text[close] != '"') {
      is_encoded = is_encoded || text[close] == '\n' || text[close] == '\r';
    } else if (close + 1 < text.size() && text[close + 1] == '"') {
      is_encoded = true;
      ++close;
    } else {
      const std::size_t end = skip_padding(text, close + 1);
      if (end < text.size() && !ends_cell(text[end])) return std::string_view::npos;
      if (is_encoded) encoded_.push_back(row->cells.size());
      row->cells.push_back(text.substr(at + 1, close - at - 1));
      return end;
    }
  }
  return is_last ? std::string_view::npos : text.size();
}

std::size_t CsvParser::refuse(std::string_view problem, std::string_view text, bool is_last,
                              CsvRow* row) {
  row->cells.clear();
  row->problem = problem;
  encoded_.clear();
  return finish(text, std::min(text.size(), text.find_first_of("\r\n")), is_last, row);
}

std::size_t CsvParser::finish(std::string_view text, std::size_t end, bool is_last, CsvRow* row) {
  // The byte after a CR decides whether it is a line end by itself.
  if (end + 1 >= text.size() && !is_last) return 0;
  const std::string_view rest = text.substr(end);
  const bool has_pair = rest.starts_with("\r\n");
  if (!rest.empty()) rows_end_with_return_ = rest[0] == '\r' && !has_pair;
  row->has_line_end = !rest.empty();
  row->line = line_++;
  row->text = text.substr(0, end);
  if (!encoded_.empty()) {
    decoded_.clear();
    decoded_.reserve(end);  // so that the cells stay in place
    for (const std::size_t cell : encoded_) row->cells[cell] = decode(row->cells[cell]);
  }
  return std::min(text.size(), end + (has_pair ? 2 : 1));
}

std::string_view CsvParser::decode(std::string_view cell) {
  const std::size_t begin = decoded_.size();
  for (std::size_t at = 0; at < cell.size(); ++at) {
    if (cell[at] == '"' || (!keeps_returns_ && cell.substr(at).starts_with("\r\n"))) ++at;
    const char byte = cell[at] == '\r' && rows_end_with_return_ ? '\n' : cell[at];
    if (byte == '\n') ++line_;
    decoded_ += byte;
  }
  return std::string_view(decoded_).substr(begin);
}

}  // namespace ashlar::tools
