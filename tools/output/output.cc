#include "tools/output/output.h"

#include <fmt/format.h>
#include <stdio_ext.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>

#include "tools/format/json_lines.h"
#include "tools/format/json_text.h"
#include "tools/format/text.h"
#include "tools/input/words.h"
#include "tools/output/output_file.h"
#include "tools/output/terminal.h"

namespace ashlar::tools {

namespace {

// NO_COLOR (no-color.org): set and not empty means none.
bool colours_wanted() {
  const char* no_color = std::getenv("NO_COLOR");
  const char* terminal = std::getenv("TERM");
  return (no_color == nullptr || *no_color == '\0') &&
         (terminal == nullptr || std::string_view(terminal) != "dumb");
}

// Why standard output last failed, as the stream remembers only that it did.
int output_errno = EIO;

void write(std::string_view text) {
  if (std::fwrite(text.data(), 1, text.size(), stdout) < text.size()) output_errno = errno;
}

void flush_output() {
  if (std::fflush(stdout) != 0) output_errno = errno;
}

// One that nobody can read changes nothing about what was done; fmt::print would throw.
void write_message(std::string_view text) {
  const std::string line = fmt::format("{}\n", for_terminal(text));
  std::fwrite(line.data(), 1, line.size(), stderr);
}

}  // namespace

Output::Output(bool json)
    : json_(json),
      terminal_(isatty(STDOUT_FILENO) != 0),
      coloured_(terminal_ && colours_wanted()) {}

Output::Output(OutputFile& file)
    : file_(&file), json_(false), terminal_(file.is_terminal()), coloured_(false) {}

std::size_t Output::columns() const {
  return terminal_columns(STDOUT_FILENO);
}

void Output::put(std::string_view data) const {
  file_ != nullptr ? (void)file_->write(data) : write(data);
}

void Output::put_line(std::string_view text) const {
  put(text);
  put("\n");
}

void Output::line(std::string_view text) const {
  if (!terminal_) return put_line(text);
  put_line(json_ ? for_terminal(escape_controls(text)) : for_terminal(text));
}

void Output::json_line(std::string_view json) const {
  terminal_ ? line(escape_controls(json)) : line(json);
}

void Output::bytes(std::string_view data) const {
  terminal_ ? put(for_terminal(data)) : put(data);
}

void Output::result(std::string_view text, std::string_view json) const {
  line(json_ ? json : text);
}

void Output::key(std::string_view key) const {
  json_ ? json_line(format_json_key(key)) : line(encode_argument(key));
}

void Output::entry(std::string_view key, std::string_view value) const {
  if (json_) {
    json_line(format_json_line(key, value));
  } else if (coloured_) {
    put_line(fmt::format("\x1b[1m{}\x1b[0m\t{}", for_terminal(encode_argument(key)),
                         shown(value, true)));
  } else {
    line(fmt::format("{}\t{}", encode_argument(key), shown(value, true)));
  }
}

void Output::value(std::string_view value) const {
  terminal_ ? put_line(shown(value, false)) : line(value);
}

std::string Output::shown(std::string_view value, bool on_one_line) const {
  if (terminal_ && is_json(value)) return show_json(value, {!on_one_line, coloured_});
  if (is_printable(value)) return terminal_ ? for_terminal(value) : std::string(value);
  if (terminal_) return for_terminal(escape(value));
  return is_json(value) ? escape_controls(compact_json(value)) : escape(value);
}

void Output::note(std::string_view text) const {
  flush_output();
  write_message(text);
}

void Output::failure(const Status& status, std::string_view where) const {
  flush_output();
  if (json_) {
    std::string text = status.to_string();
    if (!where.empty()) text = fmt::format("{}: {}", where, text);
    write_message(fmt::format("{{\"error\": {}, \"code\": {}}}", escape_controls(json_string(text)),
                              json_string(to_string(status.code()))));
  } else {
    // A code that only says that the call is at fault adds nothing to the message.
    const bool plain = status.is(StatusCode::kInvalidArgument) && !status.message().empty();
    write_message(fmt::format("ashlar: {}{}{}", where, where.empty() ? "" : ": ",
                              plain ? std::string(status.message()) : status.to_string()));
  }
}

Status Output::flush() const {
  flush_output();
  if (std::ferror(stdout) == 0) return {};
  __fpurge(stdout);
  std::clearerr(stdout);
  errno = output_errno;
  return write_error("standard output");
}

}  // namespace ashlar::tools
