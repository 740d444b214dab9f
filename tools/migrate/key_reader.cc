#include "tools/migrate/key_reader.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

#include "base/try.h"
#include "tools/backend/server_groups.h"

namespace ashlar::tools::migrate {
namespace {

using client::ErrorKind;
using Outcome = KeyPages::Outcome;

constexpr int kMostAttempts = 5;
// One command for a whole key blocks the source, so a larger key gets it only as the last attempt.
constexpr uint64_t kMaximumWholeBytes = uint64_t{64} << 20;
constexpr uint64_t kMaximumLastWholeBytes = uint64_t{256} << 20;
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

// XINFO and RedisJSON have no error code for a key that is gone or has another type.
bool may_mean_change(ErrorKind kind) {
  return kind == ErrorKind::kInvalidArgument || kind == ErrorKind::kOther;
}

}  // namespace

KeyReader::KeyReader(SourceNode* node, OnStep on_step, LeftOut* left_out)
    : node_(*node),
      database_(node->space().url.database),
      on_step_(std::move(on_step)),
      left_out_(left_out) {}

void KeyReader::ask_for(std::span<const std::string> names, Postpone postpone) {
  scans_ = false;
  postpone_ = std::move(postpone);
  for (const std::string& name : names) named_.push_back({name});
}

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
    } else if (scans_ && node_.has_more_keys()) {
      ASHLAR_TRY(scan());
    } else {
      return std::unique_ptr<CopiedKey>();
    }
  }
}

Result<std::vector<Reply>> KeyReader::pipeline(const std::vector<client::Request>& requests) {
  ASHLAR_TRY(on_step_());
  sent_at_ms_ = wall_clock_ms();
  auto replies = node_.pipeline(requests);
  answered_at_ms_ = wall_clock_ms();
  return replies;
}

Status KeyReader::scan() {
  ASHLAR_TRY(on_step_());
  ASHLAR_TRY_ASSIGN(std::vector<std::string> names, node_.scan());
  for (std::string& name : names) named_.push_back({std::move(name)});
  return {};
}

Status KeyReader::describe_named_keys() {
  const std::size_t width = asks_memory_ ? 2 : 1;
  std::vector<client::Request> commands;
  for (const NamedKey& key : named_) {
    commands.push_back(read_of(key.name, {"TYPE", key.name}));
    if (asks_memory_) commands.push_back(read_of(key.name, {"MEMORY", "USAGE", key.name}));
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
    plan_reading(key, type.text, bytes);
  }
  return {};
}

void KeyReader::plan_reading(const NamedKey& key, std::string_view type,
                             std::optional<uint64_t> bytes) {
  // MEMORY USAGE samples a few elements, and may be far too low.
  const uint64_t estimate = std::max(bytes.value_or(kAssumedKeyBytes), key.attempts.bytes);
  const bool is_last = key.attempts.count + 1 == kMostAttempts;
  const bool is_whole =
      key.attempts.count > 0 && estimate <= (is_last ? kMaximumLastWholeBytes : kMaximumWholeBytes);
  if (const std::optional<KeyPages> pages = KeyPages::of(key.name, type, bytes, is_whole)) {
    described_.push_back({*pages, *pages, key.attempts, estimate});
  } else {
    left_out_->add_key("keys of the type " + printable(type.substr(0, kShownErrorBytes)),
                       {database_, key.name});
  }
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
  std::vector<client::Request> commands;
  std::vector<std::size_t> begins = {0};
  for (const Reading& reading : readings) {
    const std::string& name = reading.pages.name();
    if (asks_expiry_time_) commands.push_back(read_of(name, {"PEXPIRETIME", name}));
    for (client::Words& words : reading.pages.next_commands())
      commands.push_back(read_of(name, std::move(words)));
    commands.push_back(read_of(name, {"PTTL", name}));
    begins.push_back(commands.size());
  }
  ASHLAR_TRY_ASSIGN(std::vector<Reply> replies, pipeline(commands));
  std::vector<KeyPages::Page> pages;
  for (std::size_t i = 0; i < readings.size(); ++i) {
    auto own = std::span(replies).subspan(begins[i], begins[i + 1] - begins[i]);
    const Reply expiry_time = asks_expiry_time_ ? own.front() : Reply();
    if (asks_expiry_time_) own = own.subspan(1);
    ASHLAR_TRY_ASSIGN(pages.emplace_back(), take_page(readings[i], own, expiry_time));
  }
  if (client::is_error(replies.front())) asks_expiry_time_ = false;
  ASHLAR_TRY(read_field_deadlines(readings, pages));
  for (std::size_t i = 0; i < readings.size(); ++i) {
    if (!readings[i].copy) continue;
    readings[i].copy->value = std::move(pages[i].value);
    ASHLAR_TRY(readings[i].copy->pages.push(std::move(pages[i].elements)));
  }
  return {};
}

