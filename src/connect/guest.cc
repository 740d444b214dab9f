#include "connect/guest.h"

#include <unistd.h>

#include <algorithm>

#include "api/back_off.h"
#include "base/best_effort.h"
#include "base/coding.h"
#include "connect/request_queue.h"
#include "connect/saved_rows.h"
#include "remote/process_owned.h"
#include "remote/remote_transaction.h"
#include "remote/write_queue.h"

namespace ashlar::sharing {
namespace {

// Pages double in size between these limits.
constexpr uint64_t kFirstPageRows = 64;
constexpr uint64_t kMaximumPageRows = 4096;

// Turns the end of the holder into the loss of an object that was open in it.
template <typename Outcome>
Outcome or_lost(StatusCode code, Outcome outcome) {
  if (!remote::is_unreachable(status_of(outcome))) return outcome;
  return Status(code, code == StatusCode::kConflict
                          ? "the folder's holder has changed; run the transaction again"
                          : "the folder's holder has changed, which ends snapshots and ranges");
}

class GuestCursor final : public Cursor {
 public:
  GuestCursor(std::shared_ptr<HolderLink> link, const Call& call, StatusCode code_of_loss)
      : link_(std::move(link)),
        progress_(progress_of(call)),
        code_of_loss_(code_of_loss),
        first_rows_(call.number > 0 ? static_cast<uint64_t>(call.number) : kFirstPageRows) {}
  ~GuestCursor() override {
    if (queue_ != nullptr) best_effort([this] { queue_->end_scan(scan_); });
    if (page_.cursor == 0 || saved_ != nullptr) return;
    link_->release(page_.cursor);
    best_effort([this] { ::unlink(link_->path_of_saved_rows(page_.cursor).c_str()); });
  }

  static Scan open(std::shared_ptr<HolderLink> link, uint64_t source, const Call& call,
                   StatusCode code_of_loss) {
    auto cursor = std::make_unique<GuestCursor>(std::move(link), call, code_of_loss);
    ASHLAR_TRY(cursor->fetch(source, call));
    cursor->next();
    return {std::move(cursor)};
  }

  static Scan open_in(const std::shared_ptr<RequestQueue>& queue, const Call& call,
                      StatusCode code_of_loss, bool validates_reads) {
    auto cursor = std::make_unique<GuestCursor>(queue->link(), call, code_of_loss);
    if (validates_reads) {
      cursor->scan_ = queue->begin_scan();
      cursor->queue_ = queue;
    }
    ASHLAR_TRY(cursor->take_page(queue->exchange(cursor->sized(call), cursor->scan_)));
    cursor->next();
    return {std::move(cursor)};
  }

  void next() override {
    valid_ = false;
    if (status_.ok() && rows_.left() == 0 && page_.cursor != 0) {
      status_ = or_lost(code_of_loss_, turn_page());
    }
    if (queue_ != nullptr) queue_->note_step(scan_);
    if (!status_.ok()) return;
    if (rows_.left() == 0) {
      status_ = page_.end;
      token_ = page_.end_token;
      return;
    }
    entry_ = {rows_.prefixed(), rows_.prefixed()};
    token_ = rows_.prefixed();
    ++rows_shown_;
    valid_ = rows_.ok();
    if (!valid_) status_ = mismatched_call();
  }
  const Status& status() const override { return status_; }
  std::string resume_token() const override { return std::string(token_); }

 private:
  Status turn_page() {
    if (saved_ == nullptr) {
      Status fetched = fetch(page_.cursor, {.method = Method::kNextPage});
      if (!remote::is_unreachable(fetched)) return fetched;
      const std::string path = link_->path_of_saved_rows(page_.cursor);
      saved_ = SavedRows::open(path, OpenMode::kRead);
      if (saved_ == nullptr) return fetched;
      ::unlink(path.c_str());
    }
    ASHLAR_TRY_ASSIGN(page_, saved_->read(rows_shown_));
    rows_ = ByteReader(page_.rows);
    return {};
  }

  Call sized(Call call) const {
    const uint64_t rows = std::max(first_rows_, rows_shown_);
    call.number = static_cast<int64_t>(std::min(rows, kMaximumPageRows));
    return call;
  }
  Status take_page(Result<Reply> reply) {
    ASHLAR_TRY_ASSIGN(page_, value_in<Page>(answer_in(std::move(reply))));
    rows_ = ByteReader(page_.rows);
    return {};
  }
  Status fetch(uint64_t object, const Call& call) {
    return take_page(link_->exchange(object, sized(call), progress_));
  }

  const std::shared_ptr<HolderLink> link_;
  const Progress progress_;
  const StatusCode code_of_loss_;
  const uint64_t first_rows_;
  std::shared_ptr<RequestQueue> queue_;  // if it reports its steps, as this scan
  uint64_t scan_ = 0;
  uint64_t rows_shown_ = 0;
  std::unique_ptr<SavedRows> saved_;
  Page page_;
  ByteReader rows_{std::string_view()};
  std::string_view token_;
  Status status_;
};

class GuestSnapshot final : public GuestCalls<Backend> {
 public:
  GuestSnapshot(std::shared_ptr<HolderLink> link, uint64_t object)
      : link_(std::move(link)), object_(object) {}
  ~GuestSnapshot() override { link_->release(object_); }

