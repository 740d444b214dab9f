#include "txn/expiring_reads.h"

#include "txn/read_set.h"

namespace ashlar {
namespace {

// Further rows are treated like those of a whole scan.
constexpr std::size_t kMaximumRowBytes = std::size_t{4} << 20;

}  // namespace

Status ExpiringReads::check_named(uint64_t now_ms) const {
  return named_.deadline_ms() <= now_ms ? expiry_conflict(named_key_) : Status();
}

bool ExpiringReads::has_spare_room() const {
  return bytes_ <= kMaximumRowBytes / 2;
}

void ExpiringReads::note_row(uint64_t scan, std::string_view key) {
  if (!wants_rows() || bytes_ >= kMaximumRowBytes) return;
  Scan& rows = scans_[scan];
  rows.keys.emplace_back(key);
  rows.bytes += sizeof(std::string) + key.size();
  bytes_ += sizeof(std::string) + key.size();
  ++changes_;
}

void ExpiringReads::set_whole(uint64_t scan, bool is_whole) {
  const auto found = scans_.find(scan);
  if (scan == kLimitedScan || found == scans_.end()) return;
  found->second.is_whole = is_whole;
  ++changes_;
  // Whole scans leave half of the room to partial ones.
  if (is_whole && !has_spare_room()) close_scan(scan);
}

void ExpiringReads::close_scan(uint64_t scan) {
  const auto closed = scans_.extract(scan);
  if (closed.empty()) return;
  bytes_ -= closed.mapped().bytes;
  if (closed.mapped().is_whole) return;
  for (const std::string& key : closed.mapped().keys) note_row(kLimitedScan, key);
}

void ExpiringReads::stop_scans(const ScanStops& stops) {
  for (auto& [number, scan] : scans_) {
    const auto stop = stops.find(number);
    if (stop == stops.end()) continue;
    const auto is_unused = [&](const std::string& key) { return !stop->second.has_reached(key); };
    if (std::erase_if(scan.keys, is_unused) > 0 || scan.is_whole) ++changes_;
    scan.is_whole = false;
  }
}

std::vector<std::string_view> ExpiringReads::partial_rows() const {
  std::vector<std::string_view> keys;
  for (const auto& [number, scan] : scans_) {
    if (!scan.is_whole) keys.insert(keys.end(), scan.keys.begin(), scan.keys.end());
  }
  return keys;
}

}  // namespace ashlar
