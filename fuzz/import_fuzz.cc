// A file to import, in any format. Every document read from it is JSON, and the result does not
// depend on how the bytes arrive: at once from a file, or a few at a time from a pipe.
#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "document/json_reader.h"
#include "fuzz.h"
#include "tools/format/json_text.h"
#include "tools/import/open_source.h"

namespace ashlar::import_fuzz {

// Gzip can expand an input a thousandfold.
constexpr std::size_t kMostResults = 2000;

struct Reading {
  std::vector<std::string> results;
  bool has_failed = false;
};

std::string checked_result(const tools::SourceEntry& read, bool makes_keys) {
  ASHLAR_CHECK(read.line > 0);
  const std::string line = std::to_string(read.line) + ": ";
  if (!read.problem.ok()) return line + read.problem.to_string();
  if (makes_keys) {
    ASHLAR_CHECK(read.entry.value.starts_with('{'));
    ASHLAR_CHECK(read.entry.key.empty() == read.is_numbered);
    ASHLAR_CHECK(tools::is_compact_json(read.entry.value));
    ASHLAR_CHECK(check_json_document(read.entry.value).ok());
  }
  return line + read.entry.key + " " + read.entry.value;
}

Reading read_all(std::string_view file, const tools::SourceOptions& options, bool is_pipe) {
  std::size_t offset = 0;
  tools::RawInput raw;
  raw.read = [&](char* to, std::size_t bytes) -> Result<std::size_t> {
    const std::size_t copied =
        file.copy(to, is_pipe ? std::min(bytes, 1 + offset % 3) : bytes, offset);
    offset += copied;
    return copied;
  };
  if (!is_pipe) {
    raw.rewind = [&] {
      offset = 0;
      return Status();
    };
  }
  Reading reading;
  const auto source = tools::open_source(std::move(raw), options, [](const std::string&) {});
  reading.has_failed = !source.ok();
  if (source.ok() && (*source)->left_out() != nullptr) return reading;  // see rdb_fuzz.cc
  for (tools::SourceEntry read; !reading.has_failed && reading.results.size() < kMostResults;) {
    const Result<bool> found = (*source)->next(&read);
    reading.has_failed = !found.ok();
    if (!found.ok() || !*found) break;
    reading.results.push_back(checked_result(read, (*source)->makes_keys()));
  }
  return reading;
}

}  // namespace ashlar::import_fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace ashlar;
  const std::string_view file = fuzz_input(data, size);
  for (const bool is_lenient : {false, true}) {
    tools::SourceOptions options;
    options.skips_bad = is_lenient;
    options.numbers_keys = is_lenient && size % 2 == 0;
    if (is_lenient && size % 5 == 0) options.encoding = "shift_jis";
    const auto whole = import_fuzz::read_all(file, options, false);
    const auto piped = import_fuzz::read_all(file, options, true);
    // Damaged gzip yields more or less text before its error, depending on the block sizes.
    if (file.starts_with('\x1f') && (whole.has_failed || piped.has_failed)) continue;
    ASHLAR_CHECK(whole.has_failed == piped.has_failed && whole.results == piped.results);
  }
  return 0;
}
