#include "tools/output/output_file.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <random>
#include <system_error>
#include <utility>

#include "base/try.h"
#include "client/url.h"
#include "env/posix/posix_env.h"
#include "env/privacy.h"
#include "tools/format/json_text.h"
#include "tools/output/database_files.h"

namespace ashlar::tools {

namespace {

constexpr std::string_view kOpenFiles = "/proc/";

// Where the links at the end of the path lead to, so that the file there is replaced and not they;
// as far as /proc, where links are files that somebody has open: /dev/stdout leads there.
std::filesystem::path behind_links(std::filesystem::path path) {
  constexpr int kMostLinks = 40;  // as the kernel follows
  std::error_code error;
  for (int links = 0; links < kMostLinks && std::filesystem::is_symlink(path, error); ++links) {
    const auto folder = std::filesystem::canonical(path.parent_path() / ".", error);
    if (folder.string().starts_with(kOpenFiles)) return folder / path.filename();
    path = folder / std::filesystem::read_symlink(path, error);
  }
  return path;
}

// Null, with errno set, if there is something of that name. It allows no more than the one that it
// is to replace, nor than the database, which for a server shuts out other users.
std::FILE* create_new(const std::string& path, const std::filesystem::file_status& replaced,
                      const std::string& database) {
  const Privacy privacy = Privacy::of(*real_env(), database);
  const auto mode = exists(replaced) ? static_cast<mode_t>(replaced.permissions()) : mode_t{0666};
  const mode_t denied = client::is_url(database) ? S_IRWXO : privacy.denied();
  const int descriptor =
      open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode & ~denied);
  if (descriptor >= 0) privacy.apply(path);
  return descriptor < 0 ? nullptr : fdopen(descriptor, "wb");
}

// So that the names in it are on stable storage.
Status sync_folder_of(const std::string& path) {
  std::string folder = std::filesystem::path(path).parent_path().string();
  if (folder.empty()) folder = ".";
  const int descriptor = open(folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (descriptor < 0) return write_error(folder);
  Status status;
  if (fsync(descriptor) != 0) status = write_error(folder);
  close(descriptor);
  return status;
}

}  // namespace

Status write_error(std::string_view name) {
  const int reason = errno;
  const std::string message = fmt::format("{}: {}", name, std::strerror(reason));
  return reason == ENOSPC ? Status::no_space(message) : Status::io_error(message);
}

Result<std::unique_ptr<OutputFile>> OutputFile::open(const std::string& path,
                                                     const std::string& database) {
  ASHLAR_TRY(check_not_database_file(behind_links(path == "-" ? "/dev/stdout" : path), database));
  if (path == "-") {
    return std::unique_ptr<OutputFile>(new OutputFile(stdout, "standard output", {}));
  }
  std::error_code error;
  const auto found = std::filesystem::status(path, error);
  const std::string target = behind_links(path).string();
  const bool in_place =
      target.starts_with(kOpenFiles) ||
      (std::filesystem::exists(found) && !std::filesystem::is_regular_file(found));
  std::string part = in_place ? "" : fmt::format("{}.{:08x}.part", target, std::random_device()());
  std::FILE* const file =
      in_place ? std::fopen(path.c_str(), "abe") : create_new(part, found, database);
  if (file == nullptr) return write_error(path);
  return std::unique_ptr<OutputFile>(
      new OutputFile(file, in_place ? path : target, std::move(part)));
}

OutputFile::OutputFile(std::FILE* file, std::string path, std::string part)
    : file_(file),
      terminal_(isatty(fileno(file)) != 0),
      path_(std::move(path)),
      part_(std::move(part)) {}

OutputFile::~OutputFile() {
  if (file_ == nullptr || file_ == stdout) return;
  std::fclose(file_);
  if (!part_.empty()) std::remove(part_.c_str());
}

Status OutputFile::write(std::string_view bytes) {
  if (separator_.empty()) return encode(bytes);
  while (!bytes.empty()) {
    if (!is_in_line_) ASHLAR_TRY(encode(std::exchange(separator_, ",\n")));
    const std::string_view line = bytes.substr(0, bytes.find('\n'));
    is_in_line_ = line.size() == bytes.size();
    ASHLAR_TRY(encode(line));
    bytes.remove_prefix(line.size() + (is_in_line_ ? 0 : 1));
  }
  return {};
}

Status OutputFile::encode(std::string_view bytes) {
  if (gzip_) return put(gzip_->compress(bytes, false));
  return terminal_ ? put(escape_controls(bytes)) : put(bytes);
}

Status OutputFile::put(std::string_view bytes) {
  if (failure_.ok() && std::fwrite(bytes.data(), 1, bytes.size(), file_) != bytes.size()) {
    failure_ = write_error(path_);
  }
  return failure_;
}

Status OutputFile::finish() {
  if (!separator_.empty()) ASHLAR_TRY(encode(separator_ == kArrayStart ? "[]\n" : "\n]\n"));
  ASHLAR_TRY(gzip_ ? put(gzip_->compress("", true)) : failure_);
  if (std::fflush(file_) != 0) return write_error(path_);
  if (part_.empty()) return {};
  if (fsync(fileno(file_)) != 0) return write_error(path_);
  if (std::rename(part_.c_str(), path_.c_str()) != 0) return write_error(path_);
  std::fclose(file_);
  file_ = nullptr;
  return sync_folder_of(path_);
}

}  // namespace ashlar::tools
