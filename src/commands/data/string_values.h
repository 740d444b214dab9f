// Loading and changing string values, for the string and bitmap commands.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>

#include "commands/core/call.h"
#include "commands/core/command_table.h"
#include "types/string_value.h"

namespace ashlar::redis::string_commands {

inline constexpr uint64_t kMaximumStringBytes = kMaximumChunkedBytes;

// Lends the thread's Object, so that reading a small value allocates nothing. A thread must not
// have two at a time.
class ScratchObject {
 public:
  ScratchObject() : object_(of_this_thread()) {}
  ~ScratchObject() {
    if (object_.value.capacity() > kKeptBytes) std::string().swap(object_.value);
  }
  ScratchObject(const ScratchObject&) = delete;
  ScratchObject& operator=(const ScratchObject&) = delete;

  Object* get() const { return &object_; }
  Object& operator*() const { return object_; }
  Object* operator->() const { return &object_; }

 private:
  static constexpr std::size_t kKeptBytes = 64 << 10;

  static Object& of_this_thread() {
    thread_local Object object;
    return object;
  }

  Object& object_;
};

// An absent key gives an empty value. kWrongType for a collection.
inline Status load_string(const Call& call, std::size_t position, Object* object) {
  ASHLAR_TRY(call.store.load(call.key(position), object));
  return object->exists() && object->type != KeyType::kString ? wrong_type() : Status();
}

// StringValue::write() with Redis's limit.
inline Status write_string(StringValue& string, uint64_t offset, std::string_view bytes) {
  if (offset + bytes.size() > kMaximumStringBytes) {
    return command_error("ERR string exceeds maximum allowed size (proto-max-bulk-len)");
  }
  return string.write(offset, bytes);
}

// The position of a bit, from an offset that counts units of so many bits.
inline Result<int64_t> bit_offset_argument(std::string_view text, int64_t unit = 1) {
  constexpr int64_t kLastBit = kMaximumStringBytes * 8 - 1;
  ASHLAR_TRY_ASSIGN(const int64_t offset,
                    integer_argument(text, 0, kLastBit / unit,
                                     "ERR bit offset is not an integer or out of range"));
  return offset * unit;
}

// An inclusive range of positions.
struct Positions {
  int64_t first = 0;
  int64_t last = -1;

  bool empty() const { return first > last; }
  bool is_backward_from_end() const { return first < 0 && last < 0 && first > last; }
  // Counts negative positions from the end. As in Redis, one before the start becomes 0.
  Positions within(int64_t length) const {
    const auto resolve = [&](int64_t at) {
      return at < 0 ? std::max<int64_t>(at + length, 0) : at;
    };
    return {resolve(first), std::min(resolve(last), length - 1)};
  }
};

// Parts of add_string_commands().
void add_bitmap_commands(CommandTable* table);
void add_bitfield_commands(CommandTable* table);
void add_hyperloglog_commands(CommandTable* table);
Status lcs(Call& call);

}  // namespace ashlar::redis::string_commands
