#include "db/verification.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/try.h"

namespace ashlar {
namespace {

constexpr int kLogVerifyAttempts = 100;

}  // namespace

Status Verification::verify(const std::function<bool(uint64_t, uint64_t)>& progress,
                            VerifyFindings* findings) const {
  std::shared_ptr<const ReadView> view = views_.current();
  const std::shared_ptr<const Version> version = view->version;  // holding it keeps its files
  findings->entries += view->active->entry_count();
  for (const auto& memtable : view->immutables) findings->entries += memtable->entry_count();
  view.reset();
  const auto tables = version->all_tables();
  uint64_t total = 0;
  for (const auto& table : tables) total += table->summary.file_bytes;
  for (const auto& [number, file] : version->value_files) total += file->summary.file_bytes;

  const auto check = [&](const auto& file) -> Status {
    const std::size_t before = findings->problems.size();
    Status status = file.reader->verify(
        [&](std::string problem) { findings->problems.push_back(std::move(problem)); });
    if (status.is(StatusCode::kOutOfMemory)) return status;
    // What could not be read at all is a finding too, unless the file said so itself.
    if (!status.ok() && findings->problems.size() == before) {
      findings->problems.push_back(status.to_string());
    }
    ++findings->files;
    findings->bytes += file.summary.file_bytes;
    if (progress && !progress(findings->bytes, total)) {
      return Status::aborted("verification was stopped");
    }
    return {};
  };
  for (const auto& table : tables) {
    ASHLAR_TRY(check(*table));
    findings->entries += table->summary.entry_count;
  }
  for (const auto& [number, file] : version->value_files) ASHLAR_TRY(check(*file));
  if (!context_.options.read_only) {
    const Status named = versions_.verify();
    if (named.is(StatusCode::kOutOfMemory)) return named;
    if (!named.ok()) findings->problems.push_back(named.to_string());
  }
  check_pointers(*version, findings);
  return verify_log(findings);
}

// Every value file that a table or the log points to must be there.
void Verification::check_pointers(const Version& version, VerifyFindings* findings) const {
  for (const uint64_t number : huge_values_.missing_value_files()) {
    findings->problems.push_back(context_.path + ": the log points to value file " +
                                 std::to_string(number) + ", which is not in the manifest");
  }
  for (const auto& table : version.all_tables()) {
    for (const ValueReference& reference : table->summary.value_references) {
      if (version.value_files.contains(reference.file_number)) continue;
      findings->problems.push_back(table->path() + ": points to value file " +
                                   std::to_string(reference.file_number) +
                                   ", which is not in the manifest");
    }
  }
}

// Reads the log beside its writer: what is being written at this moment looks like its end. A
// read-only database has read it when it was opened, since when its writer may have released some.
Status Verification::verify_log(VerifyFindings* findings) const {
  const LogWriter* const writer = log_.writer();
  uint64_t suspected = UINT64_MAX;
  for (int attempt = 0; attempt < kLogVerifyAttempts; ++attempt) {
    const uint64_t start = versions_.log_bounds().start;
    uint64_t written = writer != nullptr ? writer->written() : 0;
    uint64_t only_in_ring = UINT64_MAX;
    uint64_t bytes = 0;
    const auto replayed =
        replay_log(context_.env, context_.path, start, [&](const LogFrame& frame) {
          bytes += frame.operations.size();
          if (frame.from_ring) only_in_ring = std::min(only_in_ring, frame.position);
          if (writer == nullptr) written = std::max(written, frame.durable);
          return Status();
        });
    // A flush meanwhile lets segments be reused under the reader: that says nothing about them.
    if (!replayed.ok() && versions_.log_bounds().start != start) continue;
    if (replayed.status().is(StatusCode::kBusy)) continue;
    const bool is_damaged = replayed.ok() && only_in_ring < written;
    // It may have been moved to its segment between two looks; not twice.
    if (is_damaged && std::exchange(suspected, only_in_ring) != only_in_ring) continue;
    findings->bytes += bytes;
    if (is_damaged) {
      findings->problems.push_back(context_.path + ": the log is damaged at position " +
                                   std::to_string(only_in_ring) + ", and will lack that once the " +
                                   "database is closed: flush() or compact() keeps it");
    }
    if (!replayed.status().is(StatusCode::kCorruption)) return replayed.status();
    if (!context_.options.read_only) findings->problems.emplace_back(replayed.status().message());
    return {};
  }
  if (context_.options.read_only) return {};
  return Status::busy("the log changed too fast to be verified; everything else was");
}

}  // namespace ashlar
