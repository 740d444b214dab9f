#include "tools/import/checked_source.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstring>
#include <span>
#include <utility>
#include <vector>

#include "base/hash.h"
#include "base/limits.h"
#include "base/try.h"
#include "tools/import/document_keys.h"
#include "tools/import/repeated_keys.h"
#include "tools/import/replaced_fields.h"
#include "tools/import/text_input.h"
#include "tools/input/interrupt.h"

namespace ashlar::tools {
namespace {

// The checked entries wait in a spool of at most this size. Otherwise the file is parsed again.
constexpr uint64_t kMaximumSpooledBytes = uint64_t{1} << 30;
// Documents are compared with the target's in groups of at most this size.
constexpr std::size_t kComparedEntries = 256;
constexpr std::size_t kComparedBytes = std::size_t{4} << 20;

// Precedes the key and the value of each entry in the spool.
struct SpooledEntry {
  uint64_t line = 0;
  uint64_t key_bytes = 0;
  uint64_t value_bytes = 0;
  std::optional<uint64_t> expires_at_ms;
  bool is_numbered = false;
};

// Finds documents that have the key of an earlier one, but not its value.
class KeyConflicts {
 public:
  // Errors are those of Spool.
  Result<bool> add(const JsonLine& entry) {
    const uint64_t hash = hash_key(entry.value);
    pair_.assign(entry.key).append(reinterpret_cast<const char*>(&hash), sizeof hash);
    const bool is_recent = pairs_.add(pair_);
    ASHLAR_TRY_ASSIGN(const bool repeats, keys_.add_exactly(entry.key));
    if (!repeats || is_recent) return false;
    ASHLAR_TRY_ASSIGN(const bool is_equal, pairs_.is_spooled(pair_));
    return !is_equal;
  }

 private:
  RepeatedKeys keys_;
  RepeatedKeys pairs_;
  std::string pair_;
};

class CheckedSource : public EntrySource {
 public:
  CheckedSource(std::unique_ptr<EntrySource> source, CheckOptions options)
      : source_(std::move(source)), options_(std::move(options)) {
    if (options_.target == nullptr) return;
    const KeyRange keys = options_.target->keys(options_.key_prefix, {.limit = 1});
    has_old_keys_ = keys.begin() != keys.end();
  }

  Status check_file() {
    bool has_repeats = false;
    if (!source_->has_checked_rows() || compares_fields() || compares_keys()) {
      ASHLAR_TRY_ASSIGN(has_repeats, read_all());
      ASHLAR_TRY(start_again());
    }
    if (has_repeats && !options_.keeps_last) {
      ASHLAR_TRY(find_conflict());
      ASHLAR_TRY(start_again());
    }
    if (makes_keys() && !has_repeats && (!has_old_keys_ || compares_fields()))
      overwrites_ = replaced_.count();
    return {};
  }

  Result<bool> next(SourceEntry* read) override {
    if (source_->can_restart()) return spool_ ? next_spooled(read) : source_->next(read);
    if (served_ == group_size_) {
      ASHLAR_TRY(failure_);
      ASHLAR_TRY_ASSIGN(const bool found, next_streamed(read));
      if (!found || !is_compared(*read)) return found;
      ASHLAR_TRY(read_group(read));
    }
    std::swap(*read, group_[served_++]);
    return true;
  }

  bool makes_keys() const override { return source_->makes_keys(); }
  std::optional<uint64_t> overwrites() const override { return overwrites_; }
  std::vector<IndexInfo> indexes() const override { return source_->indexes(); }

 private:
  bool compares_fields() const {
    return has_old_keys_ && !options_.replaces && source_->guesses_keys();
  }
  bool compares_keys() const { return makes_keys() && !source_->has_distinct_keys(); }
  bool is_compared(const SourceEntry& read) const {
    return read.problem.ok() && !read.is_numbered && compares_fields();
  }

  // Returns whether a key repeats.
  Result<bool> read_all() {
    spool_ = std::make_unique<Spool>();
    RepeatedKeys keys;
    bool has_repeats = false;
    bool has_ids = false;
    Status problem;
    // A missing id is no problem if later lines show that the field is not the key.
    for (SourceEntry read; problem.ok() || source_->guesses_keys();) {
      const Result<bool> found = next_unchecked(&read);
      if (!found.ok()) return problem.ok() ? found.status() : problem;
      if (!*found) break;
      if (read.is_numbered && has_ids && read.problem.ok()) {
        replaced_ = {};
        group_size_ = group_bytes_ = 0;
        ASHLAR_TRY(source_->restart());
        return read_all();
      }
      spool(read);
      if (!read.problem.ok()) {
        if (!options_.skips_bad && problem.ok()) problem = error_at(read.line, read.problem);
      } else if (!read.is_numbered) {
        has_ids = true;
        if (compares_keys() && keys.add(read.entry.key)) has_repeats = true;
        if (compares_fields() && add_to_group(&read)) ASHLAR_TRY(compare_group(group_size_, true));
      }
    }
    ASHLAR_TRY(problem);
    ASHLAR_TRY(compare_group(group_size_, true));
    ASHLAR_TRY(check_fields());
    ASHLAR_TRY_ASSIGN(const uint64_t distant, keys.count_distant_repeats());
    return has_repeats || distant > 0;
  }

  Result<bool> next_unchecked(SourceEntry* read) {
    if (interrupted()) return interrupted_error();
    Result<bool> found = source_->next(read);
    if (found.ok() && *found && read->problem.ok() && !read->is_numbered && !read->entry.is_library)
      read->problem = check_limits(read->entry);
    return found;
  }

  Status find_conflict() {
    for (SourceEntry read;;) {
      if (interrupted()) return interrupted_error();
      ASHLAR_TRY_ASSIGN(const bool found, next(&read));
      if (!found) return {};
      ASHLAR_TRY(check_conflict(read));
    }
  }