Result<KeyPages::Page> KeyReader::take_page(Reading& reading, std::span<Reply> replies,
                                            const Reply& expiry_time) {
  const Reply& lifetime = replies.back();
  std::unique_ptr<CopiedKey> copy = std::move(reading.copy);
  reading.has_more = false;
  const auto error = std::ranges::find_if(replies, client::is_error);
  if (error != replies.end()) {
    ASHLAR_TRY(handle_read_error(reading, *error));
    return KeyPages::Page();
  }
  // The two commands surround the read, so that an old value does not get a new one's lifetime.
  const bool has_other_expiry = expiry_time.kind == Reply::Kind::kInteger &&
                                (expiry_time.number >= 0) != (lifetime.number >= 0);
  KeyPages::Page page{Outcome::kChanged};
  if (lifetime.number != kNoSuchKey && !has_other_expiry) {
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
        local_expiry(lifetime.number, expiry_time.number, sent_at_ms_, answered_at_ms_);
  }
  return page;
}

Status KeyReader::read_field_deadlines(std::span<Reading> readings,
                                       std::span<KeyPages::Page> pages) {
  std::vector<client::Request> commands;
  std::vector<std::size_t> asked;
  for (std::size_t i = 0; asks_field_expiry_ && i < readings.size(); ++i) {
    const std::vector<redis::Element>& fields = pages[i].elements;
    if (readings[i].pages.type() != redis::KeyType::kHash || fields.empty() || !readings[i].copy)
      continue;
    const std::string& name = readings[i].pages.name();
    for (const char* const command : {"HPEXPIRETIME", "HPTTL"})
      commands.push_back(read_of(name, readings[i].pages.fields_command(command, pages[i])));
    asked.push_back(i);
  }
  if (asked.empty()) return {};
  ASHLAR_TRY_ASSIGN(const std::vector<Reply> replies, pipeline(commands));
  for (std::size_t i = 0; i < asked.size(); ++i) {
    take_field_deadlines(readings[asked[i]], pages[asked[i]].elements, replies[2 * i],
                         replies[2 * i + 1]);
  }
  return {};
}

void KeyReader::take_field_deadlines(Reading& reading, std::span<redis::Element> fields,
                                     const Reply& times, const Reply& lifetimes) {
  if (lifetimes.items.size() != fields.size()) {
    if (client::error_kind(lifetimes) == ErrorKind::kUnknownCommand) {
      asks_field_expiry_ = false;
    } else {
      left_out_->add_part("expiry times of the fields of hashes, if they have any",
                          {database_, reading.pages.name()});
    }
    return;
  }
  bool has_deadline = false;
  bool has_lost_field = false;
  for (std::size_t i = 0; i < fields.size(); ++i) {
    const int64_t left_ms = lifetimes.items[i].number;
    const int64_t time_ms = i < times.items.size() ? times.items[i].number : 0;
    if (left_ms >= 0) {
      fields[i].expires_at_ms = local_expiry(left_ms, time_ms, sent_at_ms_, answered_at_ms_);
      has_deadline = true;
    } else if (left_ms == kNoSuchKey) {
      fields[i].expires_at_ms = 1;  // it must not come back without a deadline
      has_lost_field = true;
    }
  }
  // Such a field was more probably deleted, perhaps together with other changes.
  if (has_lost_field && !has_deadline && reading.attempts.count + 1 < kMostAttempts) {
    reading.copy.reset();
    reading.has_more = false;
    start_over(reading);
  }
}

// The first page was read without a watch, so it is read again.
Status KeyReader::read_watched(Reading& reading) {
  reading = {reading.rewound, reading.rewound, reading.attempts};
  node_.watch(reading.pages.name());
  while (reading.has_more) ASHLAR_TRY(read_pages({&reading, 1}));
  const uint64_t digest = reading.pages.digest();
  if (node_.is_watched_key_unchanged() || !reading.copy || digest == reading.attempts.digest)
    return {};
  reading.copy.reset();
  start_over(reading, digest);
  return {};
}

