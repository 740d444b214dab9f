// A string of which a command reads or changes only some bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "ashlar/result.h"
#include "base/chunked_string.h"
#include "base/value_pointer.h"
#include "types/store.h"

namespace ashlar::redis {

// A change that leaves a string longer than kMaximumPlainBytes splits it into chunks
// (base/chunked_string.h), so that later changes cost only the bytes that they touch. It stays one
// plain value if the format version lacks chunks, or if they would not fit into the commit.
//
// After an error the object must be dropped, and the command undone.
//
// Ownership: the store and the key's name must outlive it.
// Threads:   one at a time.
class StringValue {
 public:
  // A dense HyperLogLog is shorter.
  static constexpr std::size_t kMaximumPlainBytes = 16 << 10;

  // An absent key gives an empty string. kWrongType for a collection.
  static Result<StringValue> open(Store& store, Key key);

  // Whether the key held a string when it was opened.
  bool exists() const { return exists_; }
  uint64_t size() const { return size_; }

  // Fills `part` with the bytes from `offset` on, and with zeros beyond the end.
  Status read(uint64_t offset, std::span<char> part);
  // Pads the string with zeros up to `offset` if it is shorter, also for empty `bytes`. The result
  // has at most kMaximumChunkedBytes. kTooLarge if a command could not read it whole.
  Status write(uint64_t offset, std::string_view bytes);
  // Call it once after any write(), and only then. The expiry time is kept.
  Status save();

 private:
  using VisitPlain = std::function<void(uint64_t size, std::optional<std::string_view> value)>;

  StringValue(Store& store, Key key) : store_(&store), key_(key) {}

  // Shows a plain value where the local engine has it. Without `needs_value`, no value file is
  // read.
  Status peek(bool needs_value, const VisitPlain& visit);
  Status load_whole();
  bool fits_commit(uint64_t bytes) const;
  // Picks the form for a write of `bytes` that leaves the string with `new_size`.
  Status choose_form(uint64_t new_size, uint64_t bytes);
  Status withdraw_head();
  Status write_in_chunk(uint64_t offset, std::string_view bytes);

  Store* store_;
  Key key_;
  bool exists_ = false;
  uint64_t size_ = 0;
  uint64_t expires_at_ms_ = 0;
  // With neither of these it is a plain value that has not been copied.
  std::optional<std::string> whole_;
  std::optional<ChunkedHead> head_;
  ValuePointer pointer_;  // of a plain value in a value file
  bool is_head_stored_ = false;
};

}  // namespace ashlar::redis
