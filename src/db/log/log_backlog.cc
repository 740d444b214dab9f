#include "db/log/log_backlog.h"

#include <algorithm>

#include "base/mutants.h"
#include "base/try.h"
#include "version/file_names.h"

namespace ashlar {
namespace {

// Each opening leaves a segment, and every later one reads its header.
constexpr uint64_t kMostKeptGenerations = 1000;

// The last segment of a generation is truncated, while its positions go on to its capacity.
uint64_t bytes_of_last_segment(Env& env, std::string_view folder, const SegmentInfo& info) {
  const auto file = env.open_file(join_path(folder, segment_name(info.number)), {});
  return file.ok() ? (*file)->size().value_or(info.capacity) : info.capacity;
}

uint64_t extended_limit(uint64_t limit, const std::multiset<uint64_t>& extensions) {
  const bool is_extended = !extensions.empty() && !ASHLAR_MUTANT("backlog-not-extended");
  return limit + (is_extended ? *extensions.rbegin() : 0);
}

}  // namespace

LogBacklog::Extension::Extension(LogBacklog& backlog, uint64_t bytes)
    : backlog_(backlog), bytes_(bytes) {
  const Locked lock(backlog_.mutex_);
  backlog_.extensions_.insert(bytes_);
}

LogBacklog::Extension::~Extension() {
  const Locked lock(backlog_.mutex_);
  backlog_.extensions_.erase(backlog_.extensions_.find(bytes_));
}

Status LogBacklog::load() {
  ASHLAR_TRY_ASSIGN(const bool exists, env_.exists(folder_));
  if (!exists) return {};
  ASHLAR_TRY_ASSIGN(const auto entries, env_.list(folder_));
  const Locked lock(mutex_);
  for (const DirectoryEntry& entry : entries) {
    const std::optional<FileName> name = parse_file_name(entry.name);
    if (!name || name->type != FileType::kValues) continue;
    ASHLAR_TRY_ASSIGN(const auto file, env_.open_file(join_path(folder_, entry.name), {}));
    ASHLAR_TRY_ASSIGN(value_bytes_[name->number], file->size());
  }
  return {};
}

void LogBacklog::set_limit(uint64_t bytes) {
  const Locked lock(mutex_);
  limit_bytes_ = bytes;
}

void LogBacklog::keep_value_file(const std::string& path, uint64_t number, uint64_t bytes) {
  if (ASHLAR_MUTANT("huge-values-not-retained")) return;
  const std::string link = join_path(folder_, file_name(FileType::kValues, number));
  const Locked lock(mutex_);
  // A crash may have taken the number back.
  if (value_bytes_.erase(number) > 0) remove_if_possible(env_, link);
  if (env_.create_folder(folder_).ok() && env_.link(path, link).ok()) value_bytes_[number] = bytes;
  // Commits that fail bring no flush, which would prune their files.
  const uint64_t limit = extended_limit(limit_bytes_, extensions_);
  uint64_t kept = 0;
  for (const auto& value : value_bytes_) kept += value.second;
  while (!value_bytes_.empty() && kept - value_bytes_.begin()->second >= limit) {
    const auto oldest = value_bytes_.extract(value_bytes_.begin());
    remove_if_possible(env_, join_path(folder_, file_name(FileType::kValues, oldest.key())));
    kept -= oldest.mapped();
  }
}

void LogBacklog::link_value_files(const std::string& checkpoint, uint64_t end_number) const {
  const std::string target = join_path(checkpoint, kRetainedFolderName);
  {
    const Locked lock(mutex_);
    if (value_bytes_.empty() || !env_.create_folder(target).ok()) return;
    for (const auto& [number, bytes] : value_bytes_) {
      if (number >= end_number) break;
      const std::string name = file_name(FileType::kValues, number);
      static_cast<void>(env_.link(join_path(folder_, name), join_path(target, name)).ok());
    }
  }
  static_cast<void>(env_.sync_folder(target).ok());
}

// Newest first, by file number. A segment gets its number while its predecessor is in use, so its
// last commit is older than the number of the second segment after it.
uint64_t LogBacklog::prune(const std::vector<SegmentInfo>& segments, uint64_t end, bool keeps_any) {
  const Locked lock(mutex_);
  const uint64_t limit = keeps_any ? extended_limit(limit_bytes_, extensions_) : 0;
  uint64_t kept = 0;
  uint64_t surcharge = 0;  // the part of `kept` that only limits the number of generations
  uint64_t from = end;
  auto value = value_bytes_.rbegin();
  const auto no_value = value_bytes_.rend();
  const auto keep_values_above = [&](uint64_t number) {
    for (; value != no_value && value->first > number && kept < limit; ++value) {
      kept += value->second;
    }
  };
  for (std::size_t i = segments.size(); i-- > 0 && kept < limit;) {
    if (i + 2 < segments.size()) keep_values_above(segments[i + 2].number);
    if (kept >= limit || segments[i].start >= from) continue;
    uint64_t bytes = from - segments[i].start;
    if (i + 1 == segments.size() || segments[i + 1].generation != segments[i].generation) {
      bytes = std::min(bytes, bytes_of_last_segment(env_, parent_folder(folder_), segments[i]));
      const uint64_t charged = std::max(bytes, limit / kMostKeptGenerations);
      surcharge += charged - bytes;
      bytes = charged;
    }
    kept += bytes;
    from = segments[i].start;
  }
  if (!segments.empty()) keep_values_above(segments.front().number);
  for (auto old = value_bytes_.begin(), first_kept = value.base(); old != first_kept;) {
    remove_if_possible(env_, join_path(folder_, file_name(FileType::kValues, old->first)));
    old = value_bytes_.erase(old);
  }
  kept_bytes_ = kept - surcharge;
  return from;
}

void LogBacklog::remember(const LogPlace& place) {
  constexpr std::size_t kMostPlaces = 256;
  const Locked lock(mutex_);
  std::erase_if(places_, [&](const LogPlace& known) { return known.sequence == place.sequence; });
  if (places_.size() == kMostPlaces) places_.erase(places_.begin());
  places_.push_back(place);
}

LogPlace LogBacklog::nearest_place(SequenceNumber sequence) const {
  LogPlace nearest;
  const Locked lock(mutex_);
  for (const LogPlace& place : places_) {
    if (place.sequence <= sequence && place.position > nearest.position) nearest = place;
  }
  return nearest;
}

}  // namespace ashlar
