#include "tools/server/small_file.h"

#include <cerrno>
#include <cstdio>
#include <cstring>

namespace ashlar::redis {

Result<std::string> read_small_file(const std::string& path, std::size_t limit_bytes) {
  const auto failure = [&](int error) {
    return Status::invalid_argument("cannot read '" + path + "': " + std::strerror(error));
  };
  std::string content(limit_bytes + 1, '\0');
  std::FILE* file = std::fopen(path.c_str(), "rb");
  if (file == nullptr) return failure(errno);
  content.resize(std::fread(content.data(), 1, content.size(), file));
  const int error = std::ferror(file) != 0 ? errno : 0;
  std::fclose(file);
  if (error != 0) return failure(error);
  if (content.size() <= limit_bytes) return content;
  return Status::invalid_argument("'" + path + "' has more than " + std::to_string(limit_bytes) +
                                  " bytes");
}

}  // namespace ashlar::redis
