// What a job stores about itself, under ordinary keys; docs/internals/FORMAT.md has the values.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "ashlar/database.h"
#include "base/job_keys.h"

namespace ashlar::bulk {

// A transaction on a cluster node's port has only one hash slot. A job that runs there therefore
// also has a record in each slot, of which only `position` and `changed` are used.
struct JobRecord {
  uint64_t run = 0;         // random; tells it from an earlier or later job of that name
  uint64_t definition = 0;  // a hash of prefix, filter and update
  std::string description{};
  std::string position{};  // all keys up to this one are done
  uint64_t changed = 0;    // without the slots' counts, until it is finished
  bool by_slot = false;
  bool finished = false;
  std::string command{};  // the description with its arguments intact, if that differs

  // Whether `name` is the one that a job without a name gets.
  bool has_generated(std::string_view name) const { return name == std::to_string(definition); }
  std::string to_text() const;
  // kCorruption, which names the key, for another value.
  static Result<JobRecord> parse(std::string_view key, std::string_view text);
};

Status check_job_name(std::string_view name);
std::string job_key(std::string_view name);
std::string slot_key_prefix(std::string_view name, uint64_t run);
// That prefix and a hash tag of the slot.
std::string slot_key(std::string_view prefix, int slot);

// `source` is a Database or a Transaction.
template <typename Source>
Result<std::optional<JobRecord>> read_record(Source& source, std::string_view key) {
  const Result<std::string> text = source.get(key);
  if (text.status().is(StatusCode::kNotFound)) return std::optional<JobRecord>();
  if (!text.ok()) return text.status();
  Result<JobRecord> record = JobRecord::parse(key, *text);
  if (!record.ok()) return record.status();
  return std::optional(*std::move(record));
}

// The job's own count and those of its slots.
Result<uint64_t> count_changed(const Database& database, std::string_view name,
                               const JobRecord& record);

}  // namespace ashlar::bulk
