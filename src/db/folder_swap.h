// Replaces the database in a folder by another one, atomically across crashes.
//
// The folder itself may be a mount point, or its parent not writable, so files are moved inside it:
//
//   1. The new database is complete in the subfolder .incoming, and gets a file INSTALL.
//   2. CURRENT moves to the subfolder .outgoing. From here on the next opening finishes the swap.
//   3. The other old files follow, and .outgoing is set aside or removed.
//   4. The new files move up, CURRENT last.
#pragma once

#include <string>
#include <string_view>

#include "env/env.h"

namespace ashlar {

inline constexpr char kIncomingFolderName[] = ".incoming";

// The database must be closed. With a `label`, the old one is kept as `folder`.`label`, or as
// `folder`/`label` if it cannot be moved there. Returns where it is kept.
//   kBusy  another process has opened it.
Result<std::string> swap_in_database(Env& env, const std::string& folder, std::string_view label);

// Finishes a swap that was cut off after step 2; does nothing if there is none.
Status finish_swap(Env& env, const std::string& folder);

}  // namespace ashlar
