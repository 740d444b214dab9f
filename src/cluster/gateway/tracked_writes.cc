#include "cluster/gateway/tracked_writes.h"

#include "server/run/expiry_watch.h"
#include "server/run/tracking.h"

namespace ashlar::cluster {
namespace {

class TrackedWrites final : public CommitObserver {
 public:
  TrackedWrites(const ClusterView& view, uint64_t writer_id)
      : view_(view), tracking_(*view.context.server.tracking), writer_id_(writer_id) {}

  void before_commit(const WriteSet& writes) override {
    expected_.clear();
    others_.clear();
    deletes_range_ = false;
    for (const WriteSet::Write& write : writes.journal()) {
      if (write.kind == EntryKind::kDeleteRange) {
        deletes_range_ = deletes_range_ || redis::covers_client_keys(write.key, write.value);
      } else if (const auto key = redis::key_of_stored(write.key);
                 key && writes.find(write.key) == &write) {
        const bool is_expected = view_.context.server.router->has_copy_of(key->name);
        is_expected ? expected_.push_back({key->name, writer_id_}) : others_.push_back({key->name});
      }
    }
    number_ = tracking_.expect_write(expected_);
  }

  void after_commit(Outcome outcome) override {
    tracking_.finish_write(expected_, number_, outcome == Outcome::kOk);
    tracking_.finish_write(others_, 0, false);
    if (deletes_range_) tracking_.invalidate_all();
  }

 private:
  const ClusterView& view_;
  redis::Tracking& tracking_;
  const uint64_t writer_id_;  // 0 without NOLOOP
  // Views of the write set.
  std::vector<redis::Tracking::Change> expected_;
  std::vector<redis::Tracking::Change> others_;
  uint64_t number_ = 0;
  bool deletes_range_ = false;
};

}  // namespace

std::unique_ptr<CommitObserver> observe_tracked_writes(const ClusterView& view,
                                                       const redis::ClientRecord& writer) {
  if (!view.context.server.tracking->has_clients()) return nullptr;
  return std::make_unique<TrackedWrites>(
      view, (writer.tracking & redis::kSkipsOwnWrites) != 0 ? writer.id : 0);
}

}  // namespace ashlar::cluster
