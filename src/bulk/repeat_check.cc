#include "bulk/repeat_check.h"

#include <algorithm>
#include <cctype>
#include <map>
#include <optional>

#include "base/try.h"
#include "bulk/job_record.h"
#include "document/json_order.h"
#include "document/json_text.h"
#include "filter/filter.h"
#include "filter/path_text.h"
#include "index/stored_document.h"
#include "query/update_text.h"
#include "resp/hash_slot.h"

namespace ashlar::bulk {
namespace {

// Updates that differ on so many of the documents that both match are taken to be unrelated.
constexpr int kMaximumComparedDocuments = 100;

// The keys that a job has passed.
struct JobProgress {
  bool has_passed(std::string_view key) const {
    const auto slot = of_slot.find(redis::hash_slot(key));
    return key <= of_all || (slot != of_slot.end() && key <= slot->second);
  }

  std::string of_all;
  std::string last;  // the greatest of all positions
  std::map<int, std::string> of_slot{};
};

Result<JobProgress> read_progress(const Database& database, std::string_view name,
                                  const JobRecord& record) {
  JobProgress progress{record.position, record.position};
  if (!record.by_slot) return progress;
  const EntryRange slots = database.prefix(slot_key_prefix(name, record.run));
  for (const auto& [key, text] : slots) {
    ASHLAR_TRY_ASSIGN(const JobRecord slot, JobRecord::parse(key, text));
    progress.of_slot[redis::hash_slot(key)] = slot.position;
    progress.last = std::max(progress.last, slot.position);
  }
  ASHLAR_TRY(slots.status());
  return progress;
}

bool prefixes_overlap(std::string_view a, std::string_view b) {
  return a.starts_with(b) || b.starts_with(a);
}

// Unchanged if the update fails.
JsonValue updated(const JsonValue& document, const JsonUpdate& update) {
  JsonValue result = document;
  return update.apply(&result).ok() ? result : document;
}

// Calls test(name, member) until it returns true, for the members that differ from `before`.
template <typename Test>
bool any_changed_member(const JsonValue& before, const JsonValue& after, const Test& test) {
  return after.is_object() && std::ranges::any_of(after.as_object(), [&](const auto& member) {
           const JsonValue* const old = before.find(member.name);
           return (old == nullptr || compare_json(*old, member.value, TimeOrder::kText) != 0) &&
                  test(member.name, member.value);
         });
}

// Whether `first` and `second` have changed some field of `before` to the same value.
bool share_change(const JsonValue& before, const JsonValue& first, const JsonValue& second) {
  return any_changed_member(before, first, [&](const std::string& name, const JsonValue& value) {
    const JsonValue* const old = before.find(name);
    const JsonValue* const other = second.find(name);
    return other != nullptr && (compare_json(value, *other) == 0 ||
                                (old != nullptr && share_change(*old, value, *other)));
  });
}

bool has_word(std::string_view text, std::string_view word) {
  const auto is_letter = [&](std::size_t at) {
    return at < text.size() && std::isalnum(static_cast<unsigned char>(text[at])) != 0;
  };
  for (auto at = text.find(word); at != std::string_view::npos; at = text.find(word, at + 1)) {
    if (!is_letter(at - 1) && !is_letter(at + word.size())) return true;
  }
  return false;
}

// Whether the filter names a field that the update writes. It then no longer tells whether a passed
// document was among the job's matches. Recursion is bounded by kMaximumJsonDepth.
bool filters_on_written_field(std::string_view filter, const JsonValue& update) {
  if (update.is_array()) {
    return std::ranges::any_of(update.as_array(), [&](const JsonValue& step) {
      return filters_on_written_field(filter, step);
    });
  }
  return update.is_object() && std::ranges::any_of(update.as_object(), [&](const auto& member) {
           const auto path = parse_field(member.name);
           const bool is_named =
               path.ok() && !path->steps().empty() && has_word(filter, path->steps().front().name);
           return is_named || filters_on_written_field(filter, member.value);
         });
}

// The first document that both `next` and the stopped job would change in the same way, among those
// that `is_examined`; empty if there is none. Comparing effects covers every spelling of an update.
Result<std::string> find_repeat(const DocumentRange& matches, const JobChange& stopped,
                                const JobChange& next, std::optional<std::string_view> last,
                                const std::function<bool(std::string_view)>& is_examined) {
  const std::string update(stopped.update().value_or(""));
  ASHLAR_TRY_ASSIGN(const Filter filter, Filter::parse(stopped.filter()));
  ASHLAR_TRY_ASSIGN(const JsonUpdate first, parse_update(update));
  ASHLAR_TRY_ASSIGN(const JsonUpdate second, parse_update(next.update().value_or("")));
  const bool may_have_matched =
      last && filters_on_written_field(stopped.filter(), parse_json(update).value_or(JsonValue()));
  int compared = 0;
  for (const auto& [key, text] : matches) {
    if ((last && key > *last) || compared == kMaximumComparedDocuments) break;
    if (!key.starts_with(stopped.prefix()) || !is_examined(key)) continue;
    const JsonValue stored = parse_json(text).value_or(JsonValue());
    if (!may_have_matched && !filter.matches(last ? stored : updated(stored, second), key))
      continue;
    // After one more run, only a field that changes every time is left to change.
    const JsonValue base = updated(stored, first);
    if (share_change(base, updated(base, first), updated(base, second))) return std::string(key);
    ++compared;
  }
  ASHLAR_TRY(matches.status());
  return std::string();
}

std::string refusal(const std::string& name, const JobRecord& record, std::string_view key,
                    bool has_passed) {
  const Status refused = Status::invalid_argument(
      "the unfinished job '" + name + "' (" + record.description +
      (has_passed ? ") has already made this change" : ") would make this change again") +
      "; to resume it, run its command again " +
      (record.has_generated(name) ? "in batches, without a job name" : "with that job name") +
      "; to forget it, run `jobs --remove " + name + "` or call remove_batch_job");
  return std::string(about_document(key, refused).message());
}

}  // namespace

Result<std::string> describe_repeat(const Database& database, const JobChange& change,
                                    std::string_view own_name,
                                    const std::function<bool()>& keep_going) {
  if (!change.update()) return std::string();
  ASHLAR_TRY_ASSIGN(const auto own, own_name.empty() ? std::optional<JobRecord>()
                                                     : read_record(database, job_key(own_name)));
  if (own && own->finished) return std::string();
  ASHLAR_TRY_ASSIGN(const JobProgress done,
                    read_progress(database, own_name, own.value_or(JobRecord())));
  const EntryRange records = database.prefix(kJobKeyPrefix);
  for (const auto& [key, text] : records) {
    const std::string name(key.substr(kJobKeyPrefix.size()));
    if (name == own_name || !check_job_name(name).ok()) continue;  // such as the record of a slot
    const JobRecord record = JobRecord::parse(key, text).value_or(JobRecord());
    // The record of a job without a name stays only until its result has been passed on.
    if (record.finished && !record.has_generated(name)) continue;
    const std::optional<JobChange> stopped = JobChange::of_record(record);
    if (!stopped || !prefixes_overlap(stopped->prefix(), change.prefix())) continue;
    ASHLAR_TRY_ASSIGN(const JobProgress progress, read_progress(database, name, record));
    for (const bool has_passed : {true, false}) {
      if (!has_passed && record.finished) break;
      const DocumentRange matches = change.find_after(database, {}, {}, keep_going);
      const auto is_examined = [&](std::string_view document) {
        return progress.has_passed(document) == has_passed && !done.has_passed(document);
      };
      const auto last = has_passed ? std::optional<std::string_view>(progress.last) : std::nullopt;
      ASHLAR_TRY_ASSIGN(const std::string found,
                        find_repeat(matches, *stopped, change, last, is_examined));
      if (!found.empty()) return refusal(name, record, found, has_passed);
    }
  }
  ASHLAR_TRY(records.status());
  return std::string();
}

}  // namespace ashlar::bulk
