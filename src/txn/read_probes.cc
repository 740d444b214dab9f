#include "txn/read_probes.h"

#include "read/value_size_limit.h"

namespace ashlar {

void probe_key(const Engine& engine, SequenceNumber sequence, std::string_view key,
               bool wants_value) {
  if (key.size() > kMaximumStoredKeyBytes) return;
  const ValueSizeLimit limit(0);
  const Snapshot snapshot(sequence, nullptr);
  const EpochGuard guard;
  FoundEntry found;
  found.wants_value = wants_value;
  found.wants_head = true;
  static_cast<void>(engine.find(key, &snapshot, &found).ok());
}

void probe_set(const TransactionState& transaction, std::string_view key, std::string_view value) {
  // Parsing a longer one takes as long as a read.
  constexpr std::size_t kLongestProbedDocument = std::size_t{16} << 10;
  const ValueSizeLimit limit(0);
  TransactionState trial(transaction.engine(), {.isolation = Isolation::kSnapshot},
                         transaction.source());
  static_cast<void>(
      trial.set_until(key, value.size() > kLongestProbedDocument ? "" : value, 0).ok());
}

}  // namespace ashlar
