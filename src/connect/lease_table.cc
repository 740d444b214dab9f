#include "connect/lease_table.h"

#include <fcntl.h>

#include <algorithm>
#include <system_error>
#include <utility>
#include <vector>

#include "base/mutants.h"
#include "version/file_names.h"

namespace ashlar::sharing {
namespace {

// Of one guest. If it cannot map its slots, it cannot give up its leases either.
constexpr std::ptrdiff_t kMaximumUnreadLeases = 256;

}  // namespace

struct LeaseTable::Entry {
  LeaseSlot& slot() { return *reinterpret_cast<LeaseSlot*>(slot_memory.data()); }

  const uint64_t id = random_id();
  uint64_t session = 0;
  uint64_t view_number = 0;
  HugeBuffer slot_memory;
  std::unique_ptr<LentView> lent;
};

LeaseTable::~LeaseTable() {
  if (page_ == nullptr) return;
  end_tenure();
  database_.engine().on_outdated_leases({});
  if (has_readers() && !ASHLAR_MUTANT("closing-frees-leased-memory"))
    database_.engine().memory_budget().shared_memory()->freeze();
}

Status LeaseTable::start() try {
  const Locked lock(start_mutex_);
  if (life_ || has_ended_)
    return page_ != nullptr ? Status() : remote::unreachable("it is closing");
  ASHLAR_TRY_ASSIGN(page_, database_.engine().share_memory());
  memory_in_child_.emplace(database_.engine().memory_budget().shared_memory()->descriptor());
  database_.engine().on_outdated_leases([this] { end_unread(); });
  life_.emplace(&page_.load()->life);
  if (LifeSign::is_alive(page_.load()->life)) return {};
  life_.reset();
  return Status::unsupported("the kernel refuses robust futexes, which guests need");
} catch (const std::system_error& error) {
  return Status::busy(std::string("the holder cannot start a thread: ") + error.what());
}

void LeaseTable::end_tenure() {
  const Locked lock(start_mutex_);
  has_ended_ = true;
  life_.reset();
  if (page_ != nullptr) database_.engine().outdate_leases();
}

Result<Reply> LeaseTable::grant(uint64_t session, int proof) {
  if (!place_->is_read_through(proof, kCurrentFileName))
    return Status::conflict("the guest has not shown that it may read " + place_->folder());
  if (place_->is_unset(Rendezvous::guest_mark(session)))
    return Status::io_error("the guest could not lock a byte of " + place_->folder());
  ASHLAR_TRY(start());
  Engine& engine = database_.engine();
  engine.clock_keeper().rewind_if_ahead();  // which a guest cannot
  if (count_unread(session) >= kMaximumUnreadLeases) engine.outdate_leases();
  const auto entry = std::make_shared<Entry>();
  entry->session = session;
  ASHLAR_TRY_ASSIGN(const auto slot_file, SharedMemory::create());
  ASHLAR_TRY_ASSIGN(const uint64_t offset, slot_file->allocate(sizeof(LeaseSlot)));
  ASHLAR_TRY_ASSIGN(entry->slot_memory,
                    HugeBuffer::map(slot_file->descriptor(), {offset, sizeof(LeaseSlot)}, true));
  Grant granted{.tenure = tenure_, .lease = entry->id};
  ASHLAR_TRY_ASSIGN(entry->lent, engine.lend_view(&entry->slot().readers, &granted.view));
  entry->view_number = granted.view.number;
  const std::shared_ptr<const IndexSet> indexes = database_.catalogue().shared_set();  // [LEASE-1]
  granted.rules = indexes->rules();
  for (const ListedIndex& each : indexes->indexes()) {
    granted.indexes.push_back(
        {each.index->id(), each.index->definition().to_text(), each.state, each.ready_at});
  }
  Reply reply{.answer = std::move(granted)};
  reply.descriptors.emplace_back(
      [&] { return engine.memory_budget().shared_memory()->open_read_only(); });
  reply.descriptors.emplace_back(
      [&] { return ::fcntl(slot_file->descriptor(), F_DUPFD_CLOEXEC, 0); });
  if (!std::ranges::all_of(reply.descriptors, &PrivateDescriptor::is_open))
    return Status::busy("the holder cannot share its memory: it lacks descriptors, or /proc");
  const Locked lock(mutex_);
  leases_.push_back(entry);
  return reply;
}

std::shared_ptr<const LentView> LeaseTable::find(uint64_t lease) const {
  const Locked lock(mutex_);
  const auto found = std::ranges::find(leases_, lease, &Entry::id);
  if (found == leases_.end()) return nullptr;
  return {*found, (*found)->lent.get()};
}

std::ptrdiff_t LeaseTable::count_unread(uint64_t session) const {
  const Locked lock(mutex_);
  return std::ranges::count_if(leases_, [session](const auto& each) {
    return each->session == session && each->slot().readers == 0;
  });
}

// [LEASE-3]
void LeaseTable::end_unread() noexcept {
  const uint64_t view_number = page_.load()->view_number;
  const Locked lock(mutex_);
  leases_.remove_if([view_number](const std::shared_ptr<Entry>& each) {
    return (each->view_number < view_number || each->slot().is_given_up != 0) &&
           (each->slot().readers == 0 || ASHLAR_MUTANT("lease-ends-beside-reader"));
  });
}

bool LeaseTable::tend() {
  if (page_ == nullptr) return false;
  UniqueLock lock(mutex_);
  const std::vector all(std::from_range, leases_);  // so that none is freed under the lock
  lock.unlock();
  for (const std::shared_ptr<Entry>& each : all) {
    database_.engine().note_scan_costs(each->slot().scan_cost.exchange(0),
                                       each->slot().further_runs.exchange(0));
    if (!place_->is_unset(Rendezvous::guest_mark(each->session))) continue;
    const Locked removing(mutex_);
    leases_.remove(each);
  }
  end_unread();
  return !all.empty();
}

bool LeaseTable::has_readers() const {
  const Locked lock(mutex_);
  return std::ranges::any_of(leases_, [](const auto& each) { return each->slot().readers != 0; });
}

}  // namespace ashlar::sharing
