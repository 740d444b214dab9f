// Writes replies in the Redis protocol, RESP2 or RESP3.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace ashlar::redis {

enum class Protocol : unsigned char { kResp2 = 2, kResp3 = 3 };

// Appends to a buffer. Types that RESP2 lacks are written as Redis writes them there.
//
// [RESP-1] No argument can end a frame early: line breaks in statuses and errors become spaces.
//
// Ownership: the buffer must outlive it.
// Threads:   one at a time.
class Reply {
 public:
  // Once more than `limit_bytes` would be appended, further output is dropped and overflowed().
  Reply(std::string* out, Protocol protocol, std::size_t limit_bytes = SIZE_MAX / 2)
      : out_(*out), end_(out->size() + limit_bytes), protocol_(protocol) {}

  Protocol protocol() const { return protocol_; }
  bool is_resp3() const { return protocol_ == Protocol::kResp3; }
  void set_protocol(Protocol protocol) { protocol_ = protocol; }

  void ok() { raw("+OK\r\n"); }
  void status(std::string_view text) { line('+', text); }
  // `text` begins with the error's code: "ERR syntax error".
  void error(std::string_view text) { line('-', text); }
  void integer(int64_t value);
  void bulk(std::string_view bytes);
  void null() { raw(is_resp3() ? "_\r\n" : "$-1\r\n"); }
  void null_array() { raw(is_resp3() ? "_\r\n" : "*-1\r\n"); }
  // In RESP2 a bulk string.
  void real(double value);
  // In RESP2 the integer 0 or 1.
  void boolean(bool value);
  // Text for people. In RESP2 a bulk string.
  void verbatim(std::string_view text, std::string_view format = "txt");
  // In RESP2 a bulk string.
  void big_number(std::string_view digits);

  // Headers of aggregates; the elements follow. In RESP2 all are arrays.
  void array(std::size_t elements) { header('*', elements); }
  void map(std::size_t pairs) { is_resp3() ? header('%', pairs) : header('*', 2 * pairs); }
  void set(std::size_t elements) { header(is_resp3() ? '~' : '*', elements); }
  void push(std::size_t elements) { header(is_resp3() ? '>' : '*', elements); }

  // For an aggregate whose length is not known yet: take position(), write the elements, and then
  // insert the header there.
  std::size_t position() const { return out_.size(); }
  void insert_array(std::size_t position, std::size_t elements);
  void insert_map(std::size_t position, std::size_t pairs);
  void insert_set(std::size_t position, std::size_t elements);
  // The same for complete frames.
  void insert(std::size_t position, std::string_view frames) {
    if (admit(frames.size())) out_.insert(position, frames);
  }
  // Discards what was written after `position`, and an overflow with it.
  void truncate(std::size_t position);

  // Appends complete frames.
  void raw(std::string_view frames) {
    if (admit(frames.size())) out_.append(frames);
  }

  bool overflowed() const { return overflowed_; }
  // How many more bytes may be appended.
  std::size_t remaining() const {
    return overflowed_ || out_.size() > end_ ? 0 : end_ - out_.size();
  }

 private:
  bool admit(std::size_t bytes) {
    if (out_.size() + bytes > end_) overflowed_ = true;
    return !overflowed_;
  }
  void line(char type, std::string_view text);
  void header(char type, std::size_t count);
  void insert_header(std::size_t position, char type, std::size_t count);

  std::string& out_;
  const std::size_t end_;
  Protocol protocol_;
  bool overflowed_ = false;
};

}  // namespace ashlar::redis
