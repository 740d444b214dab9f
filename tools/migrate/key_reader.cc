#include "tools/migrate/key_reader.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

#include "base/try.h"
#include "types/server_keys.h"

namespace ashlar::tools::migrate {
namespace {

using Outcome = KeyPages::Outcome;

constexpr const char* kScanCount = "1000";
constexpr int kMostAttempts = 5;
// Stands in for MEMORY USAGE where that is refused.
constexpr uint64_t kAssumedKeyBytes = uint64_t{32} << 10;
// Clocks that are closer than this count as equal.
constexpr int64_t kClockToleranceMs = 250;
constexpr int64_t kNoSuchKey = -2;
constexpr std::size_t kShownErrorBytes = 100;

int64_t wall_clock_ms() {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return std::chrono::duration_cast<std::chrono::milliseconds>(now).count();
}

// The source's own time if the clocks agree. Otherwise the key keeps its remaining lifetime, which
// is counted from the reply so that it never expires early.
uint64_t local_expiry(int64_t left_ms, int64_t source_time_ms, int64_t sent_at_ms,
                      int64_t answered_at_ms) {
  const int64_t source_now_ms = std::max<int64_t>(0, source_time_ms) - left_ms;
  if (source_now_ms >= sent_at_ms - kClockToleranceMs &&
      source_now_ms <= answered_at_ms + kClockToleranceMs) {
    return static_cast<uint64_t>(source_time_ms);
  }
  return static_cast<uint64_t>(answered_at_ms + std::min(left_ms, INT64_MAX - answered_at_ms));
}

bool means_change(const Reply& error) {
  return client::error_code(error) == "WRONGTYPE" || error.text.starts_with("ERR no such key") ||
         error.text.starts_with("Existing key has wrong");  // RedisJSON
}

}  // namespace

KeyReader::KeyReader(std::unique_ptr<client::Connection> connection, const KeySpace& space,
                     OnStep on_step, LeftOut* left_out)
    : connection_(std::move(connection)),
      database_(space.url.database),
      on_step_(std::move(on_step)),
      left_out_(left_out),
      asks_field_expiry_(space.may_have_field_expiry) {}

Result<std::unique_ptr<CopiedKey>> KeyReader::next() {
  while (true) {
    if (!begun_.empty()) {
      Reading reading = std::move(begun_.front());
      begun_.pop_front();
      ASHLAR_TRY_ASSIGN(auto copy, finish(std::move(reading)));
      if (copy) return copy;
    } else if (!described_.empty()) {
      ASHLAR_TRY(read_first_pages());
    } else if (!named_.empty()) {
      ASHLAR_TRY(describe_named_keys());
    } else if (cursor_) {
      ASHLAR_TRY(scan());
    } else {
      return std::unique_ptr<CopiedKey>();
    }
  }
}

Result<std::vector<Reply>> KeyReader::pipeline(const std::vector<client::Words>& commands) {
  ASHLAR_TRY(on_step_());
  sent_at_ms_ = wall_clock_ms();
  auto replies = connection_->pipeline(commands);
  answered_at_ms_ = wall_clock_ms();
  return replies;
}

Status KeyReader::scan() {
  ASHLAR_TRY_ASSIGN(auto replies, pipeline({{"SCAN", cursor_.value_or("0"), "COUNT", kScanCount}}));
  Reply& reply = replies.front();
  if (reply.items.size() != 2 || reply.items[0].text.empty()) return unexpected("SCAN", reply);
  cursor_ = reply.items[0].text;
  if (cursor_ == "0") cursor_.reset();
  for (Reply& name : reply.items[1].items) named_.push_back({std::move(name.text)});
  return {};
}

Status KeyReader::describe_named_keys() {
  const std::size_t width = asks_memory_ ? 2 : 1;
  std::vector<client::Words> commands;
  for (const NamedKey& key : named_) {
    commands.push_back({"TYPE", key.name});
    if (asks_memory_) commands.push_back({"MEMORY", "USAGE", key.name});
  }
  ASHLAR_TRY_ASSIGN(const std::vector<Reply> replies, pipeline(commands));
  std::size_t at = 0;
  for (const NamedKey& key : std::exchange(named_, {})) {
    const Reply& type = replies[at];
    const Reply& memory = replies[at + width - 1];
    at += width;
    if (client::is_error(type)) ASHLAR_TRY(handle_refusal(key.name, "TYPE", type));
    if (client::is_error(type) || type.text == "none") continue;
    if (client::is_error(memory)) asks_memory_ = false;
    std::optional<uint64_t> bytes;
    if (memory.number > 0) bytes = static_cast<uint64_t>(memory.number);
    if (std::optional<KeyPages> pages =
            KeyPages::of(key.name, type.text, bytes, key.attempts > 0)) {
      described_.push_back({std::move(*pages), key.attempts, bytes.value_or(kAssumedKeyBytes)});
    } else {
      left_out_->add_key("keys of the type " + printable(type.text.substr(0, kShownErrorBytes)),
                         {database_, key.name});
    }
  }
  return {};
}

Status KeyReader::read_first_pages() {
  std::vector<Reading> readings;
  for (uint64_t bytes = 0; !described_.empty() && bytes < kPageBytes; described_.pop_front()) {
    bytes += described_.front().estimated_bytes;
    readings.push_back(std::move(described_.front()));
  }
  ASHLAR_TRY(read_pages(readings));
  std::ranges::move(readings, std::back_inserter(begun_));
  return {};
}

Status KeyReader::read_pages(std::span<Reading> readings) {
  std::vector<client::Words> commands;
  std::vector<std::size_t> begins = {0};
  for (const Reading& reading : readings) {
    std::ranges::move(reading.pages.next_commands(), std::back_inserter(commands));
    commands.push_back({"PTTL", reading.pages.name()});
    if (asks_expiry_time_) commands.push_back({"PEXPIRETIME", reading.pages.name()});
    begins.push_back(commands.size());
  }
  ASHLAR_TRY_ASSIGN(std::vector<Reply> replies, pipeline(commands));
  std::vector<KeyPages::Page> pages;
  for (std::size_t i = 0; i < readings.size(); ++i) {
    auto own = std::span(replies).subspan(begins[i], begins[i + 1] - begins[i]);
    const int64_t expiry_time_ms = asks_expiry_time_ ? own.back().number : 0;
    if (asks_expiry_time_) own = own.first(own.size() - 1);
    ASHLAR_TRY_ASSIGN(pages.emplace_back(), take_page(readings[i], own, expiry_time_ms));
  }
  if (client::is_error(replies.back())) asks_expiry_time_ = false;
  ASHLAR_TRY(count_expiring_fields(readings, pages));
  for (std::size_t i = 0; i < readings.size(); ++i) {
    if (!readings[i].copy) continue;
    readings[i].copy->value = std::move(pages[i].value);
    ASHLAR_TRY(readings[i].copy->pages.push(std::move(pages[i].elements)));
  }
  return {};
}

Result<KeyPages::Page> KeyReader::take_page(Reading& reading, std::span<Reply> replies,
                                            int64_t expiry_time_ms) {
  const Reply& lifetime = replies.back();
  std::unique_ptr<CopiedKey> copy = std::move(reading.copy);
  reading.has_more = false;
  const auto error = std::ranges::find_if(replies, client::is_error);
  if (error != replies.end() && !means_change(*error)) {
    ASHLAR_TRY(handle_refusal(reading.pages.name(), "a read", *error));
    return KeyPages::Page();
  }
  KeyPages::Page page{Outcome::kChanged};
  if (error == replies.end() && lifetime.number != kNoSuchKey) {
    if (lifetime.kind != Reply::Kind::kInteger) return unexpected("PTTL", lifetime);
    ASHLAR_TRY_ASSIGN(page, reading.pages.take(replies.first(replies.size() - 1)));
  }
  if (page.outcome == Outcome::kChanged) {
    start_over(reading);
    return page;
  }
  reading.has_more = page.outcome == Outcome::kMore;
  reading.copy = copy ? std::move(copy) : std::make_unique<CopiedKey>();
  reading.copy->expires_at_ms.reset();
  if (lifetime.number >= 0) {
    reading.copy->expires_at_ms =
        local_expiry(lifetime.number, expiry_time_ms, sent_at_ms_, answered_at_ms_);
  }
  return page;
}

Status KeyReader::count_expiring_fields(std::span<Reading> readings,
                                        std::span<const KeyPages::Page> pages) {
  std::vector<client::Words> commands;
  std::vector<Reading*> asked;
  for (std::size_t i = 0; asks_field_expiry_ && i < readings.size(); ++i) {
    const std::vector<redis::Element>& fields = pages[i].elements;
    if (readings[i].pages.type() != redis::KeyType::kHash || fields.empty()) continue;
    commands.push_back(
        {"HPTTL", readings[i].pages.name(), "FIELDS", std::to_string(fields.size())});
    for (const redis::Element& field : fields) commands.back().push_back(field.texts.front());
    asked.push_back(&readings[i]);
  }
  if (asked.empty()) return {};
  ASHLAR_TRY_ASSIGN(const std::vector<Reply> replies, pipeline(commands));
  for (std::size_t i = 0; i < asked.size(); ++i) {
    if (replies[i].text.starts_with("ERR unknown command")) asks_field_expiry_ = false;
    for (const Reply& left_ms : replies[i].items) {
      if (left_ms.number >= 0) ++asked[i]->expiring_fields;
    }
  }
  return {};
}

Result<std::unique_ptr<CopiedKey>> KeyReader::finish(Reading reading) {
  while (reading.has_more) ASHLAR_TRY(read_pages({&reading, 1}));
  std::unique_ptr<CopiedKey> copy = std::move(reading.copy);
  if (!copy) return copy;
  copy->name = reading.pages.name();
  copy->type = reading.pages.type();
  copy->history = reading.pages.history();
  // Only a stream can be empty, so this key was deleted and created again.
  if (copy->type != redis::KeyType::kString && !copy->history && copy->pages.empty()) {
    start_over(reading);
    return std::unique_ptr<CopiedKey>();
  }
  const auto note = [&](const char* what, uint64_t count) {
    if (count > 0) left_out_->add_other(what, redis::key_text({database_, copy->name}), count);
  };
  note("consumer groups of streams", reading.pages.consumer_groups());
  note("expiry times of hash fields", reading.expiring_fields);
  return copy;
}

void KeyReader::start_over(const Reading& reading) {
  if (reading.attempts + 1 < kMostAttempts) {
    named_.push_back({reading.pages.name(), reading.attempts + 1});
  } else {
    left_out_->add_key("keys that kept changing while they were read",
                       {database_, reading.pages.name()});
  }
}

Status KeyReader::handle_refusal(const std::string& name, std::string_view command,
                                 const Reply& error) {
  const std::string_view code = client::error_code(error);
  // Another master has the key. check_slot_owners() notices if it has moved there meanwhile.
  if (code == "MOVED") return {};
  std::string what;
  if (code == "NOPERM") {
    what = "keys that the user may not read";
  } else if (code == "ASK" || code == "TRYAGAIN") {
    what = "keys in slots that are being migrated";
  } else if (code == "ERR") {
    // The text goes on to quote the key, which would give each key a group of its own.
    const std::size_t shown = std::min(kShownErrorBytes, error.text.find(", with args"));
    what = "keys refused with " + printable(error.text.substr(0, shown));
  } else {
    return unexpected(command, error);
  }
  left_out_->add_key(what, {database_, name});
  return {};
}

}  // namespace ashlar::tools::migrate
