// Leaves as compressors like them: what follows from the records is left out, and what is alike
// lies together.
//
//   as it is   0 | page, 4096 bytes
//   packed     1 | count | prefix length | prefix | fronts | suffixes | values | page's checksum
//              1   2       2                                                     4
//              2 | the same, but value pointers lie behind the values
//              (table/format/packed_pointers.h)
//
//   fronts     of all records: what lies before a record's key suffix
//   suffixes   of all keys; if all have the same length, their first bytes, then their second, …
//
// Example, the leaf of leaf.h with one more record, set "key3" = "b", sequence 0:
//   01 03 00 03 00 | 6b 65 79 | 41 01 01 07  02 01 00  01 01 01 | 31 32 33 | 61 62 | checksum
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "base/limits.h"

namespace ashlar {

// A page that does not become shorter by packing is stored as it is, with a byte in front.
inline constexpr std::size_t kMostPackedPageBytes = kPageBytes + 1;

// Appends a sealed data page that find_page_problem() has no objection to: packed, if unpack_page()
// makes the same page of that again, as it does of any that LeafWriter wrote and that is not wide;
// else as it is.
void pack_page(const char* page, std::string* out);

// Takes a page from the front of *packed, which may be anything, and writes it to `page`. False if
// there is none; then neither can be relied on. A null `page`: takes it only.
bool unpack_page(std::string_view* packed, char* page);

}  // namespace ashlar
