// A cursor that could not be opened.
#pragma once

#include <string>
#include <utility>

#include "ashlar/query.h"

namespace ashlar {

class FailedCursor final : public DocumentCursor {
 public:
  explicit FailedCursor(Status status) : status_(std::move(status)) {}
  void next() override {}
  const Status& status() const override { return status_; }
  std::string resume_token() const override { return {}; }

 private:
  const Status status_;
};

}  // namespace ashlar
