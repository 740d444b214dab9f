#include "tools/migrate/key_pages.h"

#include <algorithm>
#include <bit>
#include <charconv>
#include <cmath>
#include <utility>

#include "base/coding.h"
#include "base/hash.h"
#include "base/try.h"

namespace ashlar::tools::migrate {
namespace {

using redis::KeyType;

// Keeps each command on the source to a few milliseconds.
constexpr uint64_t kMostPageElements = 4096;
// For a key whose elements may be huge. Each further page may be this many times as long.
constexpr uint64_t kFirstPageElements = 4;
// An export holds the first pages of many collections in memory together.
constexpr uint64_t kFirstExportedElements = 32;
constexpr uint64_t kMaximumWholeElements = uint64_t{4} << 20;

bool is_array_of_strings(const Reply& reply) {
  return reply.kind == Reply::Kind::kArray &&
         std::ranges::all_of(reply.items,
                             [](const Reply& item) { return item.kind == Reply::Kind::kBulk; });
}

std::optional<double> parse_score(const std::string& text) {
  double score = 0;
  const char* const end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, score);
  if (error != std::errc() || stop != end || std::isnan(score)) return std::nullopt;
  return score;
}

}  // namespace

std::optional<KeyPages> KeyPages::of(std::string name, std::string_view type_name,
                                     std::optional<uint64_t> memory_bytes, bool is_whole) {
  KeyPages pages;
  pages.name_ = std::move(name);
  const bool is_small = memory_bytes && *memory_bytes <= kPageBytes;
  pages.count_ = is_small ? kMostPageElements : kFirstPageElements;
  if (is_whole) pages.count_ = kMaximumWholeElements;
  pages.is_json_ = type_name == "ReJSON-RL";
  if (pages.is_json_) return pages;
  for (const KeyType type : {KeyType::kString, KeyType::kHash, KeyType::kList, KeyType::kSet,
                             KeyType::kSortedSet, KeyType::kStream}) {
    pages.type_ = type;
    if (type_name == to_string(type)) return pages;
  }
  return std::nullopt;
}

KeyPages KeyPages::for_export(std::string name, KeyType type) {
  KeyPages pages;
  pages.name_ = std::move(name);
  pages.type_ = type;
  pages.is_for_export_ = true;
  pages.count_ = kFirstExportedElements;
  if (type == KeyType::kSortedSet) pages.cursor_ = "-inf";
  return pages;
}

std::vector<client::Words> KeyPages::next_commands() const {
  const std::string count = std::to_string(count_);
  switch (type_) {
    case KeyType::kHash:
      return {{"HSCAN", name_, cursor_, "COUNT", count}};
    case KeyType::kSet:
      return {{"SSCAN", name_, cursor_, "COUNT", count}};
    case KeyType::kSortedSet:
      if (!is_for_export_) return {{"ZSCAN", name_, cursor_, "COUNT", count}};
      // By score, since a set need not have an index of ranks.
      return {{"ZRANGE", name_, cursor_, "+inf", "BYSCORE", "LIMIT", std::to_string(ties_), count,
               "WITHSCORES"}};
    case KeyType::kList:
      // Pages overlap by one element, which reveals pushes and pops before them.
      return {{"LRANGE", name_, std::to_string(taken_ - overlap()),
               std::to_string(taken_ + count_ - 1)}};
    case KeyType::kStream:
      return {{"XRANGE", name_, to_string(last_id_.next().value_or(last_id_)), "+", "COUNT", count},
              {"XINFO", "STREAM", name_}};
    default:
      return {{is_json_ ? "JSON.GET" : "GET", name_}};
  }
}

Result<KeyPages::Page> KeyPages::take(std::span<Reply> replies) {
  Reply& reply = replies.front();
  Page page;
  if (type_ == KeyType::kString) {
    if (reply.kind == Reply::Kind::kNull) return Page{Outcome::kChanged};
    if (reply.kind != Reply::Kind::kBulk) return unexpected("GET", reply);
    page.value = std::move(reply.text);
  } else if (type_ == KeyType::kList) {
    ASHLAR_TRY(take_list_elements(reply, &page));
  } else if (type_ == KeyType::kStream) {
    ASHLAR_TRY(take_stream_entries(reply, &page));
    ASHLAR_TRY(take_stream_info(replies.back(), &page));
  } else if (type_ == KeyType::kSortedSet && is_for_export_) {
    ASHLAR_TRY(take_members_by_score(reply, &page));
  } else {
    ASHLAR_TRY(take_scanned_members(reply, &page));
  }
  adapt_count(page, account_for(page));
  return page;
}

bool KeyPages::shorten_pages() {
  if (count_ == 1) return false;
  count_ = maximum_count_ = std::max<uint64_t>(1, count_ / kFirstPageElements);
  return true;
}

client::Words KeyPages::fields_command(const char* command, const Page& page) const {
  client::Words words = {command, name_, "FIELDS", std::to_string(page.elements.size())};
  for (const redis::Element& field : page.elements) words.push_back(field.texts.front());
  return words;
}

