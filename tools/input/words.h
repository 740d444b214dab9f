// A typed line taken apart into words.
//
// Words are separated by spaces and tabs. Outside of single quotes \xNN is that byte, and \\ \" \'
// and a backslash before a space are the second character; any other backslash stands for itself.
// 'Single' quotes keep everything, "double" quotes keep all but these escapes. A word that begins
// with { or [ is JSON, and taken as it stands, quotes, spaces and all:
//
//   set "my key" {"name": "Alice", "age": 30}      ->  set|my key|{"name": "Alice", "age": 30}
//
// A Windows path keeps all of its backslashes; see tools/input/backslashes.h.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "ashlar/result.h"

namespace ashlar::tools {

// kInvalidArgument for a quote that is not closed, or a bracket that begins no JSON, with the
// column; also as check_backslashes(). No words for a line that is blank or begins with '#'.
Result<std::vector<std::string>> split_words(std::string_view line);

// The line up to its first blank or semicolon, without leading blanks: the name of its command.
std::string_view first_word(std::string_view line);

// Whether the line ends within quotes or JSON: what split_words() refuses may become right with
// more text behind it.
bool has_open_word(std::string_view line);

// Whether split_words() would find no words in the line.
bool is_blank_line(std::string_view line);

// A word of the process's own command line, which the calling shell has taken apart already: \xNN
// and \\ are resolved, as it cannot pass every byte; what begins with {, [ or " is JSON, which has
// escapes of its own, and stays as it is. So does a Windows path.
std::string decode_argument(std::string_view word);

// `bytes` as text without a line end or tab, of which decode_argument() makes them again.
std::string encode_argument(std::string_view bytes);

// `word` so that split_words() gives it back, without quotes, so that the form of a prefix is a
// prefix of the form.
std::string quote_word(std::string_view word);

}  // namespace ashlar::tools