Status KeyReader::read_unless_postponed(Reading& reading) {
  while (reading.has_more) {
    const KeyPages& pages = reading.pages;
    const uint64_t bytes = std::max(reading.estimated_bytes, pages.bytes());
    if (postpone_({database_, pages.name()}, pages.type(), bytes)) {
      reading.copy.reset();
      break;
    }
    ASHLAR_TRY(read_pages({&reading, 1}));
  }
  return {};
}

Status KeyReader::copy_groups(CopiedKey& stream, uint64_t count) {
  constexpr std::size_t kPageRecords = 1024;
  if (count == 0) return {};
  const auto ask = [&](client::Words words) -> Result<Reply> {
    ASHLAR_TRY_ASSIGN(auto replies, pipeline({read_of(stream.name, std::move(words))}));
    return std::move(replies.front());
  };
  // A group without its pending entries would lose messages, so it is all or none.
  auto records = std::make_unique<PageQueue>();
  std::vector<redis::Element> page;
  const Status read = read_server_groups(ask, stream.name, [&](const redis::Element& record) {
    page.push_back(record);
    return page.size() < kPageRecords ? Status() : records->push(std::exchange(page, {}));
  });
  if (read.is(StatusCode::kUnsupported)) {
    left_out_->add_part("consumer groups of streams", {database_, stream.name}, count);
    return {};
  }
  ASHLAR_TRY(read);
  stream.groups = std::move(records);
  return stream.groups->push(std::move(page));
}

Result<std::unique_ptr<CopiedKey>> KeyReader::finish(Reading reading) {
  if (reading.has_more)
    ASHLAR_TRY(postpone_ ? read_unless_postponed(reading) : read_watched(reading));
  std::unique_ptr<CopiedKey> copy = std::move(reading.copy);
  if (!copy) return copy;
  copy->name = reading.pages.name();
  copy->type = reading.pages.type();
  copy->history = reading.pages.history();
  // Only a stream can be empty, so this key was deleted and created again. A hash that stays empty
  // has only expired fields, which the server has not removed yet.
  if (copy->type != redis::KeyType::kString && !copy->history && copy->pages.empty()) {
    if (copy->type != redis::KeyType::kHash || reading.attempts.count == 0) start_over(reading);
    return std::unique_ptr<CopiedKey>();
  }
  ASHLAR_TRY(copy_groups(*copy, reading.pages.consumer_groups()));
  return copy;
}

void KeyReader::start_over(const Reading& reading, std::optional<uint64_t> digest) {
  const Attempts& before = reading.attempts;
  if (before.count + 1 < kMostAttempts) {
    named_.push_back({reading.pages.name(),
                      {before.count + 1, std::max(before.bytes, reading.pages.bytes()), digest}});
  } else {
    left_out_->add_key("keys that kept changing while they were read",
                       {database_, reading.pages.name()});
  }
}

Status KeyReader::handle_read_error(Reading& reading, const Reply& error) {
  const ErrorKind kind = client::error_kind(error);
  // An Ashlar server limits the size of a reply, so later attempts read pages.
  if (kind == ErrorKind::kTooLarge) reading.attempts.bytes = kMaximumLastWholeBytes + 1;
  const bool may_pass = (may_mean_change(kind) || kind == ErrorKind::kTooLarge) &&
                        reading.attempts.count + 1 < kMostAttempts;
  if (kind != ErrorKind::kWrongType && !may_pass)
    return handle_refusal(reading.pages.name(), "a read", error);
  start_over(reading);
  return {};
}

Status KeyReader::handle_refusal(const std::string& name, std::string_view command,
                                 const Reply& error) {
  const ErrorKind kind = client::error_kind(error);
  std::string what;
  if (kind == ErrorKind::kNoPermission) {
    what = "keys that the user may not read";
  } else if (kind == ErrorKind::kTryAgain || client::Redirection::of(error)) {
    what = "keys in slots that are being migrated";
  } else if (redis::is_generic(kind)) {
    // After a comma the text may quote the key, which would give each key a group of its own.
    const std::size_t shown = std::min(kShownErrorBytes, error.text.find(','));
    what = "keys refused with " + printable(error.text.substr(0, shown));
  } else {
    return unexpected(command, error);
  }
  left_out_->add_key(what, {database_, name});
  return {};
}

}  // namespace ashlar::tools::migrate
