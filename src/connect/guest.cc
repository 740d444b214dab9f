#include "connect/guest.h"

#include <unistd.h>

#include <algorithm>

#include "api/back_off.h"
#include "base/best_effort.h"
#include "base/coding.h"
#include "connect/saved_rows.h"
#include "remote/handles.h"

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

class GuestCursor final : public DocumentCursor {
 public:
  GuestCursor(std::shared_ptr<HolderLink> link, Progress progress, StatusCode code_of_loss)
      : link_(std::move(link)), progress_(std::move(progress)), code_of_loss_(code_of_loss) {}
  ~GuestCursor() override {
    if (page_.cursor == 0 || saved_ != nullptr) return;
    link_->release(page_.cursor);
    best_effort([this] { ::unlink(link_->path_of_saved_rows(page_.cursor).c_str()); });
  }

  static rpc::Scan open(std::shared_ptr<HolderLink> link, uint64_t source, const Call& call,
                        StatusCode code_of_loss, bool is_cautious = false) {
    auto cursor = std::make_unique<GuestCursor>(std::move(link), progress_of(call), code_of_loss);
    cursor->is_cautious_ = is_cautious;
    ASHLAR_TRY(cursor->fetch(source, call));
    cursor->next();
    return {std::move(cursor)};
  }

  void next() override {
    valid_ = false;
    if (status_.ok() && rows_.left() == 0 && page_.cursor != 0) {
      status_ = or_lost(code_of_loss_, turn_page());
    }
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
    if (!valid_) status_ = rpc::mismatched_call();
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

  Status fetch(uint64_t object, Call call) {
    const uint64_t rows = is_cautious_ ? remote::cautious_page_rows(rows_shown_)
                                       : std::max(kFirstPageRows, rows_shown_);
    call.number = static_cast<int64_t>(std::min(rows, kMaximumPageRows));
    ASHLAR_TRY_ASSIGN(
        page_, rpc::value_in<rpc::Page>(answer_in(link_->exchange(object, call, progress_))));
    rows_ = ByteReader(page_.rows);
    return {};
  }

  const std::shared_ptr<HolderLink> link_;
  const Progress progress_;
  const StatusCode code_of_loss_;
  bool is_cautious_ = false;
  uint64_t rows_shown_ = 0;
  std::unique_ptr<SavedRows> saved_;
  rpc::Page page_;
  ByteReader rows_{std::string_view()};
  std::string_view token_;
  Status status_;
};

class GuestSnapshot final : public rpc::Delegate {
 public:
  GuestSnapshot(std::shared_ptr<HolderLink> link, uint64_t object)
      : link_(std::move(link)), object_(object) {}
  ~GuestSnapshot() override { link_->release(object_); }

  Result<Answer> run(const Call& call) override {
    return or_lost(StatusCode::kAborted, link_->run(object_, call));
  }
  rpc::Scan scan(const Call& call) override {
    return or_lost(StatusCode::kAborted,
                   GuestCursor::open(link_, object_, call, StatusCode::kAborted));
  }

 private:
  const std::shared_ptr<HolderLink> link_;
  const uint64_t object_;
};

// It takes its slot before it begins. Under snapshot isolation, a later write to that slot's
// receipt would be a conflict.
class GuestTransaction final : public rpc::Delegate {
 public:
  GuestTransaction(std::shared_ptr<HolderLink> link, ReceiptSlots& slots, StatusCode code_of_loss)
      : link_(std::move(link)), slots_(slots), slot_(slots.take()), code_of_loss_(code_of_loss) {}
  // NOLINTNEXTLINE(bugprone-exception-escape): variant::emplace cannot throw bad_variant_access
  ~GuestTransaction() override {
    link_->release(object_);
    if (!has_asked_for_turn_) return;
    best_effort([this] { static_cast<void>(link_->run(0, {.method = Method::kGoFirst}).ok()); });
  }

