// Objects that a forked child must neither use nor destroy, because they refer to the parent's
// connections and locks.
#pragma once

#include <memory>
#include <utility>

#include "env/forks.h"
#include "txn/delegate.h"

namespace ashlar::remote {

// Holds a smart pointer, and leaks it in a child process.
template <typename Pointer>
class ProcessOwned {
 public:
  explicit ProcessOwned(Pointer pointer)
      : pointer_(std::make_unique<Pointer>(std::move(pointer))) {}
  ProcessOwned(const ProcessOwned&) = delete;
  ProcessOwned& operator=(const ProcessOwned&) = delete;
  ~ProcessOwned() {
    if (forks_ != fork_count()) [[maybe_unused]]
      const Pointer* const leaked = pointer_.release();
  }

  Status check_process() const {
    if (forks_ == fork_count()) return {};
    return Status::invalid_argument(
        "a transaction, snapshot or range from before fork() cannot be used in the child");
  }
  Pointer& operator*() const { return *pointer_; }
  Pointer& operator->() const { return *pointer_; }

 private:
  std::unique_ptr<Pointer> pointer_;
  const unsigned forks_ = watch_forks();
};

// Shows the rows of another cursor, in the process that opened it.
class OwnedCursor : public DocumentCursor {
 public:
  explicit OwnedCursor(std::shared_ptr<DocumentCursor> rows) : rows_(std::move(rows)) { show(); }

  void next() override {
    failure_ = rows_.check_process();
    if (failure_.ok()) rows_->next();
    show();
  }
  const Status& status() const override { return failure_.ok() ? rows_->status() : failure_; }
  std::string resume_token() const override {
    return rows_.check_process().ok() ? rows_->resume_token() : std::string();
  }

 protected:
  void continue_with(rpc::Scan rows) {
    failure_ = rows.status();
    if (rows.ok()) *rows_ = *std::move(rows);
    show();
  }

 private:
  void show() {
    valid_ = failure_.ok() && rows_->valid();
    if (valid_) entry_ = rows_->entry();
  }

  ProcessOwned<std::shared_ptr<DocumentCursor>> rows_;
  Status failure_;
};

}  // namespace ashlar::remote
