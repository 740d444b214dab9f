// An engine lends its views to other processes, which each read one with an engine of their own.
#include <system_error>
#include <utility>

#include "base/mutants.h"
#include "base/try.h"
#include "db/borrowed_files.h"
#include "db/engine.h"
#include "env/posix/posix_env.h"

namespace ashlar {

Result<SharedPage*> Engine::share_memory() {
  const Locked lock(sharing_mutex_);
  if (views_.shared_page() != nullptr) return views_.shared_page();
  ASHLAR_TRY(pools_.budget.begin_sharing());
  ASHLAR_TRY_ASSIGN(HugeBuffer page, HugeBuffer::allocate_shared(
                                         sizeof(SharedPage), MemoryUse::kMetadata, &pools_.budget));
  commits_.share_sequence(std::move(page));
  context_.clock.publish_to(&views_.shared_page()->expired_until_ms);
  pools_.memtable_memory.trim(0);
  return views_.shared_page();
}

Result<std::unique_ptr<LentView>> Engine::lend_view(const std::atomic<uint64_t>* readers,
                                                    ViewDescription* description) {
  ASHLAR_TRY(commits_.share_memtable());
  description->number = views_.shared_page()->view_number;  // [LEASE-1] before the view
  description->page = views_.shared_range();
  auto lent =
      std::make_unique<LentView>(snapshots_.registry(), readers, context_.env.monotonic_ns(),
                                 [this] { return views_.visible(); });
  lent->view = views_.current();
  std::vector<std::shared_ptr<Memtable>> memtables = lent->view->immutables;
  memtables.insert(memtables.begin(), lent->view->active);
  if (!memtables.front()->is_shared()) return Status::conflict("the memtable has changed");
  for (const auto& memtable : memtables) {
    ASHLAR_TRY_ASSIGN(const auto shared, memtable->lendable());
    description->memtables.push_back(shared->describe());
  }
  const Version& version = *lent->view->version;
  description->files = versions_.describe_files(version).encode();
  bool has_private_images = false;
  const auto add_image = [&](const auto& file) {
    const auto image = file->reader->image().pin();  // the view keeps it [VIEW-2]
    if (image == nullptr) return;
    has_private_images |= !image->is_shared();
    if (image->is_shared())
      description->images.push_back({file->summary.file_number, image->shared_range()});
  };
  std::ranges::for_each(version.all_tables(), add_image);
  for (const auto& [number, file] : version.value_files) add_image(file);
  if (has_private_images) memory_.schedule_loading();
  if (ASHLAR_MUTANT("lease-holds-no-snapshot")) lent->hold.ends_ns = 0;
  return lent;
}

Result<std::unique_ptr<Engine>> Engine::borrow(const std::string& path, Options options,
                                               BorrowedView view, LeaseSlot* slot) try {
  options.read_only = true;
  std::unique_ptr<Engine> engine(new Engine(path, options, *real_env(), {.lease_slot = slot}));
  ASHLAR_TRY(engine->versions_.adopt(view.files, view.opened));
  const std::shared_ptr<const Version> version = engine->versions_.current();
  engine->views_.source_pool().enable(version->missing_images().of_all() == 0);
  engine->commits_.begin_following(version, std::move(view.memtables));
  return engine;
} catch (const std::system_error& error) {
  return Status::busy(path + ": can't start a thread: " + error.what());
}

}  // namespace ashlar