Status KeyPages::take_members(Reply& members, Page* page) {
  const std::size_t width = type_ == KeyType::kSet ? 1 : 2;
  std::vector<Reply>& items = members.items;
  if (!is_array_of_strings(members) || items.size() % width != 0)
    return unexpected(next_commands()[0][0], members);
  for (std::size_t at = 0; at < items.size(); at += width) {
    redis::Element& element = page->elements.emplace_back();
    element.texts.push_back(std::move(items[at].text));
    if (type_ == KeyType::kHash) element.texts.push_back(std::move(items[at + 1].text));
    if (type_ != KeyType::kSortedSet) continue;
    const std::optional<double> score = parse_score(items[at + 1].text);
    if (!score) return unexpected(next_commands()[0][0], members);
    element.score = *score;
  }
  return {};
}

Status KeyPages::take_members_by_score(Reply& reply, Page* page) {
  ASHLAR_TRY(take_members(reply, page));
  for (std::size_t at = 1; at < reply.items.size(); at += 2) {
    ties_ = reply.items[at].text == cursor_ ? ties_ + 1 : 1;
    cursor_ = std::move(reply.items[at].text);
  }
  if (page->elements.size() >= count_) page->outcome = Outcome::kMore;
  return {};
}

Status KeyPages::take_scanned_members(Reply& reply, Page* page) {
  if (reply.items.size() != 2 || reply.items[0].text.empty())
    return unexpected(next_commands()[0][0], reply);
  ASHLAR_TRY(take_members(reply.items[1], page));
  cursor_ = std::move(reply.items[0].text);
  if (cursor_ != "0") page->outcome = Outcome::kMore;
  return {};
}

Status KeyPages::take_list_elements(Reply& reply, Page* page) {
  if (!is_array_of_strings(reply)) return unexpected("LRANGE", reply);
  if (reply.items.empty() || (overlap() > 0 && reply.items.front().text != last_list_element_)) {
    page->outcome = Outcome::kChanged;
    return {};
  }
  for (Reply& item : std::span(reply.items).subspan(overlap())) {
    page->elements.emplace_back().texts.push_back(std::move(item.text));
  }
  if (page->elements.size() < count_) return {};
  page->outcome = Outcome::kMore;
  last_list_element_ = page->elements.back().texts.front();
  return {};
}

Status KeyPages::take_stream_entries(Reply& reply, Page* page) {
  if (reply.kind != Reply::Kind::kArray) return unexpected("XRANGE", reply);
  for (Reply& entry : reply.items) {
    if (entry.items.size() != 2) return unexpected("XRANGE", reply);
    const std::optional<redis::StreamId> id = redis::parse_stream_id(entry.items[0].text);
    std::vector<Reply>& fields = entry.items[1].items;
    if (!id || *id <= last_id_ || fields.empty() || fields.size() % 2 != 0) {
      return unexpected("XRANGE", reply);
    }
    redis::Element& element = page->elements.emplace_back();
    element.id = last_id_ = *id;
    for (Reply& field : fields) element.texts.push_back(std::move(field.text));
  }
  if (reply.items.size() >= count_ && last_id_.next()) page->outcome = Outcome::kMore;
  return {};
}

Status KeyPages::take_stream_info(const Reply& info, Page* page) {
  const auto id_of = [&](std::string_view name) {
    return redis::parse_stream_id(field_of(info, name).text);
  };
  const auto count_of = [&](std::string_view name) {
    return static_cast<uint64_t>(std::max<int64_t>(0, field_of(info, name).number));
  };
  const std::optional<redis::StreamId> last_id = id_of("last-generated-id");
  if (!last_id) return unexpected("XINFO", info);
  // Redis 7 added the other two fields.
  history_ = {std::max(*last_id, last_id_),
              id_of("max-deleted-entry-id").value_or(redis::StreamId()), count_of("entries-added")};
  consumer_groups_ = count_of("groups");
  if (page->outcome == Outcome::kComplete && count_of("length") != taken_ + page->elements.size()) {
    page->outcome = Outcome::kChanged;
  }
  return {};
}

uint64_t KeyPages::account_for(const Page& page) {
  uint64_t bytes = 0;
  std::string record;
  for (const redis::Element& element : page.elements) {
    record.clear();
    append_varint(&record, type_ == KeyType::kList ? taken_ : 0);
    append_fixed(&record, std::bit_cast<uint64_t>(element.score));
    append_varint(&record, element.id.ms);
    append_varint(&record, element.id.sequence);
    for (const std::string& text : element.texts) {
      append_fixed(&record, hash_key(text));
      bytes += text.size();
    }
    digest_ += hash_key(record);
    ++taken_;
  }
  bytes_ += bytes;
  return bytes;
}

void KeyPages::adapt_count(const Page& page, uint64_t bytes) {
  if (page.outcome != Outcome::kMore) return;
  const uint64_t fitting = kPageBytes * std::max<uint64_t>(1, page.elements.size()) / (bytes + 1);
  // The server passes all ties again for each page, so pages grow with them.
  const uint64_t longest = std::min(maximum_count_, std::max(kMostPageElements, ties_));
  count_ = std::clamp<uint64_t>(fitting, 1, std::min(count_ * kFirstPageElements, longest));
}

}  // namespace ashlar::tools::migrate