  Status begin(const TransactionOptions& options, int conflicts) {
    const Call call{.method = Method::kBegin, .number = conflicts, .transaction = &options};
    ASHLAR_TRY_ASSIGN(const auto opened, rpc::value_in<rpc::Opened>(link_->run(0, call)));
    // A holder of 0.3.0 needs a call of its own for the turn, before the transaction begins.
    if (const auto turn = turn_after(conflicts); opened.sequence == 0 && turn.count() > 0) {
      link_->release(opened.object);
      ASHLAR_TRY(link_->run(0, {.method = Method::kGoFirst, .number = turn.count()}).status());
      has_asked_for_turn_ = true;
      return begin(options, 0);
    }
    object_ = opened.object;
    validates_reads_ = remote::validates_reads(options);
    return {};
  }

  Result<Answer> run(const Call& call) override {
    if (call.method == Method::kCommit && has_written_ && failure_.ok()) return commit(call);
    if (call.method == Method::kCommit || call.method == Method::kRollback) {
      link_->release(std::exchange(object_, 0));
      slots_.give_back(slot_);
      return answer_of(failure_);
    }
    ASHLAR_TRY(failure_);
    has_written_ = has_written_ || is_write(call.method);
    Result<Reply> reply = or_lost(code_of_loss_, link_->exchange(object_, call, progress_of(call)));
    failure_ = reply.status();
    return answer_in(std::move(reply));
  }

  rpc::Scan scan(const Call& call) override {
    ASHLAR_TRY(failure_);
    return or_lost(code_of_loss_,
                   GuestCursor::open(link_, object_, call, code_of_loss_, validates_reads_));
  }

 private:
  Result<Answer> commit(const Call& call) {
    const auto send = [this](const Call& numbered) { return link_->run(object_, numbered); };
    Result<Answer> answer = or_lost(code_of_loss_, slots_.send_once(call, slot_, send));
    if (answer.ok()) object_ = 0;
    return answer;
  }

  const std::shared_ptr<HolderLink> link_;
  ReceiptSlots& slots_;
  const rpc::Receipt slot_;
  const StatusCode code_of_loss_;
  uint64_t object_ = 0;
  bool has_written_ = false;
  bool has_asked_for_turn_ = false;
  bool validates_reads_ = false;
  // Of the connection. The holder may or may not have run that call, so nothing is committed.
  Status failure_;
};

}  // namespace

Result<Answer> Guest::run(const Call& call) {
  if (!is_write(call.method)) return link_->run(0, call);
  Call write = call;
  write.write.durability = call.write.durability.value_or(durability_);
  const auto send = [this](const Call& numbered) { return link_->run(0, numbered); };
  Result<Answer> answer = slots_.send_once(write, slots_.take(), send);
  // A full disk still takes deletions, but not their receipts.
  const bool may_only_delete = call.method == Method::kDelete || call.method == Method::kWrite ||
                               call.method == Method::kDeleteWhere;
  if (may_only_delete && answer.status().is(StatusCode::kNoSpace)) return send(write);
  return answer;
}

rpc::Scan Guest::scan(const Call& call) {
  return GuestCursor::open(link_, 0, call, StatusCode::kAborted);
}

Result<Transaction> Guest::begin(const TransactionOptions& options, int conflicts) {
  TransactionOptions sent = options;
  sent.durability = options.durability.value_or(durability_);
  auto transaction =
      std::make_shared<GuestTransaction>(link_, slots_, remote::code_of_loss(options));
  ASHLAR_TRY(transaction->begin(sent, std::max(conflicts, 0)));
  return remote::make_transaction(std::move(transaction), options);
}

Result<Snapshot> Guest::snapshot() {
  ASHLAR_TRY_ASSIGN(const auto opened, ask<rpc::Opened>({.method = Method::kSnapshot}));
  return remote::make_snapshot(std::make_shared<GuestSnapshot>(link_, opened.object),
                               opened.sequence);
}

}  // namespace ashlar::sharing