  Status check_conflict(const SourceEntry& read) {
    if (!read.problem.ok() || read.is_numbered) return {};
    ASHLAR_TRY_ASSIGN(const bool conflicts, conflicts_.add(read.entry));
    if (!conflicts) return {};
    return Status::invalid_argument(fmt::format(
        "{}, line {}, an earlier line has the key {} too, with other values; choose other keys "
        "with --key FIELD,FIELD or --number, or let the last line win with --keep-last",
        options_.name, read.line, quoted_excerpt(read.entry.key)));
  }

  Result<bool> next_streamed(SourceEntry* read) {
    ASHLAR_TRY_ASSIGN(const bool found, next_unchecked(read));
    if (found && !options_.keeps_last && compares_keys()) ASHLAR_TRY(check_conflict(*read));
    return found;
  }

  // Reads a pipe ahead, from `read` on. The group ends with any entry that is not compared.
  Status read_group(SourceEntry* read) {
    served_ = group_size_ = group_bytes_ = 0;
    bool has_other = false;
    while (!add_to_group(read) && group_size_ < options_.batch_entries && !has_other) {
      const Result<bool> found = next_streamed(read);
      failure_ = found.status();
      if (!found.ok() || !*found) break;
      has_other = !is_compared(*read);
    }
    ASHLAR_TRY(compare_group(group_size_ - (has_other ? 1 : 0), false));
    return check_fields();
  }

  // Takes `read`, and returns whether the group is full.
  bool add_to_group(SourceEntry* read) {
    group_.resize(kComparedEntries);
    group_bytes_ += read->entry.value.size();
    std::swap(*read, group_[group_size_++]);
    return group_size_ == kComparedEntries || group_bytes_ >= kComparedBytes;
  }

  Status compare_group(std::size_t count, bool clears) {
    if (clears) group_size_ = group_bytes_ = 0;
    return count == 0 ? Status() : replaced_.add(*options_.target, std::span(group_).first(count));
  }

  Status check_fields() const {
    const std::string problem = replaced_.problem();
    return problem.empty() ? Status() : Status::invalid_argument(options_.name + ", " + problem);
  }

  void spool(const SourceEntry& read) {
    if (!spool_) return;
    const JsonLine& entry = read.entry;
    const SpooledEntry head = {read.line, entry.key.size(), entry.value.size(), entry.expires_at_ms,
                               read.is_numbered};
    const bool is_plain = read.problem.ok() && !entry.is_server_key() && !entry.is_library;
    if (!is_plain || spool_->size() + entry.value.size() > kMaximumSpooledBytes ||
        !spool_->append({reinterpret_cast<const char*>(&head), sizeof head}).ok() ||
        !spool_->append(entry.key).ok() || !spool_->append(entry.value).ok()) {
      spool_.reset();
    }
  }

  Status start_again() {
    if (!spool_) return source_->restart();
    spooled_ = std::make_unique<ReadBuffer>(spool_reader(*spool_));
    return {};
  }

  Result<bool> next_spooled(SourceEntry* read) {
    SpooledEntry head;
    ASHLAR_TRY(spooled_->fill(sizeof head));
    if (spooled_->view().empty()) return false;
    std::memcpy(&head, spooled_->view().data(), sizeof head);
    const std::size_t bytes = sizeof head + head.key_bytes + head.value_bytes;
    ASHLAR_TRY(spooled_->fill(bytes));
    const char* const key = spooled_->view().data() + sizeof head;
    read->line = head.line;
    read->is_numbered = head.is_numbered;
    read->entry.key.assign(key, head.key_bytes);
    read->entry.value.assign(key + head.key_bytes, head.value_bytes);
    read->entry.expires_at_ms = head.expires_at_ms;
    spooled_->consume(bytes);
    return true;
  }

  Status error_at(uint64_t line, const Status& problem) const {
    return {problem.code(), fmt::format("{}, line {}, {}", options_.name, line, problem.message())};
  }

  const std::unique_ptr<EntrySource> source_;
  const CheckOptions options_;
  bool has_old_keys_ = false;
  std::optional<uint64_t> overwrites_;
  KeyConflicts conflicts_;
  ReplacedFields replaced_;
  std::unique_ptr<Spool> spool_;  // null unless it has all entries so far
  std::unique_ptr<ReadBuffer> spooled_;
  std::vector<SourceEntry> group_;
  std::size_t group_size_ = 0;
  std::size_t group_bytes_ = 0;
  std::size_t served_ = 0;  // of a pipe's group
  Status failure_;          // of a pipe, after its group
};

}  // namespace

Status check_limits(const JsonLine& entry) {
  if (entry.key.empty() && !entry.is_server_key()) {
    return Status::invalid_argument("the key is empty");
  }
  if (entry.key.size() > kMaximumKeyBytes) {
    return Status::too_large(
        fmt::format("the key has {} bytes; 65536 are allowed", entry.key.size()));
  }
  if (entry.value.size() > kMaximumValueBytes) {
    return Status::too_large(fmt::format("the value has {} bytes; {} are allowed",
                                         entry.value.size(), kMaximumValueBytes));
  }
  return {};
}

Result<std::unique_ptr<EntrySource>> check_source(std::unique_ptr<EntrySource> source,
                                                  CheckOptions options) {
  // A dump file checks itself.
  if (source->left_out() != nullptr) return source;
  const bool is_file = source->can_restart();
  auto checked = std::make_unique<CheckedSource>(std::move(source), std::move(options));
  if (is_file) ASHLAR_TRY(checked->check_file());
  return std::unique_ptr<EntrySource>(std::move(checked));
}

}  // namespace ashlar::tools
