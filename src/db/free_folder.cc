#include "db/free_folder.h"

#include <algorithm>
#include <string_view>
#include <vector>

#include "base/try.h"
#include "env/incidental_entries.h"
#include "version/current_file.h"
#include "version/file_names.h"
#include "version/numbered_files.h"
#include "wal/log_dump.h"
#include "wal/log_format.h"
#include "wal/log_reader.h"
#include "wal/log_segment.h"

namespace ashlar {
namespace {

// What CURRENT is written to before it gets its name.
constexpr std::string_view kNewCurrentFileName = "CURRENT.new";

// What a file without CURRENT beside it is.
enum class Remains : unsigned char {
  kOfCreation,  // nothing that anybody misses
  kOfDatabase,
  kIncidental,  // not the database's, and not in its way
  kForeign
};

// Whether there is nothing but zeros from the offset on.
Result<bool> is_blank_from(const File& file, uint64_t offset) {
  constexpr uint64_t kPieceBytes = 256 << 10;
  ASHLAR_TRY_ASSIGN(const uint64_t size, file.size());
  std::string piece;
  for (; offset < size; offset += piece.size()) {
    piece.resize(std::min(size - offset, kPieceBytes));
    ASHLAR_TRY(file.read(offset, piece.data(), piece.size()));
    if (piece.find_first_not_of('\0') != std::string::npos) return false;
  }
  return true;
}

// The first segment of a database has no commit before CURRENT is there, and was never used before.
Result<Remains> look_at_segment(Env& env, const std::string& path) {
  ASHLAR_TRY_ASSIGN(const auto file, env.open_file(path, {}));
  bool has_commit = false;
  const auto dumped = dump_segment(env, path, [&](const DumpedFrame& frame) {
    has_commit = has_commit || frame.header.kind == FrameKind::kCommit;
    return Status();
  });
  const uint64_t end = dumped.ok() ? dumped->valid_end : kLogBlockBytes;
  ASHLAR_TRY_ASSIGN(const bool ends_there, is_blank_from(*file, end));
  return has_commit || !ends_there ? Remains::kOfDatabase : Remains::kOfCreation;
}

Result<Remains> look_at_numbered(Env& env, const std::string& path, const FileName& name) {
  ASHLAR_TRY_ASSIGN(const FileSample sample, sample_file(env, path));
  const bool is_signed = has_signature(sample, name);
  if (!is_signed &&
      (name.type == FileType::kSort || !is_unsigned_database_file(sample, name.number, 0))) {
    return sample.bytes == 0 ? Remains::kIncidental : Remains::kForeign;
  }
  if (name.type == FileType::kLog && is_signed) return look_at_segment(env, path);
  const bool is_made_first = name.type == FileType::kLog || name.type == FileType::kManifest;
  return is_made_first ? Remains::kOfCreation : Remains::kOfDatabase;
}

// It holds no more than the number of a process; after a crash, any bytes in place of that.
Result<Remains> look_at_lock(Env& env, const std::string& path) {
  constexpr uint64_t kLongestLine = 21;
  ASHLAR_TRY_ASSIGN(const auto file, env.open_file(path, {}));
  ASHLAR_TRY_ASSIGN(const uint64_t size, file->size());
  return size > kLongestLine ? Remains::kForeign : Remains::kOfCreation;
}

Result<Remains> look_at(Env& env, const std::string& folder, const DirectoryEntry& entry) {
  const std::string path = join_path(folder, entry.name);
  const auto parsed = parse_file_name(entry.name);
  if (is_incidental_entry(entry.name)) return Remains::kIncidental;
  if (entry.is_directory) return Remains::kForeign;
  if (entry.name == kLockFileName) return look_at_lock(env, path);
  if (!parsed) {
    const bool is_ours = is_unnumbered_log_file(entry.name) || entry.name == kNewCurrentFileName;
    return is_ours ? Remains::kOfCreation : Remains::kForeign;
  }
  return look_at_numbered(env, path, *parsed);
}

// A commit may be in the ring alone.
bool ring_has_commits(Env& env, const std::string& path) {
  const auto listing = list_segments(env, path);
  if (!listing.ok() || listing->segments.empty()) return false;
  bool found = false;
  (void)replay_log(env, path, listing->segments.front().start, [&](const LogFrame&) {
    found = true;
    return Status::aborted("one is enough");
  });
  return found;
}

// Returns the names of what an unfinished creation has left.
Result<std::vector<std::string>> check_free_folder(Env& env, const std::string& path) {
  const auto was_here = [&](const std::string& what) {
    return Status::corruption(join_path(path, kCurrentFileName) + ": missing, though " + what);
  };
  ASHLAR_TRY_ASSIGN(const auto entries, env.list(path));
  std::vector<std::string> leftovers;
  std::string foreign;
  for (const DirectoryEntry& entry : entries) {
    ASHLAR_TRY_ASSIGN(const Remains remains, look_at(env, path, entry));
    if (remains == Remains::kOfDatabase) return was_here(entry.name + " is there");
    if (remains == Remains::kForeign) foreign = entry.name;
    if (remains == Remains::kOfCreation) leftovers.push_back(entry.name);
  }
  if (ring_has_commits(env, path)) return was_here("the log holds commits");
  if (foreign.empty()) return leftovers;
  return Status::invalid_argument(path + " is no database and not empty: it holds " + foreign);
}

}  // namespace

Result<bool> find_database(Env& env, const std::string& path) {
  const std::string current = join_path(path, kCurrentFileName);
  ASHLAR_TRY_ASSIGN(bool exists, env.exists(current));
  if (!exists) {
    const Status is_free = check_free_folder(env, path).status();
    // What was looked at may be a database that another process has made meanwhile.
    ASHLAR_TRY_ASSIGN(exists, env.exists(current));
    if (!exists) ASHLAR_TRY(is_free);
    if (!exists) return false;
  }
  const Status read = read_current(env, path).status();
  if (read.is(StatusCode::kInvalidArgument)) return read;
  return true;
}

Status clear_free_folder(Env& env, const std::string& path) {
  ASHLAR_TRY_ASSIGN(const auto leftovers, check_free_folder(env, path));
  for (const std::string& name : leftovers) {
    if (name != kLockFileName) ASHLAR_TRY(env.remove(join_path(path, name)));
  }
  return {};
}

}  // namespace ashlar
