#include "env/file_copy.h"

#include <algorithm>
#include <functional>
#include <string_view>

#include "base/checksum.h"
#include "base/try.h"

namespace ashlar {
namespace {

constexpr std::size_t kPieceBytes = std::size_t{512} << 10;

// Hands on the whole file piece by piece.
Status read_through(const File& file, FileDigest* digest,
                    const std::function<Status(uint64_t offset, std::string_view piece)>& take) {
  ASHLAR_TRY_ASSIGN(digest->bytes, file.size());
  std::string piece;
  for (uint64_t offset = 0; offset < digest->bytes; offset += piece.size()) {
    piece.resize(std::min<uint64_t>(kPieceBytes, digest->bytes - offset));
    ASHLAR_TRY(file.read(offset, piece.data(), piece.size()));
    digest->checksum = crc32c(piece, digest->checksum);
    ASHLAR_TRY(take(offset, piece));
  }
  return {};
}

Status copy_all(const File& from, File* to, FileDigest* digest) {
  ASHLAR_TRY(read_through(from, digest, [&](uint64_t offset, std::string_view piece) {
    return to->write(offset, piece);
  }));
  return to->sync();
}

}  // namespace

Result<FileDigest> digest_file(Env& env, const std::string& path) {
  ASHLAR_TRY_ASSIGN(const auto file, env.open_file(path, {.mode = OpenMode::kRead}));
  FileDigest digest;
  ASHLAR_TRY(read_through(*file, &digest, [](uint64_t, std::string_view) { return Status(); }));
  return digest;
}

Result<FileDigest> copy_file(Env& env, const std::string& from, const std::string& to) {
  ASHLAR_TRY_ASSIGN(const auto file, env.open_file(from, {.mode = OpenMode::kRead}));
  return copy_file(env, *file, to);
}

Result<FileDigest> copy_file(Env& env, const File& from, const std::string& to) {
  FileDigest digest;
  ASHLAR_TRY_ASSIGN(const auto file, env.open_file(to, {.mode = OpenMode::kCreate}));
  if (Status copied = copy_all(from, file.get(), &digest); !copied.ok()) {
    (void)env.remove(to).ok();
    return copied;
  }
  return digest;
}

}  // namespace ashlar
