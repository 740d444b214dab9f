#include "tools/migrate/key_copier.h"

#include <set>
#include <string_view>

#include "base/limits.h"
#include "base/try.h"
#include "tools/io/server_key_importer.h"

namespace ashlar::tools::migrate {
namespace {

constexpr uint64_t kWeightPerKey = 128;
constexpr uint64_t kWeightPerText = 32;

}  // namespace

Status KeyCopier::copy(const Backlog::Batch& batch, bool asks_source) {
  const auto begin = Backlog::Clock::now();
  found_.clear();
  batch_weight_ = batch.names.size() * kWeightPerKey;
  Names names;
  Names overlong;
  for (const std::string& name : batch.names) {
    if (name != kMarkerKey) (name.size() > kMaximumKeyBytes ? overlong : names).push_back(name);
  }
  if (asks_source && !overlong.empty()) {
    ASHLAR_TRY(source_.read(batch.database, overlong, [&](const CopiedKey& copy) {
      source_.unread.add_key("keys whose names exceed 64 KiB", {batch.database, copy.name});
      return Status();
    }));
  }
  ASHLAR_TRY(copy_or_divide(batch.database, names, asks_source));
  backlog_.note_speed(batch_weight_, Backlog::Clock::now() - begin);
  return {};
}

Status KeyCopier::copy_or_divide(int database, std::span<const std::string> names,
                                 bool asks_source) {
  Status status = try_copy(database, names, asks_source);
  const auto is_refusal = [](const Status& failure) {
    return failure.is(StatusCode::kTooLarge) || failure.is(StatusCode::kDuplicate);
  };
  if (!is_refusal(status) || names.empty() || (names.size() == 1 && !asks_source)) return status;
  // What is still queued must not be blamed on the next part.
  if (Status rest = writer_.commit(); !rest.ok() && !is_refusal(rest)) return rest;
  if (names.size() == 1) {
    source_.unread.add_refused_key({database, names.front()}, status);
    return try_copy(database, names, false);
  }
  ASHLAR_TRY(copy_or_divide(database, names.first(names.size() / 2), asks_source));
  return copy_or_divide(database, names.subspan(names.size() / 2), asks_source);
}

Status KeyCopier::try_copy(int database, std::span<const std::string> names, bool asks_source) {
  std::set<std::string_view> absent(names.begin(), names.end());
  if (asks_source) {
    Backlog::Clock::time_point asked = Backlog::Clock::now();
    ASHLAR_TRY(source_.read(database, names, [&](CopiedKey& copy) {
      absent.erase(copy.name);
      found_.push_back(copy.name);
      Status written = write(database, copy, Backlog::Clock::now() - asked);
      asked = Backlog::Clock::now();
      return written;
    }));
  }
  for (const std::string_view name : absent) ASHLAR_TRY(writer_.erase({database, name}));
  return writer_.commit();
}

Status KeyCopier::write(int database, CopiedKey& copy, Backlog::Clock::duration reading) {
  const redis::Key key{database, copy.name};
  const uint64_t expires_at_ms = copy.expires_at_ms.value_or(0);
  uint64_t weight = copy.value.size();
  if (copy.type == redis::KeyType::kString) {
    ASHLAR_TRY(writer_.put_string(key, copy.value, expires_at_ms));
  } else {
    ASHLAR_TRY(writer_.begin(key, copy.type, expires_at_ms));
    while (copy.has_elements()) {
      ASHLAR_TRY_ASSIGN(const auto page, copy.pop(writer_.takes_groups_first()));
      for (const redis::Element& element : page) {
        ASHLAR_TRY(write_element(writer_, key, element, &source_.unread));
        for (const std::string& text : element.texts) weight += text.size() + kWeightPerText;
      }
    }
    ASHLAR_TRY(writer_.finish(copy.history));
  }
  batch_weight_ += weight;
  backlog_.note_weight(key, weight);
  // No source reports what consumer groups do. Reading them takes round trips of their own.
  if (copy.type == redis::KeyType::kStream)
    backlog_.repeat_at_end(key, weight + kWeightPerKey,
                           copy.groups ? reading : Backlog::Clock::duration());
  return {};
}

}  // namespace ashlar::tools::migrate
