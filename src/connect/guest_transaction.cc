#include "connect/guest_transaction.h"

#include <algorithm>
#include <ranges>
#include <utility>
#include <vector>

#include "api/engine_transaction.h"
#include "base/immediate.h"
#include "connect/held.h"
#include "index/index_keys.h"
#include "query/scan_remainder.h"

namespace ashlar::sharing {
namespace {

Status holder_has_changed() {
  return Status::conflict("the folder's holder has changed; run the transaction again");
}

// [IDX-5] Only the holder's own Index knows whether its build is complete.
Status add_definitions(const TransactionRecord& record, const IndexSet& indexes,
                       TransactionState* transaction) {
  for (const ListedIndex& each : indexes.indexes()) {
    const std::string trait = trait_key(each.index->id(), IndexTrait::kNonstandardTimes, 0);
    if (!std::ranges::contains(record.writes, trait, &WriteSet::Write::key)) continue;
    if (const auto* const definition = each.index->definition_along(trait))
      ASHLAR_TRY(transaction->set_until(definition->first, definition->second, 0));
  }
  return {};
}

class GuestTransaction final : public HeldTransaction<Lease::Use> {
 public:
  GuestTransaction(Lease::Use use, const std::shared_ptr<TransactionBackend>& begun,
                   ReceiptSlots& slots, Durability durability, const TransactionOptions& options,
                   uint64_t turn)
      : HeldTransaction(std::move(use), begun),
        state_(*DatabaseInternals::state(begun.get())),
        slots_(slots),
        commit_{.turn = turn, .options = options} {
    commit_.options.durability = options.durability.value_or(durability);
  }
  ~GuestTransaction() override { rollback(); }

  // [TXN-9] The holder may have to make it again.
  Status update(Bytes key, const Update& update, const WriteOptions& options) override {
    if (!is_usable()) return HeldTransaction::update(key, update, options);
    commit_.patches.resize(state_.rebasable_changes());
    commit_.patches.push_back({update, state_.expiry_of(options.ttl).value_or(0)});
    return HeldTransaction::update(key, update, options);
  }

  Status commit(bool needs_disk) override {
    if (!is_usable() || state_.writes().empty()) return HeldTransaction::commit(needs_disk);
    ASHLAR_TRY(immediate::check_wait());
    if (needs_disk) commit_.options.durability = Durability::kDisk;
    Status done = send_commit();
    rollback();
    return remote::is_unreachable(done) ? holder_has_changed() : done;
  }

  void rollback() override {
    if (commit_.turn != 0 && held_.is_own() && (*held_).use) {
      (*held_).use.lease()->link().post(
          {.method = Method::kEndTurn, .limit = std::exchange(commit_.turn, 0)});
    }
    HeldTransaction::rollback();
    commit_ = {};
  }

 private:
  bool is_usable() const { return held_.is_own() && is_open(); }

  Status send_commit() {
    const Lease& lease = *(*held_).use.lease();
    commit_.lease = lease.id();
    ASHLAR_TRY_ASSIGN(commit_.record, state_.to_record());
    commit_.patches.resize(commit_.record.changes.size());
    const auto send = [&](const Call& numbered) { return lease.link().run(numbered); };
    Status done =
        slots_.send_once({.method = Method::kCommit, .commit = &commit_}, slots_.take(), send)
            .status();
    commit_.turn = 0;  // the holder has ended it, or will when its time is over
    return done;
  }

  TransactionState& state_;  // while it is open
  ReceiptSlots& slots_;
  GuestCommit commit_;
};

}  // namespace

Result<std::shared_ptr<TransactionBackend>> begin_on_lease(Lease::Use use, ReceiptSlots& slots,
                                                           Durability durability,
                                                           const TransactionOptions& options,
                                                           const Attempt& attempt, uint64_t turn) {
  ASHLAR_TRY_ASSIGN(const auto begun, use->begin(options, attempt));
  return {
      std::make_shared<GuestTransaction>(std::move(use), begun, slots, durability, options, turn)};
}

Status commit_for_guest(HolderBackend& database, const GuestCommit& commit, const LentView* lent,
                        const Receipt& receipt) {
  WriteTurn& turn = database.engine().write_turn();
  if (commit.turn != 0) turn.hand_over(commit.turn, WriteTurn::this_thread());
  const auto end_turn = [](WriteTurn* own) { own->end(); };
  const std::unique_ptr<WriteTurn, decltype(end_turn)> ending(&turn);
  if (lent == nullptr) return holder_has_changed();
  const TransactionRecord& record = commit.record;
  const std::shared_ptr<const IndexSet> indexes = database.catalogue().shared_set();
  std::vector<std::shared_ptr<RangeFilter>> filters;
  filters.reserve(record.filters.size());
  for (const RangeFilter::Form& form : record.filters)
    filters.push_back(filter_of_form(form, *indexes));
  std::vector<TransactionState::KeyChange> changes;
  for (const auto& [change, patch] : std::views::zip(record.changes, commit.patches)) {
    changes.emplace_back([&change, &patch](TransactionState& on) {
      EngineTransaction borrowed({std::shared_ptr<void>(), &on});
      const uint64_t left_ms =
          patch.expires_at_ms - std::min(patch.expires_at_ms, on.engine().now_ms());
      const std::chrono::milliseconds ttl(patch.expires_at_ms != 0 ? std::max<uint64_t>(left_ms, 1)
                                                                   : 0);
      return borrowed.update(user_key(change.key), patch.update, {.ttl = ttl});
    });
  }
  const std::shared_ptr<EngineTransaction> transaction = database.new_transaction(commit.options);
  ASHLAR_TRY(transaction->state().restore(record, *lent, filters, changes));
  ASHLAR_TRY(add_definitions(record, *indexes, &transaction->state()));
  transaction->state().allow_backdating(commit.turn != 0);
  return database.receipts().commit(*transaction, receipt, {});
}

}  // namespace ashlar::sharing
