// Checks the calls that a program makes on one database, and delivers the warnings.
#pragma once

#include <array>
#include <atomic>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_set>

#include "api/stored_sample.h"
#include "ashlar/database.h"
#include "query/argument_warnings.h"
#include "txn/delegate.h"
#include "txn/usage.h"

namespace ashlar {

// Ownership: shared by the database, its ranges and its transactions. Failed ranges and ended
//            transactions may keep it after the database has been detached.
// Threads:   any.
class UsageCheck final : public UsageSink {
 public:
  using CountMatches = std::function<Result<uint64_t>(std::string_view filter)>;

  explicit UsageCheck(Logger logger) : logger_(std::move(logger)) {}
  void attach(const Database* database) { database_ = database; }

  // To the thread's WarningScope, or else once to the logger.
  void warn(Warning warning) override;
  bool is_stored(std::string_view key) override;
  void check_pattern(std::string_view prefix) override;
  void note_literal(std::string_view key) override;

  void check_call(const rpc::Call& call);
  // The same, but it fails if a WriteHold stops the write.
  Status check_write(const rpc::Call& call);
  void check_prefix(std::string_view prefix) {
    if (ends_with_wildcard(prefix)) [[unlikely]]
      check_pattern(prefix);
  }
  // For a reverse range whose start is `upper`.
  void check_swapped_bounds(std::string_view lower, std::string_view upper);
  void warn_of(std::optional<Warning> warning) {
    if (warning) warn(*std::move(warning));
  }
  // Refuses an update or deletion that excludes keys by a field which no document has. `count`
  // looks for one match where the call will run.
  Status check_exclusions(const rpc::Call& call, const CountMatches& count);
  // After a query: compares its conditions and its order with the stored documents. It reads them
  // outside any transaction, and only once for a condition that proves harmless.
  void check_result(const rpc::Call& call, bool is_empty, bool may_have_times);

 private:
  bool is_known(const std::string& subject);
  // False if it was known, or if there are too many.
  bool remember(std::string subject);
  bool has_key_in(std::string_view from, std::string_view to) const;
  bool is_literal_prefix(std::string_view prefix);
  Evidence find_field(StoredSample& sample, std::string_view name);
  // Whether a document that the sample has left out may match the excuse.
  bool may_be_excused(const StoredSample& sample, const std::string& subject,
                      const FilterNodePtr& excuse);

  const Logger logger_;
  const Database* database_ = nullptr;
  std::array<std::atomic<uint32_t>, 1024> doubtful_results_{};  // by the shape of their queries
  std::mutex mutex_;  // guards known_; a check that would wait for it is left out
  std::unordered_set<std::string> known_;  // harmless or logged
};

}  // namespace ashlar
