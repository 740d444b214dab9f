// The reads of a serializable transaction whose keys must not expire before its commit.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "ashlar/status.h"
#include "txn/first_expiry.h"
#include "txn/scan_stop.h"

namespace ashlar {

// [TXN-6] A commit conflicts if a key has expired that was read by name, or that a partial scan has
//         returned. A scan is partial until it has reached its end without a limit. Whole scans are
//         exempt, since they could never commit among keys that expire steadily.
//
// Keys are stored keys. A scan's rows are recorded as keys, because a query does not know their
// deadlines; the owner looks those up at the commit.
//
// Threads: one at a time.
class ExpiringReads {
 public:
  // A scan that is never whole.
  static constexpr uint64_t kLimitedScan = 0;

  // While it exists, lookups serve a scan or an index, and are no reads by name.
  class Indirect {
   public:
    explicit Indirect(ExpiringReads& reads) : depth_(++reads.indirect_depth_) {}
    Indirect(const Indirect&) = delete;
    Indirect& operator=(const Indirect&) = delete;
    ~Indirect() { --depth_; }

   private:
    int& depth_;
  };

  // No row is recorded while `seen` has no deadline. It may be null, and must outlive this.
  explicit ExpiringReads(const FirstExpiry* seen = nullptr) : seen_(seen) {}

  // It is off at first, and then records nothing.
  void set_enabled(bool is_enabled) { is_enabled_ = is_enabled; }
  bool is_enabled() const { return is_enabled_; }

  // `expiry` is the entry's expiry field.
  void note_named(std::string_view key, uint64_t expiry) {
    if (is_enabled_ && indirect_depth_ == 0 && named_.note(expiry)) named_key_ = key;
  }
  bool has_named() const { return named_.exists(); }
  uint64_t named_deadline_ms() const { return named_.deadline_ms(); }
  std::string_view named_key() const { return named_key_; }
  // kConflict if one of those keys has expired.
  Status check_named(uint64_t now_ms) const;

  // Any other number names a scan too, such as a hash of its arguments.
  uint64_t new_scan(uint64_t limit) { return limit < INT64_MAX ? kLimitedScan : ++last_scan_; }
  bool wants_rows() const { return is_enabled_ && (seen_ == nullptr || seen_->exists()); }
  // Whether rows may be recorded that might not count in the end.
  bool has_spare_room() const;
  void note_row(uint64_t scan, std::string_view key);
  // A whole scan can become partial again, if its reader has not taken all rows.
  void set_whole(uint64_t scan, bool is_whole);
  // Frees the number for another scan. The rows of a partial one still count.
  void close_scan(uint64_t scan);
  // See TransactionState.
  void stop_scans(const ScanStops& stops);
  std::vector<std::string_view> partial_rows() const;
  // Grows whenever partial_rows() may have changed.
  uint64_t changes() const { return changes_; }

 private:
  struct Scan {
    std::vector<std::string> keys;
    std::size_t bytes = 0;
    bool is_whole = false;
  };

  const FirstExpiry* const seen_;
  bool is_enabled_ = false;
  int indirect_depth_ = 0;
  FirstExpiry named_;
  std::string named_key_;  // that has this deadline
  std::map<uint64_t, Scan> scans_;
  uint64_t last_scan_ = kLimitedScan;
  std::size_t bytes_ = 0;  // of all scans
  uint64_t changes_ = 0;
};

}  // namespace ashlar
