#include "resp/reply.h"

#include <algorithm>
#include <array>
#include <charconv>

#include "resp/numbers.h"

namespace ashlar::redis {
namespace {

// A type byte, a number and a line end.
class NumberLine {
 public:
  template <typename Integer>
  NumberLine(char type, Integer number) {
    bytes_[0] = type;
    char* end = std::to_chars(bytes_.data() + 1, bytes_.data() + bytes_.size() - 2, number).ptr;
    *end++ = '\r';
    *end++ = '\n';
    size_ = static_cast<std::size_t>(end - bytes_.data());
  }
  std::string_view view() const { return {bytes_.data(), size_}; }

 private:
  std::array<char, 24> bytes_;
  std::size_t size_;
};

constexpr std::size_t kShortBulkBytes = 100;

// A whole frame, because one append costs less than three.
class ShortBulk {
 public:
  explicit ShortBulk(std::string_view content) {
    char* end = bytes_.data();
    *end++ = '$';
    if (content.size() >= 10) *end++ = static_cast<char>('0' + content.size() / 10);
    *end++ = static_cast<char>('0' + content.size() % 10);
    end = std::copy_n("\r\n", 2, end);
    end = std::copy_n("\r\n", 2, std::ranges::copy(content, end).out);
    size_ = static_cast<std::size_t>(end - bytes_.data());
  }
  std::string_view view() const { return {bytes_.data(), size_}; }

 private:
  std::array<char, kShortBulkBytes + 8> bytes_;
  std::size_t size_;
};

}  // namespace

// [RESP-1]
void Reply::line(char type, std::string_view text) {
  if (!admit(text.size() + 3)) return;
  out_.push_back(type);
  const auto begin = static_cast<std::ptrdiff_t>(out_.size());
  out_.append(text);
  std::replace_if(
      out_.begin() + begin, out_.end(), [](char c) { return c == '\r' || c == '\n'; }, ' ');
  out_.append("\r\n");
}

void Reply::integer(int64_t value) {
  raw(NumberLine(':', value).view());
}

void Reply::header(char type, std::size_t count) {
  raw(NumberLine(type, count).view());
}

void Reply::bulk(std::string_view bytes) {
  if (bytes.size() < kShortBulkBytes) return raw(ShortBulk(bytes).view());
  const NumberLine length('$', bytes.size());
  const std::size_t total = length.view().size() + bytes.size() + 2;
  if (!admit(total)) return;
  // Growing for the last two bytes would double the buffer of a large value.
  if (out_.size() + total > out_.capacity()) out_.reserve(out_.size() + total);
  out_.append(length.view()).append(bytes).append("\r\n");
}

void Reply::real(double value) {
  const std::string text = format_double(value);
  is_resp3() ? line(',', text) : bulk(text);
}

void Reply::boolean(bool value) {
  is_resp3() ? raw(value ? "#t\r\n" : "#f\r\n") : integer(value ? 1 : 0);
}

void Reply::verbatim(std::string_view text, std::string_view format) {
  if (!is_resp3()) return bulk(text);
  std::string prefix(format);
  prefix.resize(3, ' ');
  prefix.push_back(':');
  header('=', prefix.size() + text.size());
  raw(prefix);
  raw(text);
  raw("\r\n");
}

void Reply::big_number(std::string_view digits) {
  is_resp3() ? line('(', digits) : bulk(digits);
}

void Reply::insert_header(std::size_t position, char type, std::size_t count) {
  const NumberLine text(type, count);
  if (admit(text.view().size())) out_.insert(position, text.view());
}

void Reply::insert_array(std::size_t position, std::size_t elements) {
  insert_header(position, '*', elements);
}

void Reply::insert_map(std::size_t position, std::size_t pairs) {
  is_resp3() ? insert_header(position, '%', pairs) : insert_header(position, '*', 2 * pairs);
}

void Reply::insert_set(std::size_t position, std::size_t elements) {
  insert_header(position, is_resp3() ? '~' : '*', elements);
}

void Reply::truncate(std::size_t position) {
  out_.resize(position);
  overflowed_ = false;
}

}  // namespace ashlar::redis
