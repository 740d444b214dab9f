#include "table/storage/stored_image.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/try.h"

namespace ashlar {

Result<std::unique_ptr<StoredImage>> StoredImage::open(std::unique_ptr<File> file,
                                                       const ValueFileHeader& header,
                                                       MemoryBudget* budget) {
  std::unique_ptr<StoredImage> image(new StoredImage(std::move(file), header, budget));
  if (header.compressed()) {
    ASHLAR_TRY(image->groups_.load(*image->file_, header.file_number, header.page_count(),
                                   header.directory_offset()));
  }
  return image;
}

Status StoredImage::check_directory() const {
  if (!header_.compressed()) return {};
  return PageGroups(nullptr).load(*file_, header_.file_number, header_.page_count(),
                                  header_.directory_offset());
}

Status StoredImage::read(uint64_t offset, char* to, std::size_t bytes) const {
  ASHLAR_CHECK(offset <= size() && bytes <= size() - offset);
  if (!header_.compressed()) return file_->read(offset, to, bytes);
  // The header's page is stored as it is.
  const std::size_t of_header =
      offset < kPageBytes ? std::min<std::size_t>(bytes, kPageBytes - offset) : 0;
  if (of_header > 0) ASHLAR_TRY(file_->read(offset, to, of_header));
  return read_groups(offset + of_header, to + of_header, bytes - of_header);
}

Status StoredImage::read_all(char* to) const {
  return header_.compressed() ? read(0, to, size()) : file_->read_to_keep(0, to, size());
}

FilePart StoredImage::stored_part(uint64_t offset, std::size_t bytes) const {
  if (!header_.compressed()) return {offset, offset + bytes};
  const auto place_of = [&](uint64_t byte) {
    return groups_.places()[group_of_page(static_cast<uint32_t>(byte / kPageBytes))];
  };
  const GroupPlace last = place_of(offset + bytes - 1);
  return {place_of(offset).offset, uint64_t{last.offset} + last.stored_bytes};
}

Status StoredImage::read_groups(uint64_t offset, char* to, std::size_t bytes) const {
  while (bytes > 0) {
    const uint32_t first =
        first_page_of_group(group_of_page(static_cast<uint32_t>(offset / kPageBytes)));
    const std::size_t skipped = offset - uint64_t{first} * kPageBytes;
    std::size_t part = 0;
    if (skipped == 0 && bytes >= kCompressedGroupBytes) {
      // Groups that are wanted whole need no copy.
      const auto whole = static_cast<uint32_t>(bytes / kCompressedGroupBytes);
      ASHLAR_TRY(groups_.read(*file_, first, whole * kPagesPerGroup, to));
      part = whole * kCompressedGroupBytes;
    } else {
      part = std::min(bytes, kCompressedGroupBytes - skipped);
      ASHLAR_TRY(groups_.read_part(*file_, group_of_page(first), skipped, part, to));
    }
    offset += part;
    to += part;
    bytes -= part;
  }
  return {};
}

}  // namespace ashlar
