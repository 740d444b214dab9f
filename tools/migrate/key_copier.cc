#include "tools/migrate/key_copier.h"

#include <utility>

#include "base/limits.h"
#include "base/try.h"
#include "tools/import/server_key_importer.h"

namespace ashlar::tools::migrate {
namespace {

constexpr uint64_t kWeightPerKey = 128;
constexpr uint64_t kWeightPerText = 32;

bool is_refusal_of_key(const Status& failure) {
  return failure.is(StatusCode::kTooLarge) || failure.is(StatusCode::kDuplicate);
}

}  // namespace

KeyCopier::KeyCopier(Dataset* source, Dataset* target, KeyWriter* writer, Backlog* backlog,
                     Ledger* ledger, HasChanged has_changed)
    : source_(*source),
      target_(*target),
      writer_(*writer),
      backlog_(*backlog),
      ledger_(*ledger),
      has_changed_(std::move(has_changed)) {
  source_.unread.observe([this](redis::Key key) {
    backlog_.repeat_at_end(key, 0);
    absent_.erase(std::string(key.name));
  });
  source_.postpone = std::bind_front(&KeyCopier::postpone, this);
  target_.postpone = [](redis::Key, redis::KeyType, uint64_t) { return false; };
}

KeyCopier::~KeyCopier() {
  source_.unread.observe(nullptr);
  source_.postpone = target_.postpone = nullptr;
}

Status KeyCopier::copy(const Backlog::Batch& batch, Mode mode) {
  const auto begin = Backlog::Clock::now();
  is_draining_ = mode.is_draining;
  due_at_end_ = batch.due_at_end;
  entries_.clear();
  written_key_.reset();
  batch_weight_ = batch.names.size() * kWeightPerKey;
  Names names;
  Names overlong;
  for (const std::string& name : batch.names) {
    if (name != kMarkerKey) (name.size() > kMaximumKeyBytes ? overlong : names).push_back(name);
  }
  if (mode.asks_source && !overlong.empty()) {
    ASHLAR_TRY(source_.read(batch.database, overlong, [&](const CopiedKey& copy) {
      source_.unread.add_key("keys whose names exceed 64 KiB", {batch.database, copy.name});
      return Status();
    }));
  }
  ASHLAR_TRY(commit_rest());
  ASHLAR_TRY(ledger_.announce(batch.database, names));
  ASHLAR_TRY(copy_or_divide(batch.database, names, mode.asks_source));
  ASHLAR_TRY(ledger_.settle(std::move(entries_)));
  backlog_.note_speed(batch_weight_, Backlog::Clock::now() - begin);
  return {};
}

Status KeyCopier::copy_or_divide(int database, std::span<const std::string> names,
                                 bool asks_source) {
  Status status = try_copy(database, names, asks_source);
  if (!is_refusal_of_key(status) || names.empty() || (names.size() == 1 && !asks_source))
    return status;
  ASHLAR_TRY(commit_rest());
  if (names.size() == 1) {
    source_.unread.add_refused_key({database, names.front()}, status);
    return try_copy(database, names, false);
  }
  ASHLAR_TRY(copy_or_divide(database, names.first(names.size() / 2), asks_source));
  return copy_or_divide(database, names.subspan(names.size() / 2), asks_source);
}

Status KeyCopier::try_copy(int database, std::span<const std::string> names, bool asks_source) {
  absent_ = {names.begin(), names.end()};
  if (asks_source) {
    Backlog::Clock::time_point asked = Backlog::Clock::now();
    ASHLAR_TRY(source_.read(database, names, [&](CopiedKey& copy) {
      absent_.erase(copy.name);
      Status written = write_and_compare(database, copy, Backlog::Clock::now() - asked);
      asked = Backlog::Clock::now();
      return written;
    }));
  }
  for (const std::string& name : std::exchange(absent_, {})) {
    ASHLAR_TRY(writer_.erase({database, name}));
    entries_.push_back(entry_of_deletion({database, name}));
    if (has_deadlines_) entries_.push_back(entry_of_deadline({database, name}, 0));
  }
  return writer_.commit();
}

Status KeyCopier::commit_rest() {
  const Status status = writer_.commit();
  return is_refusal_of_key(status) ? Status() : status;
}

bool KeyCopier::postpone(redis::Key key, redis::KeyType type, uint64_t bytes) {
  const bool is_compared = is_draining_ && type == redis::KeyType::kHash;
  // Only a key of the present batch comes back through the backlog.
  const auto name = absent_.find(key.name);
  if (bytes <= kPageBytes || is_compared || name == absent_.end() || !has_changed_(key))
    return false;
  backlog_.note_weight(key, type, bytes);
  written_key_ = std::move(absent_.extract(name).value());
  return true;
}

Status KeyCopier::write_and_compare(int database, CopiedKey& copy,
                                    Backlog::Clock::duration reading) {
  if (written_key_ || !is_draining_ || copy.type != redis::KeyType::kHash) {
    if (!written_key_) written_key_ = copy.name;
    return write(database, copy, reading, nullptr);
  }
  // Fields stay in a target that lacks their expiry times, so a comparison would tell nothing.
  if (due_at_end_.contains(copy.name)) return write(database, copy, reading, nullptr);
  KeyDigest before{.horizon_ms = present_horizon_ms()};
  ASHLAR_TRY(target_.read(database, {&copy.name, 1}, [&](CopiedKey& old) -> Status {
    ASHLAR_TRY_ASSIGN(before, digest_of(old, present_horizon_ms()));
    return {};
  }));
  KeyDigest after = KeyDigest::begin(copy, before.horizon_ms);
  ASHLAR_TRY(write(database, copy, reading, &after));
  if (!difference_of(after, before).empty()) written_key_ = copy.name;
  return {};
}

Status KeyCopier::write(int database, CopiedKey& copy, Backlog::Clock::duration reading,
                        KeyDigest* compared) {
  const redis::Key key{database, copy.name};
  const uint64_t expires_at_ms = copy.expires_at_ms.value_or(0);
  uint64_t weight = copy.value.size();
  KeyDigest stored = KeyDigest::begin(copy, kHorizonOfLastingFields);
  if (copy.type == redis::KeyType::kString) {
    ASHLAR_TRY(writer_.put_string(key, copy.value, expires_at_ms));
  } else {
    const OnStored on_stored = std::bind_front(&KeyDigest::add, &stored);
    ASHLAR_TRY(writer_.begin(key, copy.type, expires_at_ms));
    while (copy.has_elements()) {
      ASHLAR_TRY_ASSIGN(const auto page, copy.pop(writer_.takes_groups_first()));
      for (const redis::Element& element : page) {
        ASHLAR_TRY(write_element(writer_, key, element, &source_.unread, on_stored));
        if (compared != nullptr) compared->add(element);
        for (const std::string& text : element.texts) weight += text.size() + kWeightPerText;
      }
    }
    ASHLAR_TRY(writer_.finish(copy.history));
  }
  batch_weight_ += weight;
  entries_.push_back(entry_of_value(key, stored));
  has_deadlines_ = has_deadlines_ || expires_at_ms != 0;
  if (has_deadlines_) entries_.push_back(entry_of_deadline(key, stored.expires_at_ms));
  backlog_.note_weight(key, copy.type, weight);
  // No source reports what consumer groups do. Reading them takes round trips of their own.
  if (copy.type == redis::KeyType::kStream)
    backlog_.repeat_at_end(key, weight + kWeightPerKey,
                           copy.groups ? reading : Backlog::Clock::duration());
  return {};
}

}  // namespace ashlar::tools::migrate
