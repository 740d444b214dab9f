#include "query/resume_token.h"

#include <algorithm>
#include <cctype>

#include "base/checksum.h"
#include "base/coding.h"
#include "base/hash.h"
#include "base/hex.h"
#include "filter/collation.h"
#include "query/query_spec.h"

namespace ashlar {
namespace {

constexpr char kVersion = 2;

bool is_word_byte(char byte) {
  return std::isalnum(static_cast<unsigned char>(byte)) != 0 || byte < 0 ||
         std::string_view("_$.+-").find(byte) != std::string_view::npos;
}

// Leaves out strings that are not names, numbers, constants, commas and white space.
void append_without_values(std::string_view filter, std::string* out) {
  for (std::size_t at = 0, end = 0; at < filter.size(); at = end) {
    const char first = filter[end++];
    bool is_kept = first > ' ' && first != ',';
    if (first == '"' || first == '\'') {
      while (end < filter.size() && filter[end] != first) end += filter[end] == '\\' ? 2U : 1U;
      end = std::min(end + 1, filter.size());
      const std::size_t next = filter.find_first_not_of(" \t\r\n", end);
      const bool is_in_path = at >= 2 && filter[at - 1] == '[' && is_word_byte(filter[at - 2]);
      is_kept = is_in_path || (next != std::string_view::npos && filter[next] == ':');
    } else if (is_word_byte(first)) {
      while (end < filter.size() && is_word_byte(filter[end])) ++end;
      const std::string_view word = filter.substr(at, end - at);
      is_kept = first != '-' && (first < '0' || first > '9') && word != "true" && word != "false";
    }
    if (is_kept) out->append(filter.substr(at, end - at));
  }
}

void append_without_operands(const FilterNode& filter, std::string* out) {
  out->push_back(static_cast<char>(filter.op));
  for (const auto& step : filter.path.steps()) append_prefixed(out, step.name);
  for (const FilterNodePtr& child : filter.children) append_without_operands(*child, out);
  out->push_back(')');
}

}  // namespace

std::string ResumePoint::to_text() const {
  std::string bytes(1, kVersion);
  append_fixed<uint64_t>(&bytes, fingerprint);
  append_fixed<uint64_t>(&bytes, index);
  append_prefixed(&bytes, plan);
  append_prefixed(&bytes, order);
  append_prefixed(&bytes, key);
  append_fixed<uint32_t>(&bytes, crc32c(bytes));
  return to_hex(bytes);
}

Result<ResumePoint> ResumePoint::parse(std::string_view text) {
  const Status failure = Status::invalid_argument("no resume token");
  const std::string bytes = from_hex(text).value_or("");
  const auto has_checksum = [](std::string_view all) {
    const std::size_t size = all.size() - sizeof(uint32_t);
    return all.size() > sizeof(uint64_t) + sizeof(uint32_t) &&
           crc32c(all.substr(0, size)) == load<uint32_t>(all.data() + size);
  };
  ResumePoint point;
  std::string_view body = bytes;
  if (body.size() > sizeof(uint64_t) && !has_checksum(body)) {
    body.remove_suffix(sizeof(uint64_t));
    point.shape = load<uint64_t>(body.data() + body.size());
  }
  if (!has_checksum(body)) return failure;
  ByteReader in(body.substr(0, body.size() - sizeof(uint32_t)));
  if (in.fixed<uint8_t>() != kVersion) {
    return Status::invalid_argument("a resume token of another version");
  }
  point.fingerprint = in.fixed<uint64_t>();
  point.index = in.fixed<uint64_t>();
  point.plan = in.prefixed();
  point.order = in.prefixed();
  point.key = in.prefixed();
  if (!in.ok() || in.left() != 0) return failure;
  return point;
}

uint64_t shape_of_query(std::string_view prefix, const FilterSource& filter,
                        const QueryOptions& options) {
  std::string text;
  append_prefixed(&text, prefix);
  for (const SortField& field : options.sort) {
    append_prefixed(&text, field.path);
    text.push_back(field.descending ? 'd' : 'a');
  }
  if (lacks_sort_guard(options)) text.push_back('k');  // a token of 0.6.0 has another order
  if (!options.collation.empty())
    append_prefixed(&text, options.collation + Collation::ignoring_case().version());
  if (filter.tree() != nullptr) {
    append_without_operands(**filter.tree(), &text);
  } else {
    append_without_values(filter, &text);
  }
  return hash_key(text);
}

std::string with_shape(std::string token, uint64_t shape) {
  std::string bytes;
  append_fixed<uint64_t>(&bytes, shape);
  return token.empty() ? token : token.append(to_hex(bytes));
}

}  // namespace ashlar
