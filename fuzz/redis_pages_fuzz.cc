// The replies of a Redis that an import reads. Every page is refused or is one that the importer
// can store, and it comes out of the queue as it went in. The bytes are also read as CLUSTER NODES,
// and as the messages and feed pages that name changed keys, and as the marker of a target.
#include <algorithm>
#include <vector>

#include "base/check.h"
#include "fuzz.h"
#include "tools/migrate/change_notice.h"
#include "tools/migrate/cluster_layout.h"
#include "tools/migrate/key_pages.h"
#include "tools/migrate/marker.h"
#include "tools/migrate/page_queue.h"

namespace ashlar::redis_pages_fuzz {
namespace {

using tools::migrate::KeyPages;

constexpr std::size_t kMostBytes = std::size_t{1} << 16;

void check_page(redis::KeyType type, const std::vector<redis::Element>& page) {
  const bool has_pairs = type == redis::KeyType::kHash || type == redis::KeyType::kStream;
  tools::migrate::PageQueue queue;
  ASHLAR_CHECK(queue.push(page).ok() && queue.push(page).ok() && queue.pop().ok());
  const auto spooled = queue.pop();
  ASHLAR_CHECK(spooled.ok() && spooled->size() == page.size() && queue.empty());
  for (std::size_t i = 0; i < page.size(); ++i) {
    const redis::Element& element = (*spooled)[i];
    ASHLAR_CHECK(element.texts == page[i].texts && element.score == page[i].score &&
                 element.id == page[i].id);
    ASHLAR_CHECK(!element.texts.empty() && element.texts.size() % 2 == (has_pairs ? 0 : 1));
  }
}

void check_node_list(std::string_view bytes) {
  const auto list = tools::migrate::parse_node_list(std::string(bytes));
  if (!list.ok()) return;
  for (const auto& [target, slots] : list->migrations)
    ASHLAR_CHECK(target.port != 0 && slots.any());
}

redis::ReplyParser parser_of(std::string_view bytes) {
  return redis::ReplyParser([bytes](std::span<char> buffer) mutable -> Result<std::size_t> {
    if (bytes.empty()) return Status::io_error("the end");
    const std::size_t count = bytes.copy(buffer.data(), buffer.size());
    bytes.remove_prefix(count);
    return count;
  });
}

// A change is never passed over: it is named, counts as a flush, or fails the reply.
void check_changes(std::string_view bytes) {
  const auto reply = parser_of(bytes).next(kMostBytes);
  if (!reply.ok()) return;
  std::size_t names = 0;
  const auto count = [&](std::optional<int> /*database*/, const std::string& /*name*/) { ++names; };
  if (const auto notice = tools::migrate::parse_invalidation(*reply, count); notice.ok()) {
    ASHLAR_CHECK(notice->is_flush || !notice->has_more ||
                 names == reply->items.back().items.size());
  }
  names = 0;
  const auto page = tools::migrate::parse_feed_page(*reply, 0, count);
  if (!page.ok()) return;
  std::size_t changes = 0;
  for (const redis::ReplyValue& commit : reply->items[1].items)
    changes += commit.items[2].items.size();
  ASHLAR_CHECK(!page->token.empty() && (page->is_flush || names == changes));
}

// A marker is read as it was written, and a compaction keeps only entries that it had.
void check_marker(std::string_view bytes) {
  auto [header, entries] = tools::migrate::Marker::parse(bytes);
  if (!entries) return;
  const std::string again = header + tools::migrate::encode_entries(*entries);
  ASHLAR_CHECK(bytes.starts_with(again) && bytes.size() - again.size() < sizeof(uint64_t));
  tools::migrate::LedgerEntries latest = *entries;
  tools::migrate::keep_latest_entries(&latest);
  std::ranges::sort(*entries);
  ASHLAR_CHECK(std::ranges::includes(*entries, latest));
}

// The first reply is TYPE's.
void check(std::string_view bytes, bool is_for_export) {
  redis::ReplyParser parser = parser_of(bytes);
  const auto type = parser.next(kMostBytes);
  std::optional<KeyPages> pages = KeyPages::of("k", type.ok() ? type->text : "", {}, false);
  if (pages && is_for_export) pages = KeyPages::for_export("k", pages->type());
  while (pages) {
    std::vector<redis::ReplyValue> replies(pages->next_commands().size());
    for (redis::ReplyValue& reply : replies) {
      auto parsed = parser.next(kMostBytes);
      if (!parsed.ok()) return;
      reply = std::move(*parsed);
    }
    const auto page = pages->take(replies);
    if (!page.ok()) return;
    check_page(pages->type(), page->elements);
    if (page->outcome != KeyPages::Outcome::kMore) return;
  }
}

}  // namespace
}  // namespace ashlar::redis_pages_fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  for (const bool is_for_export : {false, true})
    ashlar::redis_pages_fuzz::check(ashlar::fuzz_input(data, size), is_for_export);
  ashlar::redis_pages_fuzz::check_node_list(ashlar::fuzz_input(data, size));
  ashlar::redis_pages_fuzz::check_changes(ashlar::fuzz_input(data, size));
  ashlar::redis_pages_fuzz::check_marker(ashlar::fuzz_input(data, size));
  return 0;
}
