#include "remote/page_queue.h"

#include <utility>

#include "base/coding.h"
#include "base/try.h"

namespace ashlar::remote {

Status PageQueue::push(FetchedPage page) {
  if (newest_) {
    std::string bytes;
    for (const std::string& element : *newest_) append_prefixed(&bytes, element);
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
  page->clear();
  while (in.ok() && in.left() > 0) page->emplace_back(in.prefixed());
  return {};
}

}  // namespace ashlar::remote
