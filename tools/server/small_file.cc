#include "tools/server/small_file.h"

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <map>

#include "base/try.h"

namespace ashlar::redis {
namespace {

Result<std::string> read_up_to_limit(const std::string& path, std::size_t limit_bytes) {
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

}  // namespace

Result<std::string> read_small_file(const std::string& path, std::size_t limit_bytes) {
  // On a reload, a pipe would be empty or wait for a writer forever.
  static std::map<std::string, std::string> read_pipes;
  if (const auto found = read_pipes.find(path); found != read_pipes.end()) return found->second;
  std::error_code ignored;
  const bool is_regular = std::filesystem::is_regular_file(path, ignored);
  ASHLAR_TRY_ASSIGN(std::string content, read_up_to_limit(path, limit_bytes));
  if (!is_regular) read_pipes[path] = content;
  return content;
}

}  // namespace ashlar::redis
