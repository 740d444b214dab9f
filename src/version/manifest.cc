#include "version/manifest.h"

#include <algorithm>

#include "base/checksum.h"
#include "base/coding.h"
#include "base/mutants.h"
#include "base/try.h"
#include "version/file_names.h"

namespace ashlar {
namespace {

constexpr uint32_t kVersion = 1;
constexpr std::size_t kHeaderBytes = 16;
constexpr std::size_t kRecordHeaderBytes = 8;
// Of places where a record might begin so much is read to find out, when a manifest is opened and
// when it is salvaged. Forged bytes could take for ever.
constexpr uint64_t kMostSearchedBytes = uint64_t{2} << 30;
constexpr uint64_t kMostSalvagedBytes = uint64_t{8} << 30;

std::string header_for(uint64_t number) {
  std::string header;
  append_fixed<uint32_t>(&header, kManifestMagic);
  append_fixed<uint32_t>(&header, kVersion);
  append_fixed<uint64_t>(&header, number);
  return header;
}

std::string frame(uint64_t number, uint64_t offset, const VersionEdit& edit) {
  std::string record(kRecordHeaderBytes, '\0');
  edit.append_to(&record);
  store<uint32_t>(record.data() + 4, static_cast<uint32_t>(record.size() - kRecordHeaderBytes));
  store<uint32_t>(record.data(),
                  crc32c(std::string_view(record).substr(4), checksum_seed(number, offset)));
  return record;
}

// What a record at `offset` takes by its own account.
uint64_t record_bytes(std::string_view bytes, uint64_t offset) {
  return kRecordHeaderBytes + uint64_t{load<uint32_t>(bytes.data() + offset + 4)};
}

// The payload of the record at `offset`, or nothing if it is not there whole and right. *left: how
// many bytes may still be read; 0 behind one that would take more.
std::optional<std::string_view> record_at(std::string_view bytes, uint64_t number, uint64_t offset,
                                          uint64_t* left) {
  if (bytes.size() - offset < kRecordHeaderBytes) return std::nullopt;
  const auto length = load<uint32_t>(bytes.data() + offset + 4);
  if (length > bytes.size() - offset - kRecordHeaderBytes) return std::nullopt;
  *left -= std::min<uint64_t>(*left, length);
  if (*left == 0) return std::nullopt;
  const std::string_view covered = bytes.substr(offset + 4, 4 + std::size_t{length});
  if (crc32c(covered, checksum_seed(number, offset)) != load<uint32_t>(bytes.data() + offset) &&
      !ASHLAR_MUTANT("manifest-checksums-not-checked")) {
    return std::nullopt;
  }
  return covered.substr(4);
}

// If that would take too long to find out, the record that does not verify at `offset` is asked: a
// crash tears only one that is the last.
bool has_record_behind(std::string_view bytes, uint64_t number, uint64_t offset) {
  uint64_t left = kMostSearchedBytes;
  for (uint64_t at = offset + 1; at + kRecordHeaderBytes < bytes.size(); ++at) {
    if (record_at(bytes, number, at, &left)) return true;
    if (left == 0) return record_bytes(bytes, offset) < bytes.size() - offset;
  }
  return false;
}

std::string place(const std::string& name, uint64_t offset) {
  return name + ": offset " + std::to_string(offset) + ": ";
}

Status check_header(std::string_view bytes, uint64_t number, const std::string& name) {
  if (bytes.size() < kHeaderBytes || load<uint32_t>(bytes.data()) != kManifestMagic) {
    return Status::corruption(place(name, 0) + "not a manifest");
  }
  if (load<uint32_t>(bytes.data() + 4) > kVersion) {
    return Status::unsupported(place(name, 4) + "manifest version " +
                               std::to_string(load<uint32_t>(bytes.data() + 4)) +
                               " is newer than this program, which knows 1");
  }
  if (load<uint32_t>(bytes.data() + 4) != kVersion || load<uint64_t>(bytes.data() + 8) != number) {
    return Status::corruption(place(name, 4) + "header is of another manifest");
  }
  return {};
}

}  // namespace

Result<std::unique_ptr<ManifestWriter>> ManifestWriter::create(Env& env, const std::string& folder,
                                                               uint64_t number,
                                                               const VersionEdit& state) {
  const std::string path = join_path(folder, file_name(FileType::kManifest, number));
  ASHLAR_TRY_ASSIGN(auto file, env.open_file(path, {.mode = OpenMode::kCreate}));
  std::unique_ptr<ManifestWriter> writer(new ManifestWriter(env, path, number));
  const std::string header = header_for(number);
  ASHLAR_TRY(file->write(0, header));
  writer->offset_ = header.size();
  ASHLAR_TRY(writer->append_to(*file, state));
  return writer;
}

Status ManifestWriter::append(const VersionEdit& edit) {
  const auto file = env_.open_file(path_, {.mode = OpenMode::kReadWrite});
  if (file.status().is(StatusCode::kBusy)) return file.status();
  is_intact_ = false;
  if (!file.status().is(StatusCode::kNotFound)) ASHLAR_TRY(file.status());
  ASHLAR_TRY_ASSIGN(const uint64_t size, file.ok() ? (*file)->size() : Result<uint64_t>(0));
  return size == offset_ ? append_to(**file, edit) : removed_while_open(path_);
}

Status ManifestWriter::append_to(File& file, const VersionEdit& edit) {
  const std::string record = frame(number_, offset_, edit);
  is_intact_ = false;
  Status written = file.write(offset_, record);
  // There would be no space for a new manifest, without which the edit's files cannot be removed.
  if (written.is(StatusCode::kNoSpace)) {
    is_intact_ = file.truncate(offset_).ok() && file.sync().ok();
  }
  if (!written.ok()) return written;
  if (!ASHLAR_MUTANT("manifest-not-synced")) ASHLAR_TRY(file.sync());
  offset_ += record.size();
  is_intact_ = true;
  return {};
}

Status read_manifest(std::string_view bytes, uint64_t number, const std::string& name,
                     const std::function<Status(uint64_t, const VersionEdit&)>& visit) {
  ASHLAR_TRY(check_header(bytes, number, name));
  uint64_t offset = kHeaderBytes;
  while (offset < bytes.size()) {
    uint64_t left = UINT64_MAX;
    const auto payload = record_at(bytes, number, offset, &left);
    if (!payload) {
      // [MAN-2]
      if (offset == kHeaderBytes || has_record_behind(bytes, number, offset)) {
        return Status::corruption(place(name, offset) + "record's checksum does not match");
      }
      return {};
    }
    auto edit = VersionEdit::decode(*payload);
    if (!edit.ok()) {
      return Status(edit.status().code(),
                    place(name, offset) + std::string(edit.status().message()));
    }
    ASHLAR_TRY(visit(offset, *edit));
    offset += kRecordHeaderBytes + payload->size();
  }
  if (offset == kHeaderBytes) return Status::corruption(place(name, offset) + "no record");
  return {};
}

bool salvage_manifest(std::string_view bytes, uint64_t number,
                      const std::function<void(const VersionEdit&)>& visit,
                      const std::function<void(uint64_t offset)>& damage) {
  const bool headed = check_header(bytes, number, {}).ok();
  if (!headed) damage(0);
  bool damaged = !headed;
  uint64_t hole = kHeaderBytes;  // where the bytes begin that belong to no record
  uint64_t left = kMostSalvagedBytes;
  for (uint64_t at = kHeaderBytes; at < bytes.size() && left > 0;) {
    const auto payload = record_at(bytes, number, at, &left);
    if (!payload) {
      ++at;
      continue;
    }
    const auto edit = VersionEdit::decode(*payload);
    if (!edit.ok()) {
      ++at;
      continue;
    }
    if (hole < at) {
      damage(hole);
      damaged = true;
    }
    visit(*edit);
    at += kRecordHeaderBytes + payload->size();
    hole = at;
  }
  if ((hole == kHeaderBytes && headed) || left == 0) {
    damage(hole);
    damaged = true;
  }
  return damaged;
}

}  // namespace ashlar
