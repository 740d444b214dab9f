#include "tools/format/collection_json.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <limits>
#include <utility>
#include <vector>

#include "base/base64.h"
#include "base/try.h"
#include "document/json_string.h"
#include "tools/format/json_text.h"
#include "tools/format/text.h"
#include "tools/format/units.h"

namespace ashlar::tools {
namespace collection_json {
namespace {

using redis::KeyType;

constexpr std::array<std::string_view, 7> kMemberNames = {
    "type", "elements", "offset", "more", "last_id", "max_deleted_id", "entries_added"};
constexpr std::array kTypes = {KeyType::kHash, KeyType::kList, KeyType::kSet, KeyType::kSortedSet,
                               KeyType::kStream};

// The elements of a valid array, or the names and values of a valid object in turn.
std::vector<std::string_view> tokens_in(std::string_view container) {
  std::vector<std::string_view> tokens;
  std::string_view rest = container.substr(1);
  while (true) {
    rest.remove_prefix(rest.find_first_not_of(" \t\r\n,:"));
    if (rest.size() == 1) return tokens;
    tokens.push_back(rest.substr(0, json_extent(rest)));
    rest.remove_prefix(tokens.back().size());
  }
}

// Nullopt unless the token is a string that has a UTF-8 form.
std::optional<std::string> text_of(std::string_view token) {
  if (!token.starts_with('"') || has_lone_surrogate(token)) return std::nullopt;
  return unescape_json(token.substr(1, token.size() - 2));
}

std::string bytes_json(std::string_view bytes) {
  return is_utf8(bytes) ? json_string(bytes)
                        : fmt::format(R"({{"base64": "{}"}})", to_base64(bytes));
}

// The names of a group record's members, in the order of GroupRecord::Kind. Empty: it has none.
struct GroupMembers {
  std::string_view consumer, id, time, number;
};
constexpr GroupMembers kGroupMembers[] = {{},
                                          {"", "last_id", "", "entries_read"},
                                          {"consumer", "", "seen_at_ms", "active_at_ms"},
                                          {"consumer", "pending", "delivered_at_ms", "deliveries"}};

std::string group_record_json(const redis::Element& element) {
  const redis::GroupRecord& record = element.group;
  const GroupMembers& names = kGroupMembers[record.kind];
  std::string text = R"({"group": )" + bytes_json(element.texts.front());
  const auto add = [&](std::string_view name, const std::string& value) {
    if (!name.empty()) text += fmt::format(R"(, "{}": {})", name, value);
  };
  add(names.consumer, bytes_json(element.texts.back()));
  add(names.id, json_string(to_string(element.id)));
  add(names.time, std::to_string(record.time_ms));
  add(names.number, record.number < 0 ? "null" : std::to_string(record.number));
  return text + "}";
}

std::string element_json(KeyType type, const redis::Element& element) {
  if (element.is_group_record()) return group_record_json(element);
  std::string text = type == KeyType::kStream ? json_string(to_string(element.id)) : "";
  for (const std::string& bytes : element.texts) {
    text.append(text.empty() ? "" : ", ").append(bytes_json(bytes));
  }
  if (type == KeyType::kList || type == KeyType::kSet) return text;
  if (type == KeyType::kSortedSet) {
    const std::string score = fmt::format("{}", element.score);
    text += ", " + (std::isinf(element.score) ? json_string(score) : score);
  }
  if (element.expires_at_ms != 0) text += fmt::format(", {}", element.expires_at_ms);
  return "[" + text + "]";
}

}  // namespace
}  // namespace collection_json

bool CollectionReader::has_member(std::string_view name) {
  return std::ranges::count(collection_json::kMemberNames, name) > 0;
}

Status CollectionReader::take(const std::string& name, std::string_view token) {
  if (tokens_.emplace(name, token).second) return {};
  return error_in(token, "a second " + json_string(name));
}

std::string_view CollectionReader::member(const std::string& name) const {
  const auto found = tokens_.find(name);
  return found == tokens_.end() ? std::string_view() : found->second;
}

Status CollectionReader::error_in(std::string_view token, std::string_view reason) const {
  const std::size_t at =
      token.empty() ? line_.rfind('}') : static_cast<std::size_t>(token.data() - line_.data());
  return report_fault(at + 1, reason, fault_);
}

Result<redis::KeyType> CollectionReader::read_type() const {
  const std::optional<std::string> name = collection_json::text_of(member("type"));
  for (const redis::KeyType type : collection_json::kTypes) {
    if (name == to_string(type)) return type;
  }
  return error_in(member("type"), R"("type" must be "hash", "list", "set", "zset" or "stream")");
}

Result<uint64_t> CollectionReader::read_count(std::string_view token) const {
  const Result<uint64_t> count = parse_count(token);
  if (count.ok()) return *count;
  return error_in(token, "a whole number is expected");
}

Result<std::string> CollectionReader::read_bytes(std::string_view token) const {
  using namespace collection_json;
  if (std::optional<std::string> text = text_of(token)) return std::move(*text);
  const auto object = token.starts_with('{') ? tokens_in(token) : std::vector<std::string_view>();
  if (object.size() != 2 || text_of(object[0]) != "base64") {
    return error_in(token, R"(a string in UTF-8 or {"base64": …} is expected)");
  }
  const std::optional<std::string> encoded = text_of(object[1]);
  std::string bytes;
  if (encoded && from_base64(*encoded, &bytes)) return bytes;
  return error_in(object[1], "not base64");
}

Result<double> CollectionReader::read_score(std::string_view token) const {
  const std::optional<std::string> text = collection_json::text_of(token);
  if (text == "inf") return std::numeric_limits<double>::infinity();
  if (text == "-inf") return -std::numeric_limits<double>::infinity();
  double score = 0;
  const char* const end = token.data() + token.size();
  const auto [stop, error] = std::from_chars(end - token.size(), end, score);
  if (error == std::errc() && stop == end) return score;
  return error_in(token, R"(a score is a number that fits a double, "inf" or "-inf")");
}

Result<redis::StreamId> CollectionReader::read_id(std::string_view token) const {
  const auto id = redis::parse_stream_id(collection_json::text_of(token).value_or(""));
  if (id) return *id;
  return error_in(token, R"(a stream id such as "1700000000000-0" is expected)");
}

Result<redis::Element> CollectionReader::read_element(redis::KeyType type,
                                                      std::string_view token) const {
  using namespace collection_json;
  if (type == KeyType::kStream && token.starts_with('{')) return read_group_record(token);
  redis::Element element;
  const bool is_tuple = type != KeyType::kList && type != KeyType::kSet;
  auto texts = is_tuple && token.starts_with('[') ? tokens_in(token) : std::vector{token};
  if (type == KeyType::kStream) {
    if (texts.size() < 3 || texts.size() % 2 == 0) {
      return error_in(token, "[id, field, value, …] is expected");
    }
    ASHLAR_TRY_ASSIGN(element.id, read_id(texts.front()));
    texts.erase(texts.begin());
  } else if (type == KeyType::kSortedSet) {
    if (texts.size() != 2) return error_in(token, "[member, score] is expected");
    ASHLAR_TRY_ASSIGN(element.score, read_score(texts.back()));
    texts.pop_back();
  } else if (type == KeyType::kHash && texts.size() == 3 && !texts.back().starts_with('"')) {
    ASHLAR_TRY_ASSIGN(const uint64_t at_ms, read_count(texts.back()));
    element.expires_at_ms = std::max<uint64_t>(at_ms, 1);
    texts.pop_back();
  } else if (type == KeyType::kHash && texts.size() != 2) {
    return error_in(token, "[field, value] is expected");
  }
  for (const std::string_view text : texts) {
    ASHLAR_TRY_ASSIGN(element.texts.emplace_back(), read_bytes(text));
  }
  return element;
}

Result<int64_t> CollectionReader::read_number(std::string_view token, bool may_be_null) const {
  if (may_be_null && token == "null") return int64_t{-1};
  ASHLAR_TRY_ASSIGN(const uint64_t number, read_count(token));
  if (number > INT64_MAX) return error_in(token, "the number is too large");
  return static_cast<int64_t>(number);
}

Result<redis::Element> CollectionReader::read_group_record(std::string_view object) const {
  using namespace collection_json;
  using enum redis::GroupRecord::Kind;
  const std::vector<std::string_view> tokens = tokens_in(object);
  const auto value_of = [&](std::string_view name) {
    for (std::size_t at = 0; at < tokens.size(); at += 2) {
      if (text_of(tokens[at]) == name) return tokens[at + 1];
    }
    return std::string_view();
  };
  // The kinds have three, four and five members.
  redis::Element element;
  redis::GroupRecord& record = element.group;
  record.kind = tokens.size() <= 6 ? kGroup : (tokens.size() == 8 ? kConsumer : kPending);
  const GroupMembers& names = kGroupMembers[record.kind];
  for (const auto name :
       {std::string_view("group"), names.consumer, names.id, names.time, names.number}) {
    if (tokens.size() > 10 || (!name.empty() && value_of(name).empty())) {
      return error_in(object, "a consumer group, a consumer or a pending entry is expected");
    }
  }
  ASHLAR_TRY_ASSIGN(element.texts.emplace_back(), read_bytes(value_of("group")));
  if (record.kind != kGroup) {
    ASHLAR_TRY_ASSIGN(element.texts.emplace_back(), read_bytes(value_of(names.consumer)));
    ASHLAR_TRY_ASSIGN(record.time_ms, read_number(value_of(names.time), false));
  }
  if (record.kind != kConsumer) {
    ASHLAR_TRY_ASSIGN(element.id, read_id(value_of(names.id)));
  }
  ASHLAR_TRY_ASSIGN(record.number, read_number(value_of(names.number), record.kind != kPending));
  return element;
}

Status CollectionReader::read_history(CollectionPart* part) const {
  const std::array tokens = {member("last_id"), member("max_deleted_id"), member("entries_added")};
  const auto absent = std::ranges::count(tokens, std::string_view());
  if (absent == std::ssize(tokens)) return {};
  if (absent > 0 || part->type != redis::KeyType::kStream || part->has_more) {
    return error_in({}, R"("last_id", "max_deleted_id" and "entries_added" belong together, )"
                        "in the last line of a stream");
  }
  redis::StreamHistory& history = part->history.emplace();
  ASHLAR_TRY_ASSIGN(history.last_id, read_id(tokens[0]));
  ASHLAR_TRY_ASSIGN(history.max_deleted_id, read_id(tokens[1]));
  ASHLAR_TRY_ASSIGN(history.entries_added, read_count(tokens[2]));
  return {};
}

Result<CollectionPart> CollectionReader::read() const {
  CollectionPart part;
  ASHLAR_TRY_ASSIGN(part.type, read_type());
  if (!member("offset").empty()) {
    ASHLAR_TRY_ASSIGN(part.offset, read_count(member("offset")));
  }
  const std::string_view more = member("more");
  part.has_more = more == "true";
  if (!part.has_more && !more.empty() && more != "false") {
    return error_in(more, "true or false is expected");
  }
  const std::string_view elements = member("elements");
  if (!elements.starts_with('[')) return error_in(elements, R"("elements" must be an array)");
  for (const std::string_view token : collection_json::tokens_in(elements)) {
    ASHLAR_TRY_ASSIGN(part.elements.emplace_back(), read_element(part.type, token));
  }
  if (part.elements.empty() && (part.has_more || part.type != redis::KeyType::kStream)) {
    return error_in(elements, "only the last line of a stream may have no elements");
  }
  ASHLAR_TRY(read_history(&part));
  return part;
}

std::string collection_members(const CollectionPart& part) {
  std::string text = fmt::format(R"("type": "{}", )", to_string(part.type));
  if (part.offset != 0) text += fmt::format(R"("offset": {}, )", part.offset);
  text += R"("elements": [)";
  for (const redis::Element& element : part.elements) {
    if (&element != part.elements.data()) text += ", ";
    text += collection_json::element_json(part.type, element);
  }
  text += part.has_more ? R"(], "more": true)" : "]";
  if (!part.history) return text;
  return text + fmt::format(R"(, "last_id": "{}", "max_deleted_id": "{}", "entries_added": {})",
                            to_string(part.history->last_id),
                            to_string(part.history->max_deleted_id), part.history->entries_added);
}

}  // namespace ashlar::tools
