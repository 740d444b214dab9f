// The writing half of ashlar/json_stream.h.
#include <algorithm>
#include <charconv>
#include <cmath>
#include <vector>

#include "ashlar/json_stream.h"
#include "ashlar/time.h"
#include "base/base64.h"
#include "document/json_place_text.h"
#include "document/json_reader.h"
#include "document/json_walker.h"
#include "document/utf8.h"

namespace ashlar::json_stream {
namespace {

constexpr int kMillisecond = 1'000'000;  // in nanoseconds

// The decimals of a part of a millisecond, without zeros at their end.
std::string decimals_of(Wide nanoseconds) {
  std::string digits = std::to_string(kMillisecond + static_cast<int>(nanoseconds)).substr(1);
  return digits.erase(digits.find_last_not_of('0') + 1);
}

}  // namespace

void write_integer(Output& out, Wide value) {
  char digits[48];
  char* const end = value == static_cast<int64_t>(value)
                        ? std::to_chars(digits, std::end(digits), static_cast<int64_t>(value)).ptr
                        : std::to_chars(digits, std::end(digits), value).ptr;
  out.text.append(digits, end);
}

void write_double(Output& out, double value) {
  if (!std::isfinite(value)) refuse_writing(out, "JSON cannot hold a NaN or an infinity");
  append_json(JsonValue::number(value), &out.text);
}

void write_string(Output& out, std::string_view value) {
  uint64_t seen = 0;
  if (json_walker_internal::end_of_plain(value.begin(), value.end(), &seen) == value.end() &&
      (seen & json_walker_internal::kHighBits) == 0) {
    (out.text += '"').append(value) += '"';
    return;
  }
  if (!is_utf8(value)) refuse_writing(out, "text that is not UTF-8 cannot be written as JSON");
  append_json_string(value, &out.text);
}

void write_bytes(Output& out, std::span<const std::byte> bytes) {
  out.text += '"' + to_base64({reinterpret_cast<const char*>(bytes.data()), bytes.size()}) + '"';
}

void write_time(Output& out, Wide nanoseconds) {
  const auto limit = [](Time time) {
    return Wide{time.time_point().time_since_epoch().count()} * kMillisecond;
  };
  nanoseconds = std::clamp(nanoseconds, limit(Time::min()), limit(Time::max()));
  const Wide rest = (nanoseconds % kMillisecond + kMillisecond) % kMillisecond;
  const std::chrono::milliseconds whole(static_cast<int64_t>((nanoseconds - rest) / kMillisecond));
  out.text.append("\"").append(Time(Time::Point(whole)).to_string());
  if (rest != 0) out.text.insert(out.text.size() - 1, decimals_of(rest));
  out.text += '"';
}

void write_duration(Output& out, Wide nanoseconds) {
  if (nanoseconds < 0) out.text += '-';
  const Wide size = nanoseconds < 0 ? -nanoseconds : nanoseconds;
  write_integer(out, size / kMillisecond);
  if (size % kMillisecond != 0) out.text += '.' + decimals_of(size % kMillisecond);
}

void write_enumerator(Output& out, std::span<const Enumerator> all, Wide value) {
  const auto found = std::ranges::find(all, value, &Enumerator::value);
  if (found == all.end()) refuse_writing(out, "an enum has the value of none of its enumerators");
  out.has_enumerator = true;
  if (out.names_enumerators) {
    append_json_string(found->name, &out.text);
  } else {
    write_integer(out, value);
  }
}

void write_struct(Output& out, std::span<const Member> members, const void* object) {
  constexpr std::size_t kUsualMemberBytes = 32;
  if (out.depth == 0) out.text.reserve(kUsualMemberBytes * members.size());
  open_container(out, '{');
  for (const Member& member : members) {
    out.text += member.label;
    member.write(out, static_cast<const char*>(object) + member.offset);
    out.text += ',';
  }
  close_container(out, '}');
}

void open_container(Output& out, char bracket) {
  if (++out.depth > kMaximumJsonDepth) {
    argument_internal::refuse("the value is nested more than " + std::to_string(kMaximumJsonDepth) +
                              " deep; flatten it, or store the deep part as a string");
  }
  out.text += bracket;
}

void close_container(Output& out, char bracket) {
  --out.depth;
  if (out.text.ends_with(',')) out.text.pop_back();
  out.text += bracket;
}

void sort_parts(Output& out, std::span<const std::size_t> starts) {
  std::vector<std::string> parts(starts.size());
  for (std::size_t at = starts.size(); at-- > 0; out.text.resize(starts[at]))
    parts[at] = out.text.substr(starts[at]);
  std::ranges::sort(parts);
  for (const std::string& part : parts) out.text += part;
}

void refuse_writing(const Output& out, std::string_view problem) {
  argument_internal::refuse(std::string(problem) + "; replace the value at " +
                            path_after(out.text));
}

void check_names(const Output& out) {
  if (const Status status = check_json_document(out.text); !status.ok())
    argument_internal::refuse("the braces give a text that is " + std::string(status.message()));
}

}  // namespace ashlar::json_stream
