// Directory entries that do not make a folder count as occupied.
#pragma once

#include <string_view>

namespace ashlar {

// Whether file systems, file managers or version control put such an entry into a folder that its
// user regards as empty: lost+found, Thumbs.db, every hidden name (.gitkeep, .DS_Store) and so on.
bool is_incidental_entry(std::string_view name);

}  // namespace ashlar
