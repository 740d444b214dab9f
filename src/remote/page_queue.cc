#include "remote/page_queue.h"

#include <utility>

#include "base/coding.h"
#include "base/try.h"
#include "env/posix/posix_env.h"

namespace ashlar::remote {

Status PageQueue::spill(const FetchedPage& page) {
  if (file_ == nullptr) {
    ASHLAR_TRY_ASSIGN(file_, real_env()->open_temporary_file());
  }
  std::string bytes;
  append_prefixed(&bytes, page.start_token);
  append_prefixed(&bytes, page.end_token);
  for (const std::string& element : page.elements) append_prefixed(&bytes, element);
  ASHLAR_TRY(file_->write(bounds_.back(), bytes));
  bounds_.push_back(bounds_.back() + bytes.size());
  return {};
}

Status PageQueue::push(FetchedPage page) {
  if (newest_) ASHLAR_TRY(spill(*newest_));
  newest_ = std::move(page);
  return {};
}

Status PageQueue::pop(FetchedPage* page) {
  if (bounds_.size() == 1) {
    *page = std::exchange(newest_, std::nullopt).value_or(FetchedPage());
    return {};
  }
  std::string bytes(bounds_[1] - bounds_[0], '\0');
  ASHLAR_TRY(file_->read(bounds_[0], bytes.data(), bytes.size()));
  bounds_.pop_front();
  ByteReader in(bytes);
  *page = {std::string(in.prefixed()), std::string(in.prefixed())};
  while (in.ok() && in.left() > 0) page->elements.emplace_back(in.prefixed());
  return {};
}

}  // namespace ashlar::remote
