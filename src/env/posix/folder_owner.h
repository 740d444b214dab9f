// Gives new files and folders to the owner of the folder that holds them, so that a write by root
// does not lock a user out of their own database.
#pragma once

#include <string>

namespace ashlar {

// Sets the owner and group of what the caller has just created at `path`, and has open as
// `descriptor`, to those of its parent folder. Sets only the group, or nothing, where the process
// may not do more.
void inherit_folder_owner(int descriptor, const std::string& path);

}  // namespace ashlar
