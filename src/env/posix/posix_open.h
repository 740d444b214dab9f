// Descriptors of files that nobody takes for a standard stream.
#pragma once

#include <string>
#include <utility>

#include "ashlar/result.h"

namespace ashlar {

// An open one, which it closes.
class Descriptor {
 public:
  explicit Descriptor(int number) : number_(number) {}
  Descriptor(Descriptor&& other) noexcept : number_(other.release()) {}
  Descriptor& operator=(Descriptor&&) = delete;
  ~Descriptor();

  int get() const { return number_; }
  // For whoever closes it.
  int release() { return std::exchange(number_, -1); }

 private:
  int number_;  // -1: none
};

// As open(2), with O_CLOEXEC and mode 0660, but never 0, 1 or 2: in a program that was started
// without standard streams, or has closed them, these are free, and whatever it prints would go
// into the file. If no descriptor is left, files that are read now and then give theirs
// (env/posix/descriptor_place.h). Errors of posix_error().
Result<Descriptor> open_descriptor(const std::string& path, int flags);

// The same for a file in a folder whose content may be hostile: never waits for a pipe's other end,
// and writes to nothing that a symbolic link leads to. A file that it creates takes the folder's
// owner (env/posix/folder_owner.h).
//   kIoError  it is a pipe, or with O_RDWR a link.
Result<Descriptor> open_file_descriptor(const std::string& path, int flags);

}  // namespace ashlar
