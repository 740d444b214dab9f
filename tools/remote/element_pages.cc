#include "tools/remote/element_pages.h"

#include <algorithm>

#include "base/try.h"
#include "remote/server_errors.h"
#include "resp/numbers.h"
#include "tools/io/server_groups.h"

namespace ashlar::tools::on_server {
namespace {

using redis::KeyType;

// The first pages of many collections are in memory together.
constexpr uint64_t kFirstPageElements = 32;
constexpr uint64_t kLaterPageElements = 512;
constexpr uint64_t kTiesPageBytes = uint64_t{8} << 20;

Result<redis::StreamHistory> history_of(const Reply& info) {
  const auto id_at = [&](std::string_view name) {
    const Reply* const id = info.find(name);
    return id != nullptr ? redis::parse_stream_id(id->text) : std::nullopt;
  };
  const auto last = id_at("last-generated-id");
  const auto deleted = id_at("max-deleted-entry-id");
  const Reply* const added = info.find("entries-added");
  if (!last || !deleted || added == nullptr) return remote::unexpected_reply();
  return redis::StreamHistory{*last, *deleted, static_cast<uint64_t>(added->number)};
}

// An older release has no deadlines, and a user of that time may lack the right to ask for them.
Status check_deadlines(Link& link, const Reply& reply) {
  using enum client::ErrorKind;
  const client::ErrorKind kind = client::error_kind(reply);
  return kind == kUnknownCommand || kind == kNoPermission || kind == kWrongType
             ? Status()
             : link.status_of(reply);
}

}  // namespace

Request ElementPages::size_request() const {
  constexpr const char* kSizeCommands[] = {"STRLEN", "HLEN", "LLEN", "SCARD", "ZCARD", "XLEN"};
  return key_read(
      {kSizeCommands[type_ <= KeyType::kStream ? static_cast<std::size_t>(type_) : 0], key_});
}

uint64_t ElementPages::page_elements() const {
  if (position_.empty() && taken_ == 0) return kFirstPageElements;
  if (ties_ <= kLaterPageElements || !may_grow_) return kLaterPageElements;
  // The server passes all ties again for each page, so pages grow with them.
  const uint64_t fitting = kTiesPageBytes / (2 * sizeof(Reply) + longest_member_bytes_);
  return std::max(kLaterPageElements, std::min(ties_, fitting));
}

Request ElementPages::request() const {
  const std::string count = std::to_string(page_elements());
  const bool is_first = position_.empty();
  switch (type_) {
    case KeyType::kList:
      return key_read(
          {"LRANGE", key_, std::to_string(taken_), std::to_string(taken_ + page_elements() - 1)});
    case KeyType::kSortedSet:  // by score, since ranks are not indexed
      return key_read({"ZRANGE", key_, is_first ? "-inf" : position_, "+inf", "BYSCORE", "LIMIT",
                       std::to_string(ties_), count, "WITHSCORES"});
    case KeyType::kStream:
      return key_read({"XRANGE", key_, is_first ? "-" : "(" + position_, "+", "COUNT", count});
    default:
      return key_read({type_ == KeyType::kHash ? "HSCAN" : "SSCAN", key_,
                       is_first ? "0" : position_, "COUNT", count});
  }
}

bool ElementPages::is_gone(const Reply& first) const {
  if (!is_scanned()) return first.items.empty() && type_ != KeyType::kStream;
  return first.items.size() == 2 && first.items[0].text == "0" && first.items[1].items.empty();
}

std::optional<Request> ElementPages::deadlines_request(const Reply& page) const {
  if (type_ != KeyType::kHash || page.items.size() != 2 || page.items[1].items.size() < 2) {
    return std::nullopt;
  }
  const std::vector<Reply>& texts = page.items[1].items;
  Words words = {"HPEXPIRETIME", key_, "FIELDS", std::to_string(texts.size() / 2)};
  for (std::size_t at = 0; at + 1 < texts.size(); at += 2) words.push_back(texts[at].text);
  return key_read(std::move(words));
}

Result<redis::Element> ElementPages::take_element(std::span<const Reply> parts) {
  redis::Element element;
  if (type_ == KeyType::kStream) {
    const std::vector<Reply>& entry = parts[0].items;
    const auto id = entry.size() == 2 ? redis::parse_stream_id(entry[0].text) : std::nullopt;
    if (!id) return remote::unexpected_reply();
    element.id = *id;
    position_ = entry[0].text;
    parts = entry[1].items;
  } else if (type_ == KeyType::kSortedSet) {
    const std::optional<double> score = redis::parse_double(parts[1].text);
    if (!score) return remote::unexpected_reply();
    element.score = *score;
    ties_ = parts[1].text == position_ ? ties_ + 1 : 1;
    position_ = parts[1].text;
    longest_member_bytes_ = std::max<uint64_t>(longest_member_bytes_, parts[0].text.size());
    parts = parts.first(1);
  }
  for (const Reply& part : parts) element.texts.push_back(part.text);
  ++taken_;
  return element;
}

Result<bool> ElementPages::take(const Reply& page, const Reply& deadlines,
                                const redis::VisitElement& visit) {
  if (is_scanned() && page.items.size() != 2) return remote::unexpected_reply();
  const std::span<const Reply> parts = is_scanned() ? page.items[1].items : page.items;
  const std::size_t width = type_ == KeyType::kHash || type_ == KeyType::kSortedSet ? 2 : 1;
  const bool is_full = parts.size() == width * page_elements();
  for (std::size_t at = 0; at + width <= parts.size(); at += width) {
    ASHLAR_TRY_ASSIGN(redis::Element element, take_element(parts.subspan(at, width)));
    if (at / width < deadlines.items.size()) {
      // A field that is gone by now may have had a deadline, and must not come back without it.
      const int64_t at_ms = deadlines.items[at / width].number;
      element.expires_at_ms = at_ms == -1 ? 0 : static_cast<uint64_t>(std::max<int64_t>(at_ms, 1));
    }
    ASHLAR_TRY(visit(element));
  }
  if (!is_scanned()) return is_full && position_ != to_string(redis::kGreatestStreamId);
  position_ = page.items[0].text;
  return position_ != "0";
}

Result<std::optional<redis::StreamHistory>> ElementPages::read(Link& link, const Reply& first,
                                                               const Reply& first_deadlines,
                                                               const redis::VisitElement& visit) {
  ASHLAR_TRY(check_deadlines(link, first_deadlines));
  ASHLAR_TRY_ASSIGN(bool has_more, take(first, first_deadlines, visit));
  while (has_more) {
    const Result<Reply> page = link.call(request());
    if (remote::may_be_too_large(page.status()) && page_elements() > kLaterPageElements) {
      may_grow_ = false;
      continue;
    }
    ASHLAR_TRY(page.status());
    std::vector<Reply> deadlines(1);
    if (std::optional<Request> asked = deadlines_request(*page)) {
      ASHLAR_TRY_ASSIGN(deadlines, link.exchange({std::move(*asked)}));
    }
    ASHLAR_TRY(check_deadlines(link, deadlines.front()));
    ASHLAR_TRY_ASSIGN(has_more, take(*page, deadlines.front(), visit));
  }
  if (type_ != KeyType::kStream) return std::optional<redis::StreamHistory>();
  const Request info{
      .words = {"XINFO", "STREAM", key_}, .slot = redis::hash_slot(key_), .is_repeatable = true};
  ASHLAR_TRY_ASSIGN(const Reply reply, link.call(info));
  ASHLAR_TRY_ASSIGN(const redis::StreamHistory history, history_of(reply));
  const auto ask = [&](Words words) -> Result<Reply> {
    const Request read{.words = std::move(words), .slot = info.slot, .is_repeatable = true};
    ASHLAR_TRY_ASSIGN(std::vector<Reply> replies, link.exchange({read}));
    return std::move(replies.front());
  };
  if (const Reply* const groups = reply.find("groups"); groups != nullptr && groups->number > 0) {
    ASHLAR_TRY(read_server_groups(ask, key_, visit));
  }
  return std::optional(history);
}

}  // namespace ashlar::tools::on_server
