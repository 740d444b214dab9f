#include "harness/caller.h"

#include <fmt/core.h>
#include <unistd.h>

#include <algorithm>

namespace kvb {

struct Caller::Scan {
  bool is_whole(std::size_t limit, uint64_t last_of_all) const {
    return entries == limit || (entries < limit && last_number >= last_of_all);
  }
  static void visit(void* context, std::string_view key, std::string_view value) {
    Scan& scan = *static_cast<Scan*>(context);
    Caller& caller = *scan.caller;
    if (key.size() != caller.keys_.bytes()) {
      ++caller.tally_.wrong;
      return;
    }
    const uint64_t number = caller.keys_.parse(key);
    const bool is_first = scan.entries++ == 0;
    if (is_first) scan.first_number = number;
    const bool ascends = is_first || number > scan.last_number;
    if (!ascends || !caller.values_.belongs_to(number, value)) ++caller.tally_.wrong;
    scan.last_number = number;
  }

  Caller* caller;
  uint64_t entries = 0;
  uint64_t first_number = UINT64_MAX;
  uint64_t last_number = 0;
};

Caller::Caller(const Config& config, Engine& engine)
    : keys_(config.record_count, config.seed, config.key_shape),
      values_(config.value_bytes, config.mixes_value_sizes),
      session_(engine.session()),
      value_buffer_(config.value_bytes, 0) {}

void Caller::make_keys(std::span<const Record> records) {
  numbers_.resize(records.size());
  key_buffers_.resize(records.size());
  many_keys_.resize(records.size());
  for (std::size_t i = 0; i < records.size(); ++i) {
    numbers_[i] = keys_.number_of(records[i]);
    many_keys_[i] = keys_.make(numbers_[i], &key_buffers_[i]);
  }
}

void Caller::put_batch(std::span<const Record> records) {
  make_keys(records);
  value_buffer_.resize(std::max(value_buffer_.size(), records.size() * values_.most_bytes()));
  batch_.resize(records.size());
  for (std::size_t i = 0; i < records.size(); ++i) {
    batch_[i] = {many_keys_[i],
                 values_.make(numbers_[i], 0, &value_buffer_[i * values_.most_bytes()])};
    tally_.user_bytes += keys_.bytes() + batch_[i].value.size();
  }
  session_->put_batch(batch_);
}

void Caller::get_generation(Record record, Generation generation) {
  const std::string_view value = get(record);
  if (!value.empty() && Values::generation_of(value) != generation) ++tally_.wrong;
}

void Caller::get_many(std::span<const Record> records) {
  const auto visit = [](void* context, std::size_t index, const std::string_view* value) {
    Caller& caller = *static_cast<Caller*>(context);
    caller.check(caller.numbers_[index], value, false);
  };
  make_keys(records);
  const uint64_t answers = tally_.found + tally_.missed + records.size();
  session_->get_many(many_keys_, visit, this);
  if (tally_.found + tally_.missed != answers) ++tally_.wrong;
}

Caller::Scan Caller::scan_from(std::string_view key, std::size_t limit) {
  Scan seen{this};
  session_->scan(key, limit, Scan::visit, &seen);
  tally_.entries += seen.entries;
  return seen;
}

void Caller::scan(Record first, std::size_t limit, uint64_t last_number) {
  const uint64_t number = keys_.number_of(first);
  const Scan seen = scan_from(key_of(number), limit);
  if (seen.first_number != number || !seen.is_whole(limit, last_number)) ++tally_.wrong;
}

void Caller::scan_missing(Record record, std::size_t limit, uint64_t last_number) {
  const uint64_t number = keys_.number_of(record);
  const Scan seen = scan_from(key_of(number + 1), limit);
  const bool is_right = seen.entries == 0
                            ? number >= last_number
                            : seen.first_number > number && seen.is_whole(limit, last_number);
  if (!is_right) ++tally_.wrong;
}

void Caller::scan_all(uint64_t record_count) {
  if (scan_from({}, SIZE_MAX).entries != record_count) ++tally_.wrong;
}

void Caller::start_clock(double limit_s) {
  last_ticks_ = now_ticks();
  deadline_ticks_ = last_ticks_ + ticks_of(std::min(limit_s, kNoLimitS));
}

}  // namespace kvb
