// Turns a range of the C++ API into a cursor handle.
#pragma once

#include "c/handles.h"

namespace ashlar::c {

// Both return the range's error if it could not be opened, and only then may `db` or `txn` be null.
Result<ashlar_cursor*> new_cursor(ashlar_db* db, const ashlar_snapshot* snapshot,
                                  ashlar_cursor::Range range);
Result<ashlar_cursor*> new_cursor(ashlar_txn* txn, ashlar_cursor::Range range);

}  // namespace ashlar::c
