#include "version/key_search.h"

#include <algorithm>

#include "base/try.h"

namespace ashlar {

void KeySearch::begin(const Version& version, std::string_view key, uint64_t hash) {
  version_ = &version;
  key_ = key;
  hash_ = hash;
  count_ = 0;
  has_all_tables_ = true;
  version.visit_tables(key, version.partition_for(key), [&](const Table& table, bool is_bottom) {
    if (count_ == kMostTables) {
      has_all_tables_ = false;
      count_ = 0;
      return true;
    }
    table.prefetch_filter(hash);
    if (is_bottom) table.prefetch(hash);  // most keys are there
    tables_[count_++] = &table;
    return false;
  });
}

void KeySearch::go_on(int step) {
  if (step == 1) {
    std::size_t left = 0;
    for (std::size_t i = 0; i < count_; ++i) {
      if (!tables_[i]->may_hold(key_, hash_)) continue;
      tables_[i]->prefetch(hash_);
      tables_[left++] = tables_[i];
    }
    count_ = left;
  } else {
    for (std::size_t i = 0; i < count_; ++i) tables_[i]->prefetch_records(hash_);
  }
}

bool KeySearch::may_wait_for_disk() const {
  const auto is_on_disk = [](const Table& table) { return !table.resident(); };
  if (has_all_tables_) {
    return std::any_of(tables_.begin(), tables_.begin() + count_,
                       [&](const Table* table) { return is_on_disk(*table); });
  }
  bool found = false;
  version_->visit_tables(key_, version_->partition_for(key_), [&](const Table& table, bool) {
    found = is_on_disk(table);
    return found;
  });
  return found;
}

Result<bool> KeySearch::finish(SequenceNumber visible, TableLookup* lookup) const {
  if (!has_all_tables_) return version_->get(key_, hash_, visible, lookup);
  for (std::size_t i = 0; i < count_; ++i) {
    ASHLAR_TRY_ASSIGN(const bool found, tables_[i]->get(key_, hash_, visible, lookup));
    if (found) return true;
  }
  return false;
}

void KeySearch::prefetch_to_mark() const {
  for (std::size_t i = 0; i < count_; ++i) tables_[i]->prefetch_to_mark(hash_);
}

void KeySearch::mark_dead(SequenceNumber deletion) const {
  if (!has_all_tables_) return version_->mark_dead(key_, hash_, deletion);
  for (std::size_t i = 0; i < count_; ++i) tables_[i]->mark_dead(key_, hash_, deletion);
}

}  // namespace ashlar
