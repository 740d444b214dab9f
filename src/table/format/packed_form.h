// What is put in another order before it is compressed says by its first byte in which.
#pragma once

namespace ashlar {

enum class PackedForm : char {
  kPageAsItIs = 0,  // this and the next two: table/format/packed_page.h
  kLeaf = 1,
  kLeafWithPointersApart = 2,
  kValueRecords = 3,  // table/format/packed_records.h
};

}  // namespace ashlar
