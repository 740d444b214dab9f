#include "resp/reply_parser.h"

#include <algorithm>
#include <optional>

#include "base/try.h"
#include "resp/numbers.h"

namespace ashlar::redis {
namespace {

constexpr std::size_t kReplyBufferBytes = std::size_t{16} << 10;
constexpr std::size_t kLongestReplyLine = std::size_t{1} << 20;
constexpr int kDeepestReply = 64;
constexpr std::size_t kVerbatimFormatBytes = 4;  // "txt:"

Status not_a_reply() {
  return Status::corruption("the answer is not in the Redis protocol");
}

}  // namespace

void ReplyValue::write_to(Reply& reply) const {
  switch (kind) {
    case Kind::kNull:
      return reply.null();
    case Kind::kStatus:
      return reply.status(text);
    case Kind::kError:
      return reply.error(text);
    case Kind::kBulk:
      return reply.bulk(text);
    case Kind::kVerbatim:
      return reply.verbatim(text);
    case Kind::kDouble:
      return reply.is_resp3() ? reply.raw("," + text + "\r\n") : reply.bulk(text);
    case Kind::kBigNumber:
      return reply.big_number(text);
    case Kind::kInteger:
      return reply.integer(number);
    case Kind::kBoolean:
      return reply.boolean(number != 0);
    case Kind::kArray:
      reply.array(items.size());
      break;
    case Kind::kSet:
      reply.set(items.size());
      break;
    case Kind::kMap:
      reply.map(items.size() / 2);
      break;
  }
  for (const ReplyValue& item : items) item.write_to(reply);
}

const ReplyValue* ReplyValue::find(std::string_view key) const {
  for (std::size_t i = 0; i + 1 < items.size(); i += 2) {
    if (items[i].text == key) return &items[i + 1];
  }
  return nullptr;
}

Result<ReplyValue> ReplyParser::next(std::size_t most_bytes) {
  bytes_left_ = most_bytes;
  ReplyValue value;
  ASHLAR_TRY(parse(&value, 0));
  return value;
}

Status ReplyParser::charge(uint64_t bytes) {
  if (bytes > bytes_left_) return Status::too_large("a reply is too large");
  bytes_left_ -= bytes;
  return {};
}

Status ReplyParser::fill() {
  if (begin_ < end_) return {};
  buffer_.resize(kReplyBufferBytes);
  ASHLAR_TRY_ASSIGN(end_, source_(buffer_));
  begin_ = 0;
  return {};
}

// Without its end.
Status ReplyParser::read_line(std::string* line) {
  while (!line->ends_with('\n')) {
    ASHLAR_TRY(fill());
    const auto rest = std::string_view(buffer_).substr(begin_, end_ - begin_);
    const std::size_t bytes = std::min(rest.find('\n'), rest.size() - 1) + 1;
    line->append(rest.substr(0, bytes));
    begin_ += bytes;
    if (line->size() > kLongestReplyLine) return not_a_reply();
  }
  if (!line->ends_with("\r\n")) return not_a_reply();
  line->resize(line->size() - 2);
  return {};
}

Status ReplyParser::parse_bulk(ReplyValue* value, int64_t length) {
  const auto size = static_cast<std::size_t>(length);
  ASHLAR_TRY(charge(size));
  while (value->text.size() < size) {
    ASHLAR_TRY(fill());
    const std::size_t bytes = std::min(end_ - begin_, size - value->text.size());
    value->text.append(buffer_, std::exchange(begin_, begin_ + bytes), bytes);
  }
  if (value->kind == ReplyValue::Kind::kVerbatim) value->text.erase(0, kVerbatimFormatBytes);
  std::string rest;
  ASHLAR_TRY(read_line(&rest));
  return rest.empty() ? Status() : not_a_reply();
}

Status ReplyParser::parse_items(ReplyValue* value, int64_t count, int depth) {
  const int width = value->kind == ReplyValue::Kind::kMap ? 2 : 1;
  for (int64_t i = 0; i < count; ++i) {
    for (int part = 0; part < width; ++part)
      ASHLAR_TRY(parse(&value->items.emplace_back(), depth + 1));
  }
  return {};
}

Status ReplyParser::parse(ReplyValue* value, int depth) {
  using Kind = ReplyValue::Kind;
  constexpr std::string_view kTypes = "_+-$=,(:#*~%";  // in the order of the kinds
  std::string line;
  ASHLAR_TRY(read_line(&line));
  if (line.starts_with('>')) line.front() = '*';  // a push has the form of an array
  const std::size_t type = line.empty() ? std::string_view::npos : kTypes.find(line.front());
  if (type == std::string_view::npos || depth > kDeepestReply) return not_a_reply();
  ASHLAR_TRY(charge(sizeof(ReplyValue) + line.size()));
  line.erase(0, 1);
  const Kind kind = value->kind = static_cast<Kind>(type);
  const bool is_bulk = kind == Kind::kBulk || kind == Kind::kVerbatim;
  if (kind == Kind::kBoolean) {
    value->number = line == "t" ? 1 : 0;
  } else if (is_bulk || kind >= Kind::kInteger) {
    const std::optional<int64_t> number = parse_integer(line);
    if (!number) return not_a_reply();
    if (kind == Kind::kInteger) {
      value->number = *number;
    } else if (*number < 0) {
      value->kind = Kind::kNull;
    } else {
      return is_bulk ? parse_bulk(value, *number) : parse_items(value, *number, depth);
    }
  } else {
    value->text = std::move(line);
  }
  return {};
}

}  // namespace ashlar::redis
