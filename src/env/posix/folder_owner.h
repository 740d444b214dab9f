// Gives new files and folders to the owner of the folder that holds them, so that a write by root
// does not lock a user out of their own database.
#pragma once

#include <string>

namespace ashlar {

// Sets the owner and group of what the caller has just created at `path`, and has open as
// `descriptor`, to those of its parent folder. Sets only the group, or nothing, where the process
// may not do more. In a database's folder it also gets the permissions of CURRENT, whatever the
// umask.
void inherit_folder_owner(int descriptor, const std::string& path);

// Copies the mode and ACL of a file, or only the rights of other users if the descriptors have
// different groups. The owner keeps access, and a folder can be searched by those who may read it.
void copy_permissions(int from, int to);

}  // namespace ashlar
