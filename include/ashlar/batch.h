// Several writes that take effect together or not at all.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "ashlar/arguments.h"
#include "ashlar/status.h"

#pragma GCC visibility push(default)
namespace ashlar {

// An ordered list of writes for Database::write. Later ones win over earlier ones on the same key.
//
// Errors are found by Database::write, which then writes nothing: a key over 64 KiB, a value over
// 1 GiB, a range whose end lies before its start, a batch that takes more than an eighth of the
// memory budget or 96 MiB (values of 1 MiB and more do not count).
//
// Threads: one at a time. A batch may be written again, and reused after clear().
class Batch {
  using Text = argument_internal::Text;

 public:
  // Copies key and value. `ttl` as in WriteOptions: zero means for ever.
  void set(Text key, Text value, std::chrono::milliseconds ttl = std::chrono::milliseconds{0});
  // The same with an exact expiry time, in milliseconds since 1970. A time that has passed deletes
  // the key.
  void set_until(Text key, Text value, uint64_t expires_at_ms);
  void del(Text key);
  // Deletes every key in [from, to).
  void del_range(Text from, Text to);

  void clear();
  bool empty() const { return count_ == 0; }
  // Number of writes.
  std::size_t size() const { return count_; }

  // Calls visitor(operation, key, value, ttl) for each write in order, where operation is one of
  // the enumerators below and `value` is the end of a deleted range. The `ttl` of a set_until() is
  // the time left by the system clock, at least 1 ms.
  enum class Operation : unsigned char { kSet = 1, kDelete = 2, kDeleteRange = 3 };
  template <typename Visitor>
  void for_each(Visitor&& visitor) const {
    for_each_write([&](const Write& write) {
      visitor(write.operation, write.key, write.value,
              write.expires_at_ms ? time_left(*write.expires_at_ms) : write.ttl);
    });
  }

  // The same with exact expiry times: calls visitor(const Write&).
  struct Write {
    Operation operation = Operation::kSet;
    std::string_view key, value;
    std::chrono::milliseconds ttl{0};
    std::optional<uint64_t> expires_at_ms;  // of a set_until()
  };
  template <typename Visitor>
  void for_each_write(Visitor&& visitor) const {
    for (std::size_t at = 0; at < bytes_.size();) visitor(take_write(&at));
  }

 private:
  void append(unsigned char tag, std::string_view key, std::string_view value, uint64_t time_ms);
  Write take_write(std::size_t* at) const;
  static std::chrono::milliseconds time_left(uint64_t expires_at_ms);

  std::string bytes_;
  std::size_t count_ = 0;
};

}  // namespace ashlar
#pragma GCC visibility pop
