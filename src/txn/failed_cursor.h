// A cursor that could not be opened.
#pragma once

#include <utility>

#include "ashlar/range.h"

namespace ashlar {

class FailedCursor final : public Cursor {
 public:
  explicit FailedCursor(Status status) : status_(std::move(status)) {}
  void next() override {}
  const Status& status() const override { return status_; }

 private:
  const Status status_;
};

}  // namespace ashlar
