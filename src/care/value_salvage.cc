#include "care/value_salvage.h"

#include <algorithm>
#include <array>

#include "base/coding.h"
#include "base/limits.h"
#include "base/try.h"
#include "base/value_pointer.h"
#include "table/format/value_file_format.h"
#include "table/values/segment_values.h"
#include "version/file_names.h"

namespace ashlar {
namespace {

constexpr std::size_t kOpenFiles = 64;

// False, too, if the header is too damaged to tell.
bool is_stored_plainly(const File& file, const std::string& path) {
  std::array<char, kPageBytes> page;
  if (!file.read(0, page.data(), page.size()).ok()) return false;
  if (load<uint32_t>(page.data() + 4) == kSegmentMagic) return true;
  const auto header = decode_value_file_header(page.data(), path);
  return header.ok() && !header->compressed();
}

}  // namespace

Result<const ValueSalvage::Source*> ValueSalvage::open(uint64_t number) {
  if (const auto found = files_.find(number); found != files_.end()) return &found->second;
  if (files_.size() >= kOpenFiles) files_.clear();
  Source source;
  const std::string path = join_path(folder_, file_name(FileType::kValues, number));
  auto opened = env_.open_file(path, {.one_of_many = true});
  if (opened.status().is(StatusCode::kBusy)) return opened.status();
  if (opened.ok()) source.file = std::move(*opened);
  if (source.file != nullptr && !is_stored_plainly(*source.file, path)) {
    auto layout = TableLayout::open_values(env_, path, number);
    if (layout.status().is(StatusCode::kBusy)) return layout.status();
    if (layout.ok()) source.layout = std::move(*layout);
  }
  return &(files_[number] = std::move(source));
}

Status ValueSalvage::read(std::string_view key, std::string_view encoded_pointer,
                          std::string* value, Place* place) {
  ValuePointer pointer;
  if (!ValuePointer::decode(encoded_pointer, &pointer)) {
    return Status::corruption("the value pointer has a wrong length");
  }
  *place = {join_path(folder_, file_name(FileType::kValues, pointer.file_number)), pointer.offset};
  ASHLAR_TRY_ASSIGN(const Source* const opened, open(pointer.file_number));
  const Source& source = *opened;
  if (source.file == nullptr) return Status::corruption("the value file can't be opened");
  const uint64_t image_bytes = source.layout
                                   ? uint64_t{source.layout->data_page_count() + 1} * kPageBytes
                                   : source.file->size().value_or(0);
  if (pointer.length > kMaximumValueBytes || pointer.offset > image_bytes ||
      image_bytes - pointer.offset < pointer.length) {
    return Status::corruption("the value lies behind the end of its file");
  }
  // As long as it takes in either format: the file's header need not be there to tell which.
  const std::size_t most =
      std::max<std::size_t>(kValueRecordHeaderBytes + key.size() + pointer.length,
                            most_operation_bytes(key, pointer.length));
  value->resize(std::min<uint64_t>(most, image_bytes - pointer.offset));
  if (source.layout) {
    *value = source.layout->image(pointer.offset, value->size());
  } else if (!source.file->read(pointer.offset, value->data(), value->size()).ok()) {
    return Status::corruption("the value can't be read");
  }
  auto found = value_of_record(*value, pointer, key, place->file);
  if (!found.ok()) found = value_of_operation(*value, pointer, key, place->file);
  if (!found.ok()) return Status::corruption("the value's checksum does not match");
  const auto begin = static_cast<std::size_t>(found->data() - value->data());
  value->resize(begin + pointer.length);
  value->erase(0, begin);
  return {};
}

}  // namespace ashlar
