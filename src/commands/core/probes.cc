#include "commands/core/probes.h"

#include <string>
#include <vector>

#include "read/value_size_limit.h"
#include "txn/transaction_state.h"

namespace ashlar::redis {
namespace {

constexpr uint64_t kProbeSteps = 1000;
constexpr std::size_t kProbeBytes = std::size_t{1} << 20;

}  // namespace

void probe_with_trial(Store& store, const std::function<void(Store& trial)>& work) {
  if (!store.is_local()) return;
  TransactionState transaction(store.transaction().engine(), {.isolation = Isolation::kSnapshot},
                               store.transaction().source());
  CollectionIds unused_ids(uint64_t{1} << 62);
  Store trial(transaction, unused_ids);
  trial.allowance() = Allowance(kProbeSteps, kProbeBytes);
  const ValueSizeLimit limit(0);
  work(trial);
}

void probe_command(Store& store, int database, const Command& command, Arguments arguments,
                   uint64_t request_seed) {
  if (command.has(kScript | kWatches)) {
    const std::vector<std::size_t> positions = command.key_positions(arguments);
    prefetch_items(0, positions.size(), [&](std::size_t i) {
      store.probe({database, arguments[positions[i]]}, command.has(kScript));
    });
  }
  if (!command.uses_only_store) return;
  probe_with_trial(store, [&](Store& trial) {
    Session session;
    session.random_state = request_seed;
    std::string output;
    Reply reply(&output, Protocol::kResp2, kProbeBytes);
    Effects effects;
    Call call{command, arguments, reply, trial, database, session, effects};
    static_cast<void>(run_atomically(call).ok());
  });
}

void probe_queued(Store& store, const Session& session, const QueuedCommand& queued) {
  const std::vector<std::string_view> arguments(queued.arguments.begin(), queued.arguments.end());
  probe_command(store, session.database, *queued.command, arguments, session.request_seed);
}

}  // namespace ashlar::redis
