#include "remote/page_queue.h"

#include <utility>

#include "base/coding.h"
#include "base/try.h"

namespace ashlar::remote {

Status PageQueue::push(FetchedPage page) {
  if (newest_) {
    std::string bytes;
    append_prefixed(&bytes, newest_->start_token);
    append_prefixed(&bytes, newest_->end_token);
    for (const std::string& element : newest_->elements) append_prefixed(&bytes, element);
    ASHLAR_TRY(older_.push(bytes));
  }
  newest_ = std::move(page);
  return {};
}

Status PageQueue::pop(FetchedPage* page) {
  if (older_.empty()) {
    *page = std::exchange(newest_, std::nullopt).value_or(FetchedPage());
    return {};
  }
  ASHLAR_TRY_ASSIGN(const std::string bytes, older_.pop());
  ByteReader in(bytes);
  *page = {std::string(in.prefixed()), std::string(in.prefixed())};
  while (in.ok() && in.left() > 0) page->elements.emplace_back(in.prefixed());
  return {};
}

}  // namespace ashlar::remote