  Result<Answer> run(const Call& call) override {
    return or_lost(StatusCode::kAborted, link_->run(object_, call));
  }
  Scan scan(const Call& call) override {
    return or_lost(StatusCode::kAborted,
                   GuestCursor::open(link_, object_, call, StatusCode::kAborted));
  }

 private:
  const std::shared_ptr<HolderLink> link_;
  const uint64_t object_;
};

// It takes its slot before it begins. Under snapshot isolation, a later write to that slot's
// receipt would be a conflict.
class GuestTransaction final : public GuestCalls<remote::Counterpart> {
 public:
  GuestTransaction(std::shared_ptr<HolderLink> link, ReceiptSlots& slots, StatusCode code_of_loss)
      : link_(std::move(link)), slots_(slots), slot_(slots.take()), code_of_loss_(code_of_loss) {}
  ~GuestTransaction() override {
    if (queue_ != nullptr) queue_->release();
  }

  Status begin(const TransactionOptions& options, const Attempt& attempt) {
    const Call call{.method = Method::kBegin,
                    .number = std::max(attempt.conflicts, 0),
                    .reverse = attempt.rebases,
                    .transaction = &options};
    validates_reads_ = remote::validates_reads(options);
    is_on_disk_ = options.durability == Durability::kDisk;
    if (attempt.may_queue && turn_after(attempt.conflicts).count() == 0 &&
        link_->has_idle_channel()) {
      queue_ = std::make_shared<RequestQueue>(link_, link_->new_object());
      queue_->push(call);
      return {};
    }
    ASHLAR_TRY_ASSIGN(const auto opened, value_in<Opened>(link_->run(0, call)));
    queue_ = std::make_shared<RequestQueue>(link_, opened.object);
    return {};
  }

  Status replace(Bytes key, Bytes value) override {
    return perform({Method::kReplace, key, value});
  }
  Status savepoint(Bytes name) override { return perform({Method::kSavepoint, name}); }
  Status rollback_to(Bytes name) override { return perform({Method::kRollbackTo, name}); }
  Status send_queue() override {
    return queue_->has_writes() ? perform({Method::kConfirm}) : Status();
  }
  Status commit(bool needs_disk) override {
    Status failure = or_lost(code_of_loss_, queue_->failure());
    if (has_written_ && failure.ok()) return send_commit(needs_disk);
    rollback();
    return failure;
  }
  void rollback() override {
    queue_->release();
    slots_.give_back(slot_);
  }

  Result<Answer> run(const Call& call) override {
    ASHLAR_TRY(or_lost(code_of_loss_, queue_->failure()));
    has_written_ = has_written_ || is_write(call.method);
    if (!may_queue_call) return answer_in(or_lost(code_of_loss_, queue_->exchange(call)));
    queue_->push(call);
    return Answer();
  }

  Scan scan(const Call& call) override {
    ASHLAR_TRY(or_lost(code_of_loss_, queue_->failure()));
    return or_lost(code_of_loss_,
                   GuestCursor::open_in(queue_, call, code_of_loss_, validates_reads_));
  }

 private:
  Status send_commit(bool needs_disk) {
    const auto send = [this](const Call& numbered) {
      return answer_in(queue_->exchange(numbered));
    };
    ASHLAR_TRY(or_lost(code_of_loss_, slots_.send_once({Method::kCommit}, slot_, send)).status());
    if (is_on_disk_ || !needs_disk) return {};
    // The holder has fixed the commit's durability at the beginning.
    const Status synced = link_->run(0, {.method = Method::kSync}).status();
    return synced.ok() ? Status()
                       : Status(StatusCode::kUncertain,
                                "the commit may not be on disk: " + std::string(synced.message()));
  }

  const std::shared_ptr<HolderLink> link_;
  ReceiptSlots& slots_;
  const Receipt slot_;
  const StatusCode code_of_loss_;
  std::shared_ptr<RequestQueue> queue_;  // null until begin() has succeeded
  bool has_written_ = false;
  bool is_on_disk_ = false;
  bool validates_reads_ = false;
};

}  // namespace

Result<Answer> Guest::run(const Call& call) {
  if (!is_write(call.method)) return link_->run(0, call);
  Call write = call;
  write.write.durability = call.write.durability.value_or(durability_);
  const auto send = [this](const Call& numbered) { return link_->run(0, numbered); };
  return slots_.send_once(write, slots_.take(), send);
}

Scan Guest::scan(const Call& call) {
  return remote::owned(GuestCursor::open(link_, 0, call, StatusCode::kAborted));
}

Result<std::shared_ptr<TransactionBackend>> Guest::begin(const TransactionOptions& options,
                                                         const Attempt& given) {
  const Attempt attempt = remote::without_failing_queue(given);
  TransactionOptions sent = options;
  sent.durability = options.durability.value_or(durability_);
  auto transaction =
      std::make_shared<GuestTransaction>(link_, slots_, remote::code_of_loss(options));
  ASHLAR_TRY(transaction->begin(sent, attempt));
  return remote::make_transaction(std::move(transaction), options, attempt.may_queue);
}

Result<Snapshot> Guest::snapshot() {
  ASHLAR_TRY_ASSIGN(const auto opened, ask<Opened>({.method = Method::kSnapshot}));
  return remote::make_snapshot(std::make_shared<GuestSnapshot>(link_, opened.object),
                               opened.sequence);
}

}  // namespace ashlar::sharing
