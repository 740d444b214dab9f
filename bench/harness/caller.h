// One thread's calls to an engine: it makes keys and values, checks every answer, and keeps time.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "harness/config.h"
#include "harness/measurement.h"
#include "harness/values.h"

namespace kvb {

// Whatever is not as it must be counts in Tally::wrong. Calls are timed back to back, by one look
// at the clock each, so that their time has that of the harness in it.
//
// Threads: one. Must end before the engine is closed.
class Caller {
 public:
  Caller(const Config& config, Engine& engine);

  void put(Record record, Generation generation) {
    const uint64_t number = keys_.number_of(record);
    const std::string_view value = values_.make(number, generation, value_buffer_.data());
    session_->put(key_of(number), value);
    tally_.user_bytes += keys_.bytes() + value.size();
  }
  // Of generation 0.
  void put_batch(std::span<const Record> records);
  void del(Record record) {
    session_->del(key_of(keys_.number_of(record)));
    tally_.user_bytes += keys_.bytes();
  }

  // Of any generation; returns the value, empty unless it is right.
  std::string_view get(Record record, bool may_be_missing = false) {
    const uint64_t number = keys_.number_of(record);
    std::string_view value;
    const bool found = session_->get(key_of(number), value);
    return check(number, found ? &value : nullptr, may_be_missing) ? value : std::string_view();
  }
  void get_generation(Record record, Generation generation);
  // The key right behind the record's, which nobody has set.
  void get_missing(Record record) {
    std::string_view value;
    ++(session_->get(key_of(keys_.number_of(record) + 1), value) ? tally_.wrong : tally_.missed);
  }
  void get_many(std::span<const Record> records);

  // Must begin with that record and ascend, and may end early only from `last_number` on.
  void scan(Record first, std::size_t limit, uint64_t last_number);
  // The same from the key of get_missing(); must begin behind that record.
  void scan_missing(Record record, std::size_t limit, uint64_t last_number);
  void scan_all(uint64_t record_count);

  // The first call begins now.
  void start_clock(double limit_s);
  // The call that has just been made counts as so many operations; returns its ticks.
  uint64_t end_call(uint64_t operations = 1) {
    const uint64_t ticks = now_ticks() - last_ticks_;
    last_ticks_ += ticks;
    tally_.calls.add(ticks);
    tally_.operations += operations;
    return ticks;
  }
  bool has_time() const { return last_ticks_ <= deadline_ticks_; }

  Tally& tally() { return tally_; }

 private:
  struct Scan;

  std::string_view key_of(uint64_t number) { return keys_.make(number, &key_); }
  // Whether it is there and right.
  bool check(uint64_t number, const std::string_view* value, bool may_be_missing) {
    const bool is_right = value != nullptr && values_.belongs_to(number, *value);
    ++(value != nullptr ? tally_.found : tally_.missed);
    if (!is_right && (value != nullptr || !may_be_missing)) ++tally_.wrong;
    return is_right;
  }
  Scan scan_from(std::string_view key, std::size_t limit);
  // Fills numbers_ and many_keys_.
  void make_keys(std::span<const Record> records);

  const Keys keys_;
  const Values values_;
  const std::unique_ptr<Session> session_;
  uint64_t last_ticks_ = 0;
  uint64_t deadline_ticks_ = 0;
  Tally tally_;

  // Of the current call.
  Keys::Buffer key_;
  std::string value_buffer_;
  std::vector<uint64_t> numbers_;
  std::vector<Keys::Buffer> key_buffers_;
  std::vector<std::string_view> many_keys_;
  std::vector<Entry> batch_;
};

}  // namespace kvb
