#include "table/table_builder.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

#include "base/check.h"
#include "base/checksum.h"
#include "base/coding.h"
#include "base/hash.h"
#include "base/key_prefix.h"
#include "base/try.h"
#include "base/value_pointer.h"

namespace ashlar {
namespace {

// Fences take 1/512 of the data, the maplet rarely more than an eighth.
constexpr std::size_t kIndexShare = 8;
constexpr std::size_t kIndexMinimumBytes = 32 << 10;

// Why no table may have the entry, or null. Entries come from files, too, and whoever makes one can
// give it good checksums: an error, but nothing to end the process for.
const char* find_problem(const EntryView& entry) {
  if (entry.kind != EntryKind::kSet && entry.kind != EntryKind::kDelete) return "of a wrong kind";
  if (entry.key.size() > kMaximumStoredKeyBytes) return "with too long a key";
  if (entry.sequence > kMaximumSequence) return "with too high a sequence";
  if (entry.kind == EntryKind::kDelete && (!entry.value.empty() || entry.value_is_pointer)) {
    return "that deletes and has a value";
  }
  if (entry.value_is_pointer && entry.value.size() != ValuePointer::kEncodedBytes) {
    return "with a value pointer of a wrong length";
  }
  return nullptr;
}

[[gnu::cold, gnu::noinline]] Status refused(const char* problem) {
  return Status::corruption(std::string("an entry ") + problem + " can't be written to a table");
}

}  // namespace

Result<std::unique_ptr<TableBuilder>> TableBuilder::create(Env& env, const std::string& path,
                                                           const TableBuilderOptions& options) {
  std::unique_ptr<TableBuilder> builder(new TableBuilder(options));
  if (options.keep_image) {
    const std::size_t data = std::min(options.expected_bytes, kMaximumTableBytes);
    ASHLAR_TRY_ASSIGN(builder->image_,
                      GrowingImage::create(data + data / kIndexShare + kIndexMinimumBytes,
                                           options.image_pages, options.budget));
  }
  auto same_as_file =
      options.compression == Compression::kNone ? std::exchange(builder->image_, {}) : std::nullopt;
  ASHLAR_TRY_ASSIGN(builder->file_,
                    FileAppender::create(env, path, options.budget, std::move(same_as_file)));
  return builder;
}

TableBuilder::TableBuilder(const TableBuilderOptions& options)
    : options_(options),
      groups_(options.compression, options.file_number, PageGroupWriter::Holds::kLeaves),
      maplet_(options.budget),
      memory_(MemoryUse::kCompaction, options.budget) {
  header_.file_number = options.file_number;
  header_.compression = options.compression;
}

Status TableBuilder::add(const EntryView& entry) {
  ASHLAR_TRY(status_);
  if (const char* problem = find_problem(entry); problem != nullptr) return refused(problem);
  const bool first = summarizer_.entry_count() == 0;
  const int order = first ? -1 : compare_keys(last_key(), entry.key);
  if (!entry_before(order, last_sequence_, entry.sequence)) return refused("out of order");
  const bool newest = order != 0;
  const uint64_t hash = newest ? hash_key(entry.key) : 0;
  if (!leaf_.try_add(entry, hash, newest)) ASHLAR_TRY(begin_next_leaf(entry, hash, newest));
  last_sequence_ = entry.sequence;
  summarizer_.add(entry);
  return {};
}

[[gnu::noinline]] Status TableBuilder::begin_next_leaf(const EntryView& entry, uint64_t hash,
                                                       bool newest) {
  const std::size_t bytes = entry.key.size() + entry.value.size();
  const uint64_t span = wide_span(bytes + kMaximumRecordFrontBytes);
  if (span > kMaximumLeafSpan || data_bytes() / kPageBytes + span > kMaximumDataPages) {
    return Status::too_large("an entry of " + std::to_string(bytes) +
                             " bytes does not fit into the table");
  }
  ASHLAR_TRY(write_leaf());
  ASHLAR_CHECK(leaf_.try_add(entry, hash, newest));
  return {};
}

Status TableBuilder::add_range_tombstone(const RangeTombstoneView& tombstone) {
  ASHLAR_TRY(status_);
  if (tombstone.sequence > kMaximumSequence) return refused("with too high a sequence");
  summarizer_.add(tombstone);
  range_tombstones_.add(tombstone);
  count_memory();
  return {};
}

void TableBuilder::count_memory() {
  memory_.set(fences_.capacity() * sizeof(FenceSource) + groups_.memory_bytes() +
              range_tombstones_.memory_bytes());
}

uint32_t TableBuilder::shared_with_first(std::string_view key) const {
  return static_cast<uint32_t>(common_prefix_bytes(first_key_, key, kMaximumTablePrefixBytes));
}

Status TableBuilder::write_leaf() {
  const std::string_view first_key = leaf_.first_key();
  if (fences_.empty()) first_key_ = first_key;
  const uint32_t shared = shared_with_first(first_key);
  const FenceSource source{order_prefix64(first_key.substr(shared)), shared};
  const std::size_t start = std::size_t{next_page_} * kPageBytes;
  leaf_.write(&pages_, &placed_);
  for (const LeafWriter::Placed& placed : placed_) maplet_.add(placed.tag, start + placed.offset);
  for (std::size_t at = 0; at < pages_.size(); at += kPageBytes) {
    fences_.push_back(source);
    ASHLAR_TRY(write_data_page(pages_.data() + at));
  }
  count_memory();
  return {};
}

Status TableBuilder::write_data_page(char* page) {
  ASHLAR_CHECK(next_page_ <= kMaximumDataPages && find_page_problem(page) == nullptr);
  seal_page(page, options_.file_number, next_page_++);
  const std::string_view bytes(page, kPageBytes);
  if (image_) status_ = image_->append(bytes);
  ASHLAR_TRY(status_);
  return status_ =
             header_.compressed() ? groups_.append(bytes, file_.get()) : file_->append_page(bytes);
}

Status TableBuilder::write_index_page(char* page) {
  seal_page(page, options_.file_number, next_page_++);
  const std::string_view bytes(page, kPageBytes);
  if (image_) status_ = image_->append(bytes);
  ASHLAR_TRY(status_);
  return status_ = file_->append_page(bytes);
}

Status TableBuilder::write_index_stream(std::string_view bytes, std::size_t page_content) {
  std::array<char, kPageBytes> page;
  for (std::size_t at = 0; at < bytes.size(); at += page_content) {
    const std::string_view part = bytes.substr(at, page_content);
    page.fill(0);
    std::memcpy(page.data(), part.data(), part.size());
    ASHLAR_TRY(write_index_page(page.data()));
  }
  return {};
}

Status TableBuilder::write_group_directory() {
  if (!header_.compressed()) return {};
  header_.group_directory_page = next_page_;
  return write_index_stream(groups_.directory(), kGroupsPerDirectoryPage * sizeof(uint64_t));
}

uint64_t TableBuilder::fence(const FenceSource& source) const {
  const std::size_t prefix = header_.prefix.size();
  ASHLAR_CHECK(source.shared >= prefix);
  const std::size_t shared = source.shared - prefix;
  if (shared == 0) return source.tail;
  const uint64_t head = order_prefix64(std::string_view(first_key_).substr(prefix, shared));
  return shared >= 8 ? head : head | source.tail >> (8 * shared);
}

Status TableBuilder::write_fences() {
  header_.fence_page = next_page_;
  std::string bytes;
  bytes.reserve(fences_.size() * sizeof(uint64_t));
  for (const FenceSource& source : fences_) append_fixed(&bytes, fence(source));
  return write_index_stream(bytes, kFencesPerPage * sizeof(uint64_t));
}

Status TableBuilder::write_maplet() {
  header_.maplet_page = next_page_;
  header_.bucket_count = maplet_.bucket_count();
  Result<HugeBuffer> pages = maplet_.build();
  ASHLAR_TRY(pages.status());
  for (std::size_t at = 0; at < pages->size(); at += kPageBytes) {
    ASHLAR_TRY(write_index_page(pages->data() + at));
  }
  return {};
}

Status TableBuilder::write_range_tombstones() {
  if (range_tombstones_.count() == 0) return {};
  range_tombstones_.sort();
  header_.range_tombstone_page = next_page_;
  header_.range_tombstone_count = range_tombstones_.count();
  return write_index_stream(range_tombstones_.bytes(), kPageContentBytes);
}

Result<TableSummary> TableBuilder::finish() {
  std::unique_ptr<FileAppender> file;
  ASHLAR_TRY_ASSIGN(TableSummary summary, finish_unsynced(&file));
  ASHLAR_TRY(status_ = file->sync());
  return summary;
}

Result<TableSummary> TableBuilder::finish_unsynced(std::unique_ptr<FileAppender>* file) {
  ASHLAR_TRY(status_);
  ASHLAR_CHECK(!empty());
  if (!leaf_.empty()) ASHLAR_TRY(write_leaf());
  if (header_.compressed()) status_ = groups_.finish(file_.get());
  ASHLAR_TRY(status_);
  header_.data_page_count = next_page_ - 1;
  header_.index_offset = file_->offset();
  header_.prefix = first_key_.substr(0, shared_with_first(last_key()));
  ASHLAR_TRY(write_group_directory());
  ASHLAR_TRY(write_fences());
  ASHLAR_TRY(write_maplet());
  ASHLAR_TRY(write_range_tombstones());

  TableSummary summary = summarizer_.summary();
  summary.file_number = options_.file_number;
  summary.file_bytes = file_->offset();
  header_.entry_count = summary.entry_count;
  header_.tombstone_count = summary.tombstone_count;
  header_.page_count = next_page_;
  header_.smallest_sequence = summary.smallest_sequence;
  header_.largest_sequence = summary.largest_sequence;
  header_.file_bytes = summary.file_bytes;
  std::array<char, kPageBytes> page;
  encode_table_header(header_, page.data());
  ASHLAR_CHECK(decode_table_header(page.data(), "").ok());
  if (image_) std::memcpy(image_->data(), page.data(), kPageBytes);
  status_ = file_->finish({page.data(), page.size()}, &summary.file_checksum);
  ASHLAR_TRY(status_);
  if (!image_) image_ = file_->take_image();
  *file = std::move(file_);
  return summary;
}

HugeBuffer TableBuilder::take_image() {
  if (!image_) return {};
  HugeBuffer taken = image_->take();
  image_.reset();
  return taken;
}

}  // namespace ashlar
