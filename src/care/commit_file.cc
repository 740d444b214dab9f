#include "care/commit_file.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cinttypes>
#include <cstdio>
#include <utility>
#include <vector>

#include "base/checksum.h"
#include "base/coding.h"
#include "base/try.h"
#include "wal/frame_source.h"

namespace ashlar {
namespace {

constexpr char kCommitRecord = 1;
constexpr char kValueRecord = 2;
constexpr char kEndRecord = 3;
constexpr std::size_t kRecordHeaderBytes = 9;
constexpr std::size_t kRecordChecksumOffset = 5;
constexpr std::size_t kCommitBufferBytes = std::size_t{1} << 20;

uint32_t record_checksum(const char* header, std::string_view payload, uint32_t previous) {
  return crc32c(payload, crc32c({header, kRecordChecksumOffset}, previous));
}

}  // namespace

std::string CommitFile::name() const {
  std::array<char, 128> text{};
  std::snprintf(text.data(), text.size(),
                "%09" PRIu64 "-%" PRIu64 "-%016" PRIx64 "-%" PRIu64 "-%016" PRIx64 "-%" PRIu64,
                number, until_us, from.epoch, from.sequence, to.epoch, to.sequence);
  if (merged_from == 0) return text.data();
  std::array<char, 32> first{};
  std::snprintf(first.data(), first.size(), "%09" PRIu64 "_", merged_from);
  return std::string(first.data()) + text.data() + "-" + std::to_string(cksum);
}

std::optional<CommitFile> CommitFile::parse(std::string_view name) {
  CommitFile file;
  std::string_view rest = name;
  const auto take = [&](uint64_t* field, int base) {
    const std::string_view digits = rest.substr(0, rest.find_first_of("-_"));
    std::from_chars(digits.begin(), digits.end(), *field, base);
    rest.remove_prefix(std::min(rest.size(), digits.size() + 1));
  };
  if (name.find('_') != std::string_view::npos) take(&file.merged_from, 10);
  take(&file.number, 10);
  take(&file.until_us, 10);
  for (Position* const position : {&file.from, &file.to}) {
    take(&position->epoch, 16);
    take(&position->sequence, 10);
  }
  uint64_t cksum = 0;
  take(&cksum, 10);
  file.cksum = static_cast<uint32_t>(cksum);
  const bool is_valid = file.number > file.merged_from && file.from.sequence <= file.to.sequence;
  return is_valid && file.name() == name ? std::optional(file) : std::nullopt;
}

CommitFileWriter::CommitFileWriter(std::unique_ptr<File> file, const Position& from)
    : file_(std::move(file)), checksum_(checksum_seed(from.epoch, from.sequence)) {}

Status CommitFileWriter::add_value(std::string_view value) {
  return add(kValueRecord, value);
}

Status CommitFileWriter::add_commit(std::string_view operations) {
  return add(kCommitRecord, operations);
}

Status CommitFileWriter::finish(const CommitFile& file) {
  ASHLAR_TRY(add(kEndRecord, file.name()));
  ASHLAR_TRY(write(std::exchange(buffer_, {})));
  return file_->sync();
}

Status CommitFileWriter::add(char kind, std::string_view payload) {
  std::array<char, kRecordHeaderBytes> header{kind};
  store(&header[1], static_cast<uint32_t>(payload.size()));
  checksum_ = record_checksum(header.data(), payload, checksum_);
  store(&header[kRecordChecksumOffset], checksum_);
  buffer_.append(header.data(), header.size());
  if (buffer_.size() + payload.size() <= kCommitBufferBytes) {
    buffer_.append(payload);
    return {};
  }
  ASHLAR_TRY(write(buffer_));
  buffer_.clear();
  return write(payload);
}

Status CommitFileWriter::write(std::string_view bytes) {
  return file_->write(std::exchange(written_, written_ + bytes.size()), bytes);
}

Status read_commit_file(Env& env, const std::string& path, const CommitFile& file,
                        const VisitCommit& visit) {
  ASHLAR_TRY_ASSIGN(const auto source, env.open_file(path, {}));
  ASHLAR_TRY_ASSIGN(const uint64_t size, source->size());
  ReadWindow window;
  uint64_t offset = 0;
  const auto damage = [&](const char* what) {
    return Status::corruption(path + ": offset " + std::to_string(offset) + ": " + what);
  };
  const auto read = [&](uint64_t bytes) -> Result<std::string_view> {
    if (bytes > size - offset) return damage("the file is cut off");
    return window.read(*source, offset, offset, bytes, size - offset);
  };
  uint32_t checksum = checksum_seed(file.from.epoch, file.from.sequence);
  std::vector<std::string> values;
  CommitFile part{file.first_number(), 0, file.from, file.from};  // as far as it is known
  for (SequenceNumber last = file.from.sequence;;) {
    ASHLAR_TRY_ASSIGN(std::string_view record, read(kRecordHeaderBytes));
    ASHLAR_TRY_ASSIGN(record, read(kRecordHeaderBytes + load<uint32_t>(&record[1])));
    const std::string_view payload = record.substr(kRecordHeaderBytes);
    checksum = record_checksum(&record.front(), payload, checksum);
    if (checksum != load<uint32_t>(&record[kRecordChecksumOffset])) {
      return damage("the checksum does not match");
    }
    if (record.front() == kValueRecord) {
      values.emplace_back(payload);
    } else if (record.front() == kCommitRecord && last < file.to.sequence) {
      ASHLAR_TRY(visit(++last, payload, values));
      values.clear();
    } else {
      const bool is_last = part.number == file.number;
      const CommitFile end = is_last ? file : CommitFile::parse(payload).value_or(CommitFile());
      part.until_us = end.until_us;
      part.to = end.to;
      if (record.front() != kEndRecord || payload != part.name() || last != part.to.sequence ||
          is_last != (offset + record.size() == size)) {
        return damage("the file does not have what its name says");
      }
      if (is_last) return {};
      part = {part.number + 1, 0, part.to, part.to};
      checksum = checksum_seed(part.from.epoch, part.from.sequence);
    }
    offset += record.size();
  }
}

Status check_commit_file(Env& env, const std::string& path, const CommitFile& file) {
  return read_commit_file(env, path, file, [](auto...) { return Status(); });
}

}  // namespace ashlar
