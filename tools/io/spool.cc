#include "tools/io/spool.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>

#include "base/try.h"
#include "tools/io/output_file.h"

namespace ashlar::tools {
namespace {

std::string temporary_folder() {
  const char* const folder = std::getenv("TMPDIR");
  return folder != nullptr && *folder != '\0' ? folder : "/tmp";
}

Status spool_error() {
  const int reason = errno;
  const std::string name =
      fmt::format("a temporary file in {} (TMPDIR chooses the folder)", temporary_folder());
  errno = reason;
  return write_error(name);
}

}  // namespace

Spool::~Spool() {
  if (descriptor_ >= 0) close(descriptor_);
}

Status Spool::append(std::string_view bytes) {
  if (!tail_.empty() && tail_.size() + bytes.size() > memory_bytes_) ASHLAR_TRY(write_tail());
  tail_.append(bytes);
  return {};
}

Status Spool::write_tail() {
  if (descriptor_ < 0) {
    std::string path = temporary_folder() + "/ashlar-XXXXXX";
    descriptor_ = mkostemp(path.data(), O_CLOEXEC);
    if (descriptor_ < 0) return spool_error();
    unlink(path.c_str());
  }
  for (std::size_t done = 0; done < tail_.size();) {
    const ssize_t written = pwrite(descriptor_, tail_.data() + done, tail_.size() - done,
                                   static_cast<off_t>(file_bytes_ + done));
    if (written < 0 && errno != EINTR) return spool_error();
    if (written > 0) done += static_cast<std::size_t>(written);
  }
  file_bytes_ += tail_.size();
  tail_.clear();
  return {};
}

Status Spool::read(uint64_t offset, char* to, std::size_t bytes) const {
  while (bytes > 0 && offset < file_bytes_) {
    const ssize_t got = pread(descriptor_, to, std::min<uint64_t>(bytes, file_bytes_ - offset),
                              static_cast<off_t>(offset));
    if (got < 0 && errno == EINTR) continue;
    if (got == 0) errno = EIO;
    if (got <= 0) return spool_error();
    to += got;
    offset += static_cast<uint64_t>(got);
    bytes -= static_cast<std::size_t>(got);
  }
  if (bytes > 0) tail_.copy(to, bytes, offset - file_bytes_);
  return {};
}

}  // namespace ashlar::tools
