#include "tools/io/importer.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "base/limits.h"
#include "base/try.h"
#include "document/json_reader.h"
#include "tools/io/interrupt.h"
#include "tools/io/json_text.h"

namespace ashlar::tools {

namespace {

// A batch is in memory as a whole; large values make it end early.
constexpr uint64_t kMostBatchBytes = uint64_t{8} << 20;
// Of the memory budget. One commit may take an eighth, with what the engine adds to each entry.
constexpr uint64_t kShareOfBudget = 32;
// Other programs begin a text with it.
constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";

uint64_t most_batch_bytes(const Database* db) {
  if (db == nullptr) return kMostBatchBytes;
  return std::min(kMostBatchBytes, db->statistics().memory_budget / kShareOfBudget);
}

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

bool is_blank(const std::string& line) {
  return line.find_first_not_of(" \t\r") == std::string::npos;
}

// What the engine would refuse, found here so that the line can be named.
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

}  // namespace

Importer::Importer(Database* db, InputFile& input, const ImportOptions& options,
                   OnBadLine on_bad_line)
    : db_(db),
      input_(input),
      options_(options),
      on_bad_line_(std::move(on_bad_line)),
      most_batch_bytes_(most_batch_bytes(db)),
      server_keys_(db) {}

Status Importer::run(const OnProgress& on_progress) {
  std::string line;
  Status failure;
  while (failure.ok() && !interrupted()) {
    auto more = input_.read_line(&line);
    if (!more.ok()) failure = more.status();
    if (!more.ok() || !*more) break;
    if (++report_.lines == 1 && line.starts_with(kByteOrderMark)) {
      line.erase(0, kByteOrderMark.size());
    }
    if (is_blank(line)) continue;
    failure = import_line(line);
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

Status Importer::import_line(const std::string& line) {
  const auto entry = parse_json_line(line);
  const Status problem = entry.ok() ? check_limits(*entry) : entry.status();
  if (!problem.ok()) return refuse(report_.lines, problem);
  if (server_keys_.is_unfinished() && !server_keys_.is_continued_by(*entry)) {
    ASHLAR_TRY(abandon_collection());
  }
  return entry->is_server_key() ? add_server_key(*entry) : add(*entry);
}

Status Importer::add_server_key(const JsonLine& entry) {
  if (const Status problem = server_keys_.check(entry); !problem.ok()) {
    ASHLAR_TRY(refuse(report_.lines, problem));
    return server_keys_.is_unfinished() ? abandon_collection() : Status();
  }
  if (!batch_.empty()) ASHLAR_TRY(write_batch());
  server_key_line_ = report_.lines;
  const bool has_expired = entry.expires_at_ms && *entry.expires_at_ms <= now_ms();
  Status added = server_keys_.add(entry, has_expired);
  return added.is(StatusCode::kTooLarge) ? refuse(report_.lines, added) : std::move(added);
}

Status Importer::abandon_collection() {
  return refuse(server_key_line_, server_keys_.abandon());
}

Status Importer::refuse(uint64_t line, const Status& problem) {
  ++report_.bad;
  const std::string message =
      fmt::format("{}, line {}, {}", input_.name(), line, problem.message());
  if (!options_.skip_bad) return Status(problem.code(), message);
  on_bad_line_(message);
  return {};
}

void Importer::warn_if_unqueryable(std::string_view value) {
  if (!value.starts_with('{') && !value.starts_with('[')) return;
  const Status document = check_json_document(value);
  if (document.ok() || !is_json(value) || ++report_.unqueryable > 1) return;
  on_bad_line_(fmt::format("{}, line {}, stored as text, which queries skip: {}", input_.name(),
                           report_.lines, document.message()));
}

Status Importer::add(const JsonLine& entry) {
  if (entry.expires_at_ms && *entry.expires_at_ms <= now_ms()) {
    ++report_.expired;
    return {};
  }
  warn_if_unqueryable(entry.value);
  const uint64_t bytes = entry.key.size() + entry.value.size();
  if (batch_bytes_ + bytes > most_batch_bytes_ || server_keys_.pending_keys() > 0) {
    ASHLAR_TRY(write_batch());
  }
  add_entry(entry.key, entry.value, entry.expires_at_ms, &batch_);
  batch_lines_.push_back(report_.lines);
  batch_bytes_ += bytes;
  return {};
}

Status Importer::write(const Batch& batch, const uint64_t* lines) {
  const Status written = db_->write(batch);
  if (written.ok()) report_.imported += batch.size();
  if (!written.is(StatusCode::kTooLarge) && !written.is(StatusCode::kDuplicate)) return written;
  if (batch.size() == 1) return refuse(*lines, written);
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
  if (options_.check_only) {
    report_.imported += batch_.size();
  } else if (!batch_.empty()) {
    written = write(batch_, batch_lines_.data());
  }
  batch_.clear();
  batch_lines_.clear();
  batch_bytes_ = 0;
  ASHLAR_TRY(written);
  return server_keys_.commit(&report_.imported, &report_.expired);
}

}  // namespace ashlar::tools
