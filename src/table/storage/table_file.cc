#include "table/storage/table_file.h"

#include <algorithm>
#include <array>
#include <new>
#include <utility>

#include "base/check.h"
#include "base/coding.h"
#include "base/mutants.h"
#include "base/try.h"
#include "table/format/leaf.h"

namespace ashlar {

Result<std::unique_ptr<TableFile>> TableFile::open(Env& env, const std::string& path,
                                                   MemoryBudget* budget) {
  ASHLAR_TRY_ASSIGN(std::unique_ptr<File> file, env.open_file(path, {.one_of_many = true}));
  ASHLAR_TRY_ASSIGN(const uint64_t bytes, file->size());
  if (bytes < kPageBytes) return damaged(path, bytes, "the file is too short for a table");
  std::unique_ptr<TableFile> table(new TableFile(std::move(file), budget));
  std::array<char, kPageBytes> page;
  ASHLAR_TRY(table->file_->read(0, page.data(), page.size()));
  ASHLAR_TRY_ASSIGN(table->header_, decode_table_header(page.data(), path));
  if (table->header_.file_bytes != bytes) {
    return damaged(path, bytes,
                   "the file should have " + std::to_string(table->header_.file_bytes) + " bytes");
  }
  table->file_->advise(0, bytes, File::Advice::kRandom);
  const TableHeader& header = table->header_;
  if (header.compressed()) {
    ASHLAR_TRY(table->groups_.load(*table->file_, header.file_number, header.data_page_count,
                                   header.index_offset));
  }
  return table;
}

void TableFile::prepare_searches(const char* image) {
  if (prepared_aids_ != nullptr || header_.data_page_count == 0) return;
  const char* const fences = image + std::size_t{header_.fence_page} * kPageBytes;
  try {
    prepared_aids_.reset(new SearchAids{{fences, header_.data_page_count, budget_},
                                        LeafGroups::find(header_, image, budget_)});
  } catch (const std::bad_alloc&) {
    return;
  }
  search_aids_.store(prepared_aids_.get(), std::memory_order_release);
}

Status TableFile::keep_fences() {
  if (loaded_fences_ != nullptr || header_.data_page_count == 0) return {};
  try {
    std::vector<char> pages(fence_bytes());
    ASHLAR_TRY(
        load(header_.fence_page, static_cast<uint32_t>(pages.size() / kPageBytes), pages.data()));
    loaded_fences_ =
        std::make_unique<KeptFences>(std::move(pages), header_.data_page_count, budget_);
  } catch (const std::bad_alloc&) {
    return {};
  }
  kept_fences_.store(loaded_fences_.get(), std::memory_order_release);
  return {};
}

uint64_t TableFile::file_offset(uint32_t page) const {
  if (page >= header_.first_index_page()) {
    return header_.index_offset + uint64_t{page - header_.first_index_page()} * kPageBytes;
  }
  if (page > 0 && header_.compressed()) return groups_.offset_of(page);
  return uint64_t{page} * kPageBytes;
}

Status TableFile::check_page(uint32_t page, const char* bytes) const {
  if (!page_is_sealed(bytes, header_.file_number, page) &&
      !ASHLAR_MUTANT("page-checksums-not-checked")) {
    return damaged(path(), file_offset(page),
                   "page " + std::to_string(page) + ": checksum does not match");
  }
  if (!header_.is_data_page(page)) return {};
  if (const char* problem = find_page_problem(bytes); problem != nullptr) {
    return damaged(path(), file_offset(page), "page " + std::to_string(page) + ": " + problem);
  }
  // Searches take it for granted.
  if (const LeafView leaf(bytes); leaf.is_leaf() && !keys_begin_with(leaf, header_.prefix)) {
    return damaged(
        path(), file_offset(page),
        "page " + std::to_string(page) + ": a key does not begin with the table's prefix");
  }
  return {};
}

Status TableFile::load(uint32_t first, uint32_t count, char* to) const {
  ASHLAR_CHECK(count <= header_.page_count && first <= header_.page_count - count);
  if (header_.compressed() && header_.is_data_page(first)) {
    ASHLAR_TRY(groups_.read(*file_, first, count, to));
  } else {
    ASHLAR_TRY(file_->read(file_offset(first), to, std::size_t{count} * kPageBytes));
  }
  return check_pages(first, count, to);
}

Status TableFile::load_image(char* to) const {
  if (!header_.compressed()) {
    ASHLAR_TRY(file_->read_to_keep(0, to, std::size_t{header_.page_count} * kPageBytes));
    return check_pages(0, header_.page_count, to);
  }
  ASHLAR_TRY(load(0, 1, to));
  if (header_.data_page_count > 0) ASHLAR_TRY(load(1, header_.data_page_count, to + kPageBytes));
  const uint32_t index = header_.first_index_page();
  return load(index, header_.page_count - index, to + std::size_t{index} * kPageBytes);
}

Status TableFile::check_pages(uint32_t first, uint32_t count, const char* bytes) const {
  for (uint32_t i = 0; i < count; ++i) {
    ASHLAR_TRY(check_page(first + i, bytes + std::size_t{i} * kPageBytes));
  }
  return {};
}

Result<PackedTombstones> TableFile::load_range_tombstones() const {
  if (header_.range_tombstone_count == 0) return PackedTombstones();
  std::string bytes;
  bytes.reserve(std::size_t{header_.page_count - header_.range_tombstone_page} * kPageContentBytes);
  std::array<char, kPageBytes> page;
  for (uint32_t number = header_.range_tombstone_page; number < header_.page_count; ++number) {
    ASHLAR_TRY(load(number, 1, page.data()));
    bytes.append(page.data(), kPageContentBytes);
  }
  auto tombstones = PackedTombstones::decode(std::move(bytes), header_.range_tombstone_count);
  if (tombstones.ok()) return tombstones;
  return damaged(path(), file_offset(header_.range_tombstone_page), tombstones.status().message());
}

}  // namespace ashlar
