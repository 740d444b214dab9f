#include "env/posix/descriptor_share.h"

#include <fcntl.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <mutex>
#include <utility>
#include <vector>

#include "base/best_effort.h"
#include "env/posix/descriptor_place.h"
#include "env/posix/posix_open.h"
#include "env/process_wide.h"

namespace ashlar {

class DescriptorShare::Members final : DescriptorPlace {
 public:
  static constexpr std::size_t kMaximumKeepers = 16;

  // Takes or closes the spare descriptors, and returns whether they are wanted. Needs `mutex`.
  bool adjust_spares() {
    const bool are_wanted = !shares.empty() && shares.size() <= kMaximumKeepers;
    if (are_wanted && spare_count_ == spares_.size()) return true;
    leave();
    if (!are_wanted || !take_spares()) close_if_unused();
    return are_wanted;
  }

  std::mutex mutex;
  std::vector<const DescriptorShare*> shares;

 private:
  bool take_spares() {
    const Descriptor original(eventfd(0, EFD_CLOEXEC));
    while (spare_count_ < spares_.size()) {
      const int spare = fcntl(original.get(), F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
      if (spare < 0) break;
      spares_[spare_count_++] = spare;
    }
    bool has_place = false;
    if (spare_count_ > 0) best_effort([&] { has_place = take(spares_[spare_count_ - 1]); });
    return has_place;
  }
  bool close_if_unused() override {
    if (forks_ != fork_count()) return false;  // a child may have reused the numbers
    while (spare_count_ > 0) close(spares_[--spare_count_]);
    return true;
  }

  const unsigned forks_ = watch_forks();
  std::array<int, 4> spares_{};
  std::atomic<std::size_t> spare_count_{0};
};

DescriptorShare::DescriptorShare(bool is_counted, std::function<void()> on_excess)
    : members_(is_counted ? process_wide<Members>() : nullptr), on_excess_(std::move(on_excess)) {}

DescriptorShare::~DescriptorShare() {
  if (members_ == nullptr) return;
  const std::lock_guard lock(members_->mutex);
  std::erase(members_->shares, this);
  members_->adjust_spares();
}

void DescriptorShare::join() {
  if (members_ == nullptr) return;
  const std::lock_guard lock(members_->mutex);
  members_->shares.push_back(this);
  members_->adjust_spares();
  if (members_->shares.size() != Members::kMaximumKeepers + 1) return;
  for (const DescriptorShare* share : members_->shares) share->on_excess_();
}

bool DescriptorShare::keeps_files_open() {
  if (members_ == nullptr) return false;
  const std::lock_guard lock(members_->mutex);
  return members_->adjust_spares();
}

}  // namespace ashlar
