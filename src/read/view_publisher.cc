#include "read/view_publisher.h"

#include <utility>
#include <vector>

#include "base/mutants.h"

namespace ashlar {

ViewPublisher::ViewPublisher(std::function<void()> request_collection)
    : request_collection_(std::move(request_collection)) {}

std::shared_ptr<const ReadView> ViewPublisher::current() const {
  const Locked lock(mutex_);
  return owner_;
}

std::shared_ptr<Memtable> ViewPublisher::active_memtable() const {
  const Locked lock(mutex_);
  return owner_->active;
}

void ViewPublisher::make_visible(SequenceNumber sequence) {
  const std::lock_guard lock(visible_mutex_);
  SequenceNumber seen = visible_word().load(std::memory_order_relaxed);
  while (seen < sequence &&
         !visible_word().compare_exchange_weak(seen, sequence, std::memory_order_acq_rel)) {
  }
}

void ViewPublisher::share(HugeBuffer memory) {
  const Locked publishing(mutex_);
  const std::lock_guard lock(visible_mutex_);
  page_memory_ = std::move(memory);
  SharedPage* const page = std::construct_at(reinterpret_cast<SharedPage*>(page_memory_.data()));
  page->visible = visible();
  visible_ = &page->visible;
  page_ = page;
}

void ViewPublisher::outdate_leases() {
  const Locked lock(mutex_);
  raise_view_number();
}

void ViewPublisher::on_outdated_leases(std::function<void()> listener) {
  const Locked lock(mutex_);
  on_outdated_leases_ = std::move(listener);
}

void ViewPublisher::raise_view_number() {
  if (shared_page() == nullptr) return;
  ++shared_page()->view_number;
  if (on_outdated_leases_) on_outdated_leases_();
}

std::shared_ptr<ReadView> ViewPublisher::new_view(const ReadView& like) {
  return {new ReadView(like), [this](ReadView* view) {
            if (old_views_.add(view)) request_collection_();
          }};
}

void ViewPublisher::publish(std::shared_ptr<const ReadView> view) {
  retired_.reserve();
  std::function<void()> free_old;
  if (owner_) free_old = [old = owner_]() mutable { old.reset(); };
  immutable_count_.store(view->immutables.size(), std::memory_order_release);
  table_bytes_.store(view->version->table_bytes(), std::memory_order_relaxed);
  view_.store(view.get(), std::memory_order_seq_cst);
  owner_ = std::move(view);
  if (!ASHLAR_MUTANT("view-number-not-raised")) raise_view_number();
  // [EPOCH-1] Readers that still look at the old view keep it alive.
  if (free_old) retired_.retire(std::move(free_old));
}

void ViewPublisher::publish_first(std::shared_ptr<const Version> version,
                                  std::shared_ptr<Memtable> active,
                                  std::vector<std::shared_ptr<Memtable>> immutables) {
  auto view = new_view(ReadView());
  view->immutables = std::move(immutables);
  view->version = std::move(version);
  view->active = std::move(active);
  view->replaced = std::make_shared<ReplacedImages>();
  const Locked lock(mutex_);
  publish(std::move(view));
}

void ViewPublisher::publish_memtable(std::shared_ptr<Memtable> active, bool keep_old) {
  const Locked lock(mutex_);
  auto next = new_view(*owner_);
  if (keep_old) next->immutables.insert(next->immutables.begin(), next->active);
  next->active = std::move(active);
  publish(std::move(next));
}

void ViewPublisher::publish_version(std::shared_ptr<const Version> version,
                                    const std::shared_ptr<Memtable>& flushed) {
  const Locked lock(mutex_);
  auto next = new_view(*owner_);
  next->version = std::move(version);
  if (flushed) std::erase(next->immutables, flushed);
  publish(std::move(next));
}

// [VIEW-2] Whoever holds a view, which may be older than this one, may look at the old image.
void ViewPublisher::change_image(const std::function<std::shared_ptr<const HugeBuffer>()>& change) {
  const Locked lock(mutex_);
  ReplacedImages& replaced = *owner_->replaced;
  auto next = new_view(*owner_);
  next->replaced = std::make_shared<ReplacedImages>();
  // Nothing is allocated between the change and the owner's new place.
  replaced.images.reserve(replaced.images.size() + 1);
  if (auto old = change()) {
    replaced.images.push_back(std::move(old));
    replaced.next = next->replaced;
    publish(std::move(next));
  }
}

bool ViewPublisher::collect() {
  bool readers_are_left = false;
  {
    const OldViews::FreedHere here;
    source_pool_.free(view_.load(std::memory_order_seq_cst));
    readers_are_left = retired_.collect() > 0;
  }
  old_views_.free();
  return readers_are_left;
}

// Not left to collect(): its lane may be busy for as long as writers take to fill a dozen.
void ViewPublisher::free_flushed_memtables() {
  source_pool_.free(view_.load(std::memory_order_seq_cst));
  retired_.collect();
  old_views_.free_memtables();
}

void ViewPublisher::close() {
  source_pool_.free(nullptr);
  view_.store(nullptr, std::memory_order_seq_cst);
  {
    const Locked lock(mutex_);
    owner_.reset();
  }
  retired_.collect();
  old_views_.free();
}

}  // namespace ashlar
