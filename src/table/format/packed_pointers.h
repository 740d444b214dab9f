// The value pointers of a leaf as compressors like them: each as the step from the one before,
// which is always the same where values of one length lie in order, and their checksums apart.
//
//   length of the steps | steps | checksums
//   varint                        4 each
//
//   step   three varints: the file number, less the one before; the offset, less offset and
//          length before; the length.
//          A difference d is stored as 2d, or as -2d - 1 if it is negative ("ZigZag").
//
// Example, two values of 1,024 bytes in file 7, at offsets 4096 and 5136:
//   09 | 0e 80 40 80 08 | 00 20 80 08 | checksums
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "base/coding.h"
#include "base/value_pointer.h"

namespace ashlar {

// Appends them to *out.
void pack_pointers(std::span<const ValuePointer> pointers, std::string* out);

// Ownership: the packed bytes must outlive it.
// Threads:   one at a time.
class PackedPointers {
 public:
  // Takes so many from the front of *packed, which may be anything; false if they are not there.
  bool take(std::string_view* packed, uint32_t count);
  // Writes the next one as a table has it; of damaged bytes, just any.
  void unpack_next(char* to);

 private:
  ByteReader steps_{{}};
  ByteReader checksums_{{}};
  ValuePointer last_;
};

}  // namespace ashlar
