#include "compaction/garbage.h"

namespace ashlar {
namespace {

// In a small database, each value that is deleted would have everything written anew.
constexpr double kLeastDeletedValueBytes = 1 << 20;

// If expiries are spread evenly.
double expired_entries(const TableSummary& table, uint64_t now_ms) {
  if (now_ms >= table.latest_expiry_ms) return static_cast<double>(table.expiring_count);
  if (table.expiring_count == 0 || now_ms <= table.earliest_expiry_ms) return 0;
  const double passed = static_cast<double>(now_ms - table.earliest_expiry_ms);
  const double all = static_cast<double>(table.latest_expiry_ms - table.earliest_expiry_ms);
  return static_cast<double>(table.expiring_count) * passed / all;
}

// At least so many, however they are spread.
double expired_bytes(const TableSummary& table, uint64_t now_ms) {
  const bool has_passed = table.quarter_expired_ms != 0 && now_ms > table.quarter_expired_ms;
  return has_passed ? static_cast<double>(table.user_bytes) / 4 : 0;
}

}  // namespace

void Garbage::add(const StoredTable& table) {
  const TableSummary& summary = table.summary;
  entries_ += static_cast<double>(summary.entry_count);
  bytes_ += static_cast<double>(summary.user_bytes);
  if (summary.largest_sequence > oldest_snapshot_) return;
  tombstones_ += static_cast<double>(summary.tombstone_count);
  expired_entries_ += expired_entries(summary, now_ms_);
  expired_bytes_ += expired_bytes(summary, now_ms_);
  if (table.reader == nullptr) return;
  deleted_value_bytes_ += static_cast<double>(table.reader->deleted_value_bytes(oldest_snapshot_));
}

bool Garbage::deleted_values_exceed(double share) const {
  return deleted_value_bytes_ >= kLeastDeletedValueBytes && deleted_value_bytes_ > share * bytes_;
}

}  // namespace ashlar
