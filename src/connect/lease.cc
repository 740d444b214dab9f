#include "connect/lease.h"

#include <algorithm>

#include "base/best_effort.h"
#include "base/immediate.h"
#include "base/mutants.h"
#include "env/posix/life_sign.h"
#include "env/posix/posix_env.h"
#include "version/file_names.h"

namespace ashlar::sharing {
namespace {

// Deadlines that are reported less than this apart are a burst.
constexpr uint64_t kReportBurstNs = 1'000'000;

Result<std::shared_ptr<const IndexSet>> indexes_of(const Grant& grant, Borrowings& known) {
  const Locked lock(known.mutex);
  if (known.indexes != nullptr && known.indexes->rules() == grant.rules &&
      known.listed == grant.indexes)
    return known.indexes;
  std::vector<ListedIndex> all;
  for (const auto& [id, text, state, ready_at] : grant.indexes) {
    ASHLAR_TRY_ASSIGN(IndexDefinition definition, IndexDefinition::parse(id, text));
    ASHLAR_TRY_ASSIGN(auto index, Index::make_stored(std::move(definition)));
    all.push_back({.index = std::move(index), .state = state, .ready_at = ready_at});
  }
  known.indexes = nullptr;  // if memory runs out
  known.listed = grant.indexes;
  return known.indexes = std::make_shared<const IndexSet>(std::move(all), grant.rules);
}

}  // namespace

Borrowings::Borrowings(const std::string& folder, const Options& options)
    : files(*real_env(), folder,
            choose_memory_budget(options.memory_budget, real_env()->process_memory())) {}

Result<std::string> LeaseBackend::feed_token(Bytes prefix) {
  ASHLAR_TRY(immediate::check_wait());
  if (read_snapshot() == nullptr) return mismatched_call();
  Result<std::string> token = value_in<std::string>(link_.run(
      {.method = Method::kFeedToken, .key = prefix, .limit = read_snapshot()->sequence()}));
  if (!remote::is_unreachable(token.status())) return token;
  return Status::aborted("the folder's holder has changed since the snapshot");
}

Result<Lease::Use> Lease::take(std::shared_ptr<HolderLink> link, const Options& options,
                               std::shared_ptr<Borrowings> borrowings) {
  ASHLAR_TRY_ASSIGN(const PrivateDescriptor proof, link->place().open_to_read(kCurrentFileName));
  ASHLAR_TRY_ASSIGN(Reply reply,
                    link->exchange({.call = {Method::kLease}, .descriptor = proof.get()}));
  const std::vector<PrivateDescriptor> descriptors = std::move(reply.descriptors);
  ASHLAR_TRY_ASSIGN(const Grant grant, value_in<Grant>(answer_in(std::move(reply))));
  if (descriptors.size() != 2) return Status::busy("no descriptor is left for the holder's memory");
  const int memory = descriptors[0].get();
  const std::shared_ptr<Lease> lease(new Lease(std::move(link), std::move(borrowings), grant));
  ASHLAR_TRY_ASSIGN(lease->page_, HugeBuffer::map(memory, grant.view.page));
  ASHLAR_TRY_ASSIGN(lease->slot_,
                    HugeBuffer::map(descriptors[1].get(), {0, sizeof(LeaseSlot)}, true));
  Use use(lease);
  const SequenceNumber visible = lease->page().visible;
  const uint64_t expired_until_ms = lease->page().expired_until_ms;
  const auto has_ended = [&] { return !LifeSign::is_alive(lease->page().life); };
  const auto holder_is_gone = [] { return remote::unreachable("the folder's holder has ended"); };
  // While one call keeps the link's connection, another may dial the next holder.
  if (uint64_t first = 0;
      !lease->borrowings_->tenure.compare_exchange_strong(first, grant.tenure) &&
      first != grant.tenure && !ASHLAR_MUTANT("guest-mixes-holders"))
    return holder_is_gone();
  if (!lease->is_current())
    return has_ended() ? holder_is_gone() : Status::conflict("the holder's view keeps changing");
  Result<BorrowedView> view = lease->borrowings_->files.open(grant.view, memory);
  if (!view.ok()) return has_ended() ? holder_is_gone() : view.status();  // and so may its files be
  ASHLAR_TRY_ASSIGN(auto indexes, indexes_of(grant, *lease->borrowings_));
  ASHLAR_TRY_ASSIGN(lease->engine_, Engine::borrow(lease->link_->place().folder(), options,
                                                   *std::move(view), &lease->slot()));
  Engine& engine = *lease->engine_;
  engine.clock().follow_holder(std::bind_front(&Lease::report_expired, lease.get()));
  engine.clock().raise_floor(expired_until_ms);
  engine.follow(visible);
  lease->indexes_ = IndexCatalogue::borrow(engine, std::move(indexes));
  lease->backend_ = std::make_unique<LeaseBackend>(engine, *lease->indexes_, *lease->link_);
  return use;
}

Lease::~Lease() {
  if (slot_) slot().is_given_up = 1;
}

// [LEASE-1] [LEASE-2] [LEASE-3]
bool Lease::is_current() const {
  return page().view_number == view_number_ &&
         (LifeSign::is_alive(page().life) || ASHLAR_MUTANT("guest-ignores-dead-holder"));
}

Lease::Use Lease::enter(std::shared_ptr<Lease> lease) {
  Use use(std::move(lease));
  const Lease& own = *use.lease_;
  const SequenceNumber visible = own.page().visible;
  const uint64_t expired_until_ms = own.page().expired_until_ms;
  if (!own.is_current()) return {};
  Engine& engine = *own.engine_;
  if (expired_until_ms != 0) {
    // The holder sets its clock back when it grants a lease.
    if (expired_until_ms > engine.env().last_tick_us() / 1000 + kMinimumRewindMs) return {};
    if (!ASHLAR_MUTANT("guest-ignores-expired-keys")) engine.clock().raise_floor(expired_until_ms);
  }
  engine.follow(visible);
  return use;
}

// [TTL-1] A scan may meet a million rising deadlines, so the reports of a burst lead them by a time
// that doubles. As with the holder's record, a failure does not end the read.
void Lease::report_expired(uint64_t deadline_ms) {
  ExpiryClock& clock = engine_->clock();
  const uint64_t now_ms = clock.now_ms();
  if (deadline_ms > now_ms) return;  // the reader is from before a step of the wall clock
  const bool is_burst = engine_->env().monotonic_ns() - reported_at_ns_ < kReportBurstNs;
  const uint64_t lead_ms = is_burst ? std::min(2 * report_lead_ms_ + 1, now_ms - deadline_ms) : 0;
  const Call report{.method = Method::kNoteExpired, .limit = deadline_ms + lead_ms};
  const bool may_wait = immediate::check_wait().ok();
  // A call that has succeeded may count all the same, so the holder is told in any case.
  if (!may_wait && deadline_ms <= reported_ms_) return;
  bool is_told = false;
  best_effort([&] { is_told = may_wait ? link_->run(report).ok() : link_->post(report); });
  if (may_wait) clock.raise_floor(report.limit);
  if (is_told) reported_ms_ = report.limit;
  report_lead_ms_ = lead_ms;
  reported_at_ns_ = engine_->env().monotonic_ns();
}

}  // namespace ashlar::sharing
