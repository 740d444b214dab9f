#include "connect/saved_rows.h"

#include <charconv>
#include <utility>

#include "base/coding.h"
#include "connect/wire.h"
#include "env/posix/posix_env.h"

namespace ashlar::sharing {
namespace {

constexpr std::string_view kSavedRowsPrefix = ".rows-";
constexpr std::size_t kRecordHeaderBytes = 2 * sizeof(uint64_t);

}  // namespace

std::string SavedRows::path_of(const Rendezvous& place, uint64_t session, uint64_t cursor) {
  return join_path(place.folder(), kSavedRowsPrefix) + std::to_string(session) + "-" +
         std::to_string(cursor);
}

void SavedRows::remove_orphans(const Rendezvous& place) {
  const auto entries = real_env()->list(place.folder());
  if (!entries.ok()) return;
  for (const DirectoryEntry& entry : *entries) {
    const std::string_view name = entry.name;
    if (!name.starts_with(kSavedRowsPrefix)) continue;
    uint64_t session = 0;
    std::from_chars(name.begin() + kSavedRowsPrefix.size(), name.end(), session);
    if (session != 0 && !place.is_set_by_another(Rendezvous::guest_mark(session)))
      static_cast<void>(real_env()->remove(join_path(place.folder(), name)).ok());
  }
}

std::unique_ptr<SavedRows> SavedRows::open(const std::string& path, OpenMode mode) {
  auto file = real_env()->open_file(path, {.mode = mode});
  return file.ok() ? std::make_unique<SavedRows>(*std::move(file)) : nullptr;
}

Status SavedRows::append(uint64_t rows_before, Page page) {
  std::string record(kRecordHeaderBytes, '\0');
  encode(Answer(std::move(page)), &record);
  store<uint64_t>(record.data(), rows_before);
  store<uint64_t>(record.data() + sizeof(uint64_t), record.size() - kRecordHeaderBytes);
  return file_->write(std::exchange(end_, end_ + record.size()), record);
}

Result<Page> SavedRows::find(uint64_t rows_before) {
  ASHLAR_TRY_ASSIGN(const uint64_t size, file_->size());
  while (true) {
    char header[kRecordHeaderBytes];
    ASHLAR_TRY(file_->read(next_, header, sizeof(header)));
    const auto bytes = load<uint64_t>(header + sizeof(uint64_t));
    if (bytes > size) return mismatched_call();
    next_ += sizeof(header) + bytes;
    if (load<uint64_t>(header) != rows_before) continue;
    std::string message(bytes, '\0');
    ASHLAR_TRY(file_->read(next_ - bytes, message.data(), bytes));
    Answer answer;
    ASHLAR_TRY(decode(message, &answer));
    return value_in<Page>(std::move(answer));
  }
}

Result<Page> SavedRows::read(uint64_t rows_before) {
  Result<Page> page = find(rows_before);
  if (page.ok()) return page;
  return Status::aborted(
      "the folder's holder has ended, and could not save the rest of this range");
}

uint64_t count_rows(const Page& page) {
  uint64_t strings = 0;
  for (ByteReader in(page.rows); in.ok() && in.left() > 0; ++strings) in.prefixed();
  return strings / 3;
}

}  // namespace ashlar::sharing
