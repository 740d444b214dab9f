#include "env/file_sample.h"

#include <algorithm>
#include <string_view>

#include "base/limits.h"
#include "base/try.h"

namespace ashlar {
namespace {

// Files that are being created at a crash are numbered at most this far above the newest one.
constexpr uint64_t kNumbersInFlight = 32;
// A file is empty only just after its creation, so its number is at most this far below.
constexpr uint64_t kRecentNumbers = 1024;
// Long compactions, and retries on a full disk, use up numbers that no remaining file has.
constexpr uint64_t kReachableNumbers = 65'536;

bool is_at_most_above(uint64_t number, uint64_t base, uint64_t distance) {
  return number <= base || number - base <= distance;
}

}  // namespace

bool FileSample::is_text() const {
  const std::size_t first = head.find_first_not_of('\0');
  if (first == std::string::npos) return false;
  return std::ranges::none_of(std::string_view(head).substr(first), [](char byte) {
    constexpr std::string_view kControlsOfText = "\t\n\v\f\r\x1b";
    return static_cast<unsigned char>(byte) < ' ' &&
           kControlsOfText.find(byte) == std::string_view::npos;
  });
}

Result<FileSample> sample_file(Env& env, const std::string& path) {
  ASHLAR_TRY_ASSIGN(const auto file, env.open_file(path, {}));
  FileSample sample;
  ASHLAR_TRY_ASSIGN(sample.bytes, file->size());
  sample.head.resize(std::min<uint64_t>(sample.bytes, kPageBytes));
  if (sample.bytes > 0) ASHLAR_TRY(file->read(0, sample.head.data(), sample.head.size()));
  return sample;
}

bool is_reachable_number(uint64_t number, uint64_t newest) {
  return is_at_most_above(number, newest, kReachableNumbers);
}

bool is_unsigned_database_file(const FileSample& sample, uint64_t number, uint64_t newest) {
  const bool was_issued = is_at_most_above(number, newest, kNumbersInFlight);
  if (sample.bytes == 0) return was_issued && newest - std::min(number, newest) <= kRecentNumbers;
  // WAL segments, SSTables and value files are written in whole pages.
  const bool is_paged = sample.bytes % kPageBytes == 0;
  if (sample.is_text()) return was_issued && is_paged && sample.bytes > kPageBytes;
  return was_issued || (is_paged && is_reachable_number(number, newest));
}

}  // namespace ashlar
