#include "db/borrowed_files.h"

#include <algorithm>

#include "base/try.h"

namespace ashlar {
namespace {

constexpr std::size_t kBorrowerCacheBytes = std::size_t{64} << 20;

template <typename Part, typename Open>
Status add_part(std::map<std::pair<uint64_t, uint64_t>, std::weak_ptr<Part>>& known,
                std::pair<uint64_t, uint64_t> name, const Open& open,
                std::vector<std::shared_ptr<Part>>* parts) {
  std::shared_ptr<Part> part = known[name].lock();
  if (part == nullptr) {
    ASHLAR_TRY_ASSIGN(part, open());
    known[name] = part;
  }
  parts->push_back(std::move(part));
  return {};
}

}  // namespace

BorrowedFiles::BorrowedFiles(Env& env, const std::string& folder, std::size_t memory_budget)
    : budget_(memory_budget),
      page_cache_(&budget_, std::min(kBorrowerCacheBytes, memory_budget / 2) / 4 * 3),
      opener_(env, folder, &page_cache_, &budget_, &value_cache_) {
  value_cache_.set_capacity(std::min(kBorrowerCacheBytes, memory_budget / 2) / 4);
}

Result<BorrowedView> BorrowedFiles::open(const ViewDescription& description, int memory) {
  BorrowedView view;
  ASHLAR_TRY_ASSIGN(view.files, VersionEdit::decode(description.files));
  std::map<uint64_t, SharedRange> images;
  for (const auto& [number, range] : description.images) images[number] = range;
  const auto add_file = [&](auto& known, const auto& summary, auto open_file, auto* files) {
    const SharedRange range = images[summary.file_number];
    const auto open = [&]() -> decltype((opener_.*open_file)(summary, {})) {
      ASHLAR_TRY_ASSIGN(HugeBuffer image,
                        range.bytes != 0 ? HugeBuffer::map(memory, range) : HugeBuffer());
      auto file = (opener_.*open_file)(summary, std::move(image));
      if (file.ok() && range.bytes != 0) (*file)->reader->file().release_descriptor();
      return file;
    };
    return add_part(known, {summary.file_number, range.offset + range.bytes}, open, files);
  };
  const Locked lock(mutex_);
  const auto has_ended = [](const auto& entry) { return entry.second.expired(); };
  std::erase_if(memtables_, has_ended);
  std::erase_if(tables_, has_ended);
  std::erase_if(value_files_, has_ended);
  for (const SharedMemtable& each : description.memtables) {
    const auto open = [&] { return Memtable::map(memory, each); };
    ASHLAR_TRY(add_part(memtables_, {each.id, 0}, open, &view.memtables));
  }
  for (const TablePlacement& each : view.files.added_tables)
    ASHLAR_TRY(add_file(tables_, each.table, &VersionSet::open_table, &view.opened.tables));
  for (const ValueFileSummary& each : view.files.added_value_files) {
    ASHLAR_TRY(
        add_file(value_files_, each, &VersionSet::open_value_file, &view.opened.value_files));
  }
  return view;
}

}  // namespace ashlar
