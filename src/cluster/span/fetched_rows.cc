#include "cluster/span/fetched_rows.h"

#include <utility>

#include "base/head_mark.h"
#include "cluster/commit/operations.h"

namespace ashlar::cluster {
namespace {

std::size_t bytes_of_row(std::string_view key, const StoredRow& row) {
  constexpr std::size_t kBytesPerFetchedRow = 224;
  return kBytesPerFetchedRow + key.size() + row.value.size();
}

}  // namespace

const FetchedRows::Row* FetchedRows::find(int shard, std::string_view key) const {
  const auto rows = rows_.find(shard);
  if (rows == rows_.end()) return nullptr;
  const auto found = rows->second.find(key);
  return found == rows->second.end() ? nullptr : &found->second;
}

const Response* FetchedRows::find_batch(int shard, const Request& scan) const {
  const auto found = batches_.find({shard, scan.encode()});
  return found == batches_.end() ? nullptr : &found->second;
}

void FetchedRows::add(int shard, StoredRow row, bool has_value) {
  const auto [place, is_new] = rows_[shard].try_emplace(std::exchange(row.key, {}));
  if (!is_new && place->second.has_value) return;
  bytes_ += bytes_of_row(place->first, row);
  has_value = has_value || !row.exists || marks_head(row.expiry);
  place->second = {std::move(row), has_value};
}

void FetchedRows::add_batch(int shard, const Request& scan, const Response& batch) {
  const auto added = batches_.try_emplace({shard, scan.encode()}, batch).first;
  bytes_ += sizeof(*added) + added->first.second.size();
  for (const StoredRow& row : batch.rows) bytes_ += bytes_of_row(row.key, row);
}

void FetchedRows::trim() {
  batches_.clear();
  bytes_ = 0;
  for (auto& [shard, rows] : rows_) {
    std::erase_if(rows, [](const auto& each) {
      return deadline_of(each.second.expiry) == 0 || is_collection_record(each.first);
    });
    for (auto& [key, row] : rows) {
      row.has_value = marks_head(row.expiry);
      if (!row.has_value) std::string().swap(row.value);
      bytes_ += bytes_of_row(key, row);
    }
  }
  kept_bytes_ = bytes_;
}

}  // namespace ashlar::cluster
