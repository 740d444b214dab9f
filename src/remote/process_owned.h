// Objects that a forked child must neither use nor destroy, because they refer to the parent's
// connections and locks.
#pragma once

#include <memory>
#include <utility>

#include "env/forks.h"
#include "remote/endpoint.h"

namespace ashlar::remote {

// Holds a smart pointer, and leaks it in a child process.
template <typename Pointer>
class ProcessOwned {
 public:
  explicit ProcessOwned(Pointer pointer) : pointer_(std::move(pointer)) {}
  ProcessOwned(const ProcessOwned&) = delete;
  ProcessOwned& operator=(const ProcessOwned&) = delete;
  ~ProcessOwned() {
    if (is_own()) pointer_.~Pointer();
  }

  bool is_own() const { return forks_ == fork_count(); }
  Status check_process() const {
    if (is_own()) return {};
    return Status::invalid_argument(
        "a transaction, snapshot or range from before fork() cannot be used in the child");
  }
  auto& operator*(this auto& self) { return self.pointer_; }
  auto& operator->(this auto& self) { return self.pointer_; }

 private:
  union {
    Pointer pointer_;
  };
  const unsigned forks_ = watch_forks();
};

// Shows the rows of another cursor, in the process that opened it.
template <typename Pointer>
class BasicOwnedCursor : public Cursor {
 public:
  explicit BasicOwnedCursor(Pointer rows) : rows_(std::move(rows)) { show(); }

  void next() override {
    valid_ = false;  // if memory runs out
    if (!rows_.is_own()) return continue_with(rows_.check_process());
    rows_->next();
    show();
  }
  bool try_next() override {
    if (!rows_.is_own() || !rows_->try_next()) return false;
    show();
    return true;
  }
  const Status& status() const override { return failure_.ok() ? rows_->status() : failure_; }
  std::string resume_token() const override {
    return rows_.is_own() ? rows_->resume_token() : std::string();
  }

 protected:
  void continue_with(Result<Pointer> rows) {
    failure_ = rows.status();
    if (rows.ok()) *rows_ = *std::move(rows);
    show();
  }

 private:
  void show() {
    valid_ = failure_.ok() && rows_->valid();
    if (valid_) entry_ = whole_entry(rows_->entry());
  }

  ProcessOwned<Pointer> rows_;
  Status failure_;
};

using OwnedCursor = BasicOwnedCursor<std::unique_ptr<Cursor>>;

inline Scan owned(Scan rows) {
  ASHLAR_TRY(rows.status());
  return {std::make_unique<OwnedCursor>(*std::move(rows))};
}

}  // namespace ashlar::remote
