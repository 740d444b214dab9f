#include "tools/import/importer.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "base/try.h"
#include "document/json_reader.h"
#include "tools/format/json_text.h"
#include "tools/import/checked_source.h"
#include "tools/input/interrupt.h"
#include "types/server_keys.h"

namespace ashlar::tools {

namespace {

// A batch is in memory as a whole; large values make it end early.
constexpr uint64_t kMostBatchBytes = uint64_t{8} << 20;
// Every process that opens the database replays the entries that are only in the WAL. An import of
// this size, counting kReplayBytesPerEntry more for each entry, therefore ends with a flush.
constexpr uint64_t kFlushedImportBytes = uint64_t{1} << 20;
constexpr uint64_t kReplayBytesPerEntry = 64;

uint64_t now_ms() {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return static_cast<uint64_t>(std::chrono::duration_cast<std::chrono::milliseconds>(now).count());
}

void add_entry(std::string_view key, std::string_view value, std::optional<uint64_t> expires_at_ms,
               Batch* batch) {
  if (expires_at_ms) {
    batch->set_until(key, value, *expires_at_ms);
  } else {
    batch->set(key, value);
  }
}

}  // namespace

Importer::Importer(OpenDatabase open_database, EntrySource& source, std::string name,
                   const ImportOptions& options, OnNote on_note)
    : open_database_(std::move(open_database)),
      source_(source),
      name_(std::move(name)),
      options_(options),
      on_note_(std::move(on_note)),
      most_batch_bytes_(kMostBatchBytes) {}

Status Importer::run(const OnProgress& on_progress) {
  Status imported = import_all(on_progress);
  // A sound file without entries yields an empty database.
  if (imported.ok() && report_.bad == 0) imported = open_database();
  if (imported.ok() && !options_.check_only && !numbers_)
    report_.overwritten += source_.overwrites().value_or(0);
  Status finished = finish();
  return imported.ok() ? std::move(finished) : std::move(imported);
}

Status Importer::open_database() {
  if (db_ != nullptr || options_.check_only) return {};
  ASHLAR_TRY_ASSIGN(db_, open_database_());
  server_keys_.write_to(db_);
  most_batch_bytes_ = std::min(kMostBatchBytes, db_->most_batch_bytes());
  if (source_.makes_keys() && !source_.overwrites()) {
    const KeyRange keys = db_->db().keys("", {.limit = 1});
    counts_overwritten_ = keys.begin() != keys.end();
  }
  return {};
}

Status Importer::finish() {
  for (const std::string& line : server_keys_.left_out().lines()) on_note_(line);
  report_.lacks_parts = server_keys_.left_out().has_parts();
  if (const auto distant = keys_.count_distant_repeats(); distant.ok()) {
    report_.replaced += *distant;
    report_.overwritten -= std::min(report_.overwritten, *distant);
  } else {
    on_note_(fmt::format("not all repeated keys were counted: {}", distant.status().message()));
  }
  if (db_ == nullptr || report_.imported == 0 || options_.in_transaction) return {};
  if (options_.syncs) ASHLAR_TRY(db_->sync());
  const uint64_t replay_bytes = added_bytes_ + report_.imported * kReplayBytesPerEntry;
  if (replay_bytes < kFlushedImportBytes || interrupted()) return {};
  if (const Status flushed = db_->flush(); !flushed.ok()) {
    on_note_(fmt::format("the entries are stored, but not flushed: {}", flushed.message()));
  }
  return {};
}

Status Importer::import_all(const OnProgress& on_progress) {
  SourceEntry read;
  Status failure;
  while (failure.ok() && !interrupted()) {
    auto more = source_.next(&read);
    if (!more.ok()) failure = more.status();
    if (!more.ok() || !*more) break;
    line_ = read.line;
    if (read.is_numbered && read.problem.ok()) failure = number_key(&read.entry.key);
    if (failure.ok()) failure = import_entry(read);
    if (batch_.size() + server_keys_.pending_keys() >= options_.batch_entries ||
        batch_bytes_ >= most_batch_bytes_) {
      ASHLAR_TRY(write_batch());
      on_progress(report_);
    }
  }
  if (failure.ok() && !interrupted() && server_keys_.is_unfinished()) {
    failure = abandon_collection();
  }
  ASHLAR_TRY(write_batch());
  on_progress(report_);
  return failure.ok() && interrupted() ? interrupted_error() : failure;
}

Status Importer::number_key(std::string* key) {
  if (!numbers_) {
    ASHLAR_TRY(write_batch());
    ASHLAR_TRY(open_database());
    numbers_.emplace(*key);
    if (db_ != nullptr) ASHLAR_TRY(numbers_->skip_used(*db_));
  }
  *key = numbers_->next();
  return {};
}

Status Importer::import_entry(const SourceEntry& read) {
  const JsonLine& entry = read.entry;
  if (entry.is_library && read.problem.ok()) {
    if (server_keys_.is_unfinished()) ASHLAR_TRY(abandon_collection());
    ASHLAR_TRY(write_batch());
    ASHLAR_TRY(open_database());
    return server_keys_.add_library(entry.value);
  }
  const Status problem = read.problem.ok() ? check_limits(entry) : read.problem;
  if (!problem.ok()) return refuse(line_, problem);
  if (server_keys_.is_unfinished() && !server_keys_.is_continued_by(entry)) {
    ASHLAR_TRY(abandon_collection());
  }
  return entry.is_server_key() ? add_server_key(entry) : add(entry);
}

Status Importer::add_server_key(const JsonLine& entry) {
  if (const Status problem = server_keys_.check(entry); !problem.ok()) {
    ASHLAR_TRY(refuse(line_, problem));
    return server_keys_.is_unfinished() ? abandon_collection() : Status();
  }
  if (!batch_.empty() && !source_.has_distinct_keys()) ASHLAR_TRY(write_batch());
  server_key_line_ = line_;
  const bool has_expired = entry.expires_at_ms && *entry.expires_at_ms <= now_ms();
  if (!has_expired && !server_keys_.can_hold(entry)) ASHLAR_TRY(open_database());
  Status added = server_keys_.add(entry, has_expired);
  if (added.ok() && !has_expired) {
    added_bytes_ +=
        entry.part ? entry.part->elements.size() * kReplayBytesPerEntry : entry.value.size();
    if (!server_keys_.is_unfinished())
      count_key(entry.key, entry.database.value_or(0), line_, false);
  }
  if (!added.is(StatusCode::kTooLarge)) return added;
  return refuse_key({entry.database.value_or(0), entry.key}, line_, added);
}

Status Importer::abandon_collection() {
  return refuse(server_key_line_, server_keys_.abandon());
}

Status Importer::refuse(uint64_t line, const Status& problem) {
  ++report_.bad;
  const std::string message = fmt::format("{}, line {}, {}", name_, line, problem.message());
  if (!options_.skip_bad) return Status(problem.code(), message);
  on_note_(message);
  return {};
}

Status Importer::refuse_key(redis::Key key, uint64_t line, const Status& problem) {
  return source_.leave_out(key, problem) ? Status() : refuse(line, problem);
}

void Importer::warn_if_unqueryable(const JsonLine& entry) {
  const std::string_view value = entry.value;
  if (!value.starts_with('{') && !value.starts_with('[')) return;
  const Status document = check_json_document(value);
  if (document.ok() || !is_json(value) || ++report_.unqueryable > 1) return;
  on_note_(fmt::format("{}, {}, stored as text, which queries cannot read: {}", name_,
                       redis::key_text({0, entry.key}), document.message()));
}

Status Importer::add(const JsonLine& entry) {
  if (entry.expires_at_ms && *entry.expires_at_ms <= now_ms()) {
    ++report_.expired;
    return {};
  }
  ASHLAR_TRY(open_database());
  // Redis's strings are copied as they are. The readers of lines refuse such a document.
  if (line_ == 0) warn_if_unqueryable(entry);
  const uint64_t bytes = entry.key.size() + entry.value.size();
  const bool must_follow = server_keys_.pending_keys() > 0 && !source_.has_distinct_keys();
  if (batch_bytes_ + bytes > most_batch_bytes_ || must_follow) ASHLAR_TRY(write_batch());
  add_entry(entry.key, entry.value, entry.expires_at_ms, &batch_);
  batch_lines_.push_back(line_);
  added_bytes_ += bytes;
  batch_bytes_ += bytes;
  return {};
}

void Importer::count_key(std::string_view key, int database, uint64_t line, bool existed) {
  if (!keys_.add(key, database)) {
    if (existed) ++report_.overwritten;
  } else if (++report_.replaced == 1) {
    report_.replacing_line = line;
    report_.replaced_key = key;
  }
}

Status Importer::insert_numbered(const Batch& batch, const uint64_t* lines) {
  ASHLAR_TRY_ASSIGN(const std::vector<bool> is_written, db_->insert(batch));
  std::size_t at = 0;
  batch.for_each_write([&](const Batch::Write& write) {
    if (is_written[at]) {
      ++report_.imported;
      if (report_.first_numbered_key.empty()) report_.first_numbered_key = write.key;
      report_.last_numbered_key = write.key;
    } else {
      batch_.set(numbers_->next(), write.value);
      batch_lines_.push_back(lines[at]);
    }
    ++at;
  });
  return {};
}

Status Importer::overwrite(const Batch& batch, const uint64_t* lines) {
  std::vector<bool> existing;
  if (counts_overwritten_) {
    ASHLAR_TRY_ASSIGN(existing, db_->find_existing(batch));
  }
  // One sync in finish() serves all batches.
  const Status written = options_.check_only ? Status() : db_->write(batch);
  if (written.ok()) {
    report_.imported += batch.size();
    if (numbers_ || source_.overwrites()) return written;
    std::size_t at = 0;
    batch.for_each_write([&](const Batch::Write& write) {
      count_key(write.key, 0, lines[at], counts_overwritten_ && existing[at]);
      ++at;
    });
  }
  return written;
}

Status Importer::write(const Batch& batch, const uint64_t* lines) {
  const Status written =
      numbers_ && !options_.check_only ? insert_numbered(batch, lines) : overwrite(batch, lines);
  if (!written.is(StatusCode::kTooLarge) && !written.is(StatusCode::kDuplicate)) return written;
  if (batch.size() == 1) {
    std::string_view key;
    batch.for_each_write([&](const Batch::Write& write) { key = write.key; });
    return refuse_key({0, key}, *lines, written);
  }
  std::array<Batch, 2> halves;
  std::size_t number = 0;
  batch.for_each_write([&](const Batch::Write& write) {
    Batch& half = halves[number++ < batch.size() / 2 ? 0 : 1];
    add_entry(write.key, write.value, write.expires_at_ms, &half);
  });
  ASHLAR_TRY(write(halves[0], lines));
  return write(halves[1], lines + halves[0].size());
}

Status Importer::write_batch() {
  Status written;
  while (written.ok() && !batch_.empty()) {
    written = write(std::exchange(batch_, {}), std::exchange(batch_lines_, {}).data());
  }
  batch_.clear();
  batch_lines_.clear();
  batch_bytes_ = 0;
  ASHLAR_TRY(written);
  return server_keys_.commit(&report_.imported, &report_.expired);
}

}  // namespace ashlar::tools
