#include "raft/log_store.h"

#include <algorithm>
#include <utility>

#include "base/key_prefix.h"
#include "base/mutants.h"
#include "base/try.h"
#include "db/begun_commit.h"

namespace ashlar::raft {
namespace {

constexpr std::string_view kLogPrefix{"\xff\xff\x06", 3};
constexpr uint64_t kLeastEntryWeight = 512;
constexpr std::size_t kBytesPerCommit = std::size_t{8} << 20;

std::string group_key(GroupId group, char kind) {
  std::string key(kLogPrefix);
  append_fixed(&key, __builtin_bswap32(group));
  return key += kind;
}

std::string entry_key(GroupId group, uint64_t index) {
  std::string key = group_key(group, 'e');
  append_fixed(&key, __builtin_bswap64(index));
  return key;
}

Status damaged(GroupId group, const std::string& what) {
  return Status::corruption("the Raft log of group " + std::to_string(group) + " " + what);
}

Result<LogEntry> decode_entry(GroupId group, uint64_t index, std::string_view value) {
  if (value.size() < LogEntry::kHeaderBytes) return damaged(group, "has a malformed entry");
  return LogEntry{index, load<uint64_t>(&value.front()), value[8] != 0,
                  value.substr(LogEntry::kHeaderBytes)};
}

Status read_value(const Engine& engine, std::string_view key, std::string* value) {
  const EpochGuard guard;
  FoundEntry found;
  ASHLAR_TRY(engine.find(key, nullptr, &found));
  value->assign(found.value);
  return {};
}

class NoGate final : public CommitGate {
  Status pass(const LatestState& /*latest*/, Commit* /*commit*/) override { return {}; }
};

}  // namespace

void LogBatch::put_record(GroupId group, const LogRecord& record) {
  Change& change = changes_.emplace_back();
  change.key = group_key(group, 'r');
  for (const uint64_t number : {record.replica, uint64_t{record.is_removed}, record.term,
                                record.vote, record.commit, record.base_index, record.base_term}) {
    append_varint(&change.value, number);
  }
}

void LogBatch::put_entry(GroupId group, const LogEntry& entry) {
  Change& change = changes_.emplace_back();
  change.key = entry_key(group, entry.index);
  change.entry = entry.owned();
  bytes_ += entry.data.size();
}

void LogBatch::remove_entries(GroupId group, uint64_t from, uint64_t to) {
  if (from < to) changes_.push_back({entry_key(group, from), entry_key(group, to), true});
}

// A large batch takes several commits. It is cut only before an entry, and any such prefix is a
// state that Raft allows.
Status LogStore::write(LogBatch* batch) {
  std::vector<LogBatch::Change>& changes = batch->changes_;
  while (!changes.empty()) {
    BegunCommit begun(engine_, engine_.write_rules());
    Commit& commit = *begun;
    commit.mark_as_copy(engine_.env().last_tick_us());  // so that the engine's limit does not apply
    commit.mark_as_essential();
    auto change = changes.begin();
    for (std::size_t bytes = 0; change != changes.end(); bytes += change++->entry.data.size()) {
      if (change->removes) {
        commit.del_range(change->key, change->value);
        continue;
      }
      const bool is_entry = change->entry.owner != nullptr;
      if (is_entry && bytes > kBytesPerCommit) break;
      const std::string_view value = is_entry ? change->entry.stored() : change->value;
      ASHLAR_TRY(engine_.add_set(change->key, value, 0, &commit));
    }
    NoGate gate;
    ASHLAR_TRY(engine_.write_directly(&gate, &commit));
    changes.erase(changes.begin(), change);
  }
  batch->bytes_ = 0;
  return ASHLAR_MUTANT("raft-log-not-synced") ? Status() : engine_.sync();
}

Result<std::optional<LogRecord>> LogStore::record(GroupId group) const {
  std::string value;
  const Status read = read_value(engine_, group_key(group, 'r'), &value);
  if (read.is(StatusCode::kNotFound)) return std::optional<LogRecord>();
  ASHLAR_TRY(read);
  ByteReader in(value);
  const LogRecord record{in.varint(), in.varint() != 0, in.varint(), in.varint(),
                         in.varint(), in.varint(),      in.varint()};
  if (!in.ok()) return damaged(group, "has a malformed record");
  return std::optional(record);
}

Result<std::vector<GroupId>> LogStore::groups() const {
  std::vector<GroupId> groups;
  const std::string end = end_of_prefix(kLogPrefix);
  for (std::string from(kLogPrefix);;) {
    const auto cursor =
        engine_.new_cursor({.from = from, .to = end, .limit = 1, .keys_only = true}, nullptr);
    ASHLAR_TRY(cursor->status());
    if (!cursor->valid()) return groups;
    const auto group =
        static_cast<GroupId>(order_prefix64(cursor->entry().key.substr(kLogPrefix.size())) >> 32);
    groups.push_back(group);
    from = group_key(group, '\xff');
  }
}

Result<LogEntry> LogStore::entry(GroupId group, uint64_t index) const {
  Result<PinnedValue> value = engine_.find_pinned(entry_key(group, index), nullptr);
  if (value.status().is(StatusCode::kNotFound))
    return damaged(group, "lacks entry " + std::to_string(index));
  ASHLAR_TRY(value.status());
  ASHLAR_TRY_ASSIGN(LogEntry entry, decode_entry(group, index, value->view()));
  // A smaller value could pin a whole memtable.
  if (value->size() >= kHugeValueBytes)
    entry.owner = std::make_shared<PinnedValue>(std::move(*value));
  return entry.owned();
}

Status LogStore::scan(GroupId group, uint64_t first,
                      const std::function<Status(const LogEntry&)>& visit) const {
  const std::string from = entry_key(group, first);
  const std::string to = entry_key(group, UINT64_MAX);
  const auto cursor = engine_.new_cursor({.from = from, .to = to}, nullptr);
  for (uint64_t index = first; cursor->valid(); cursor->next(), ++index) {
    if (cursor->entry().key != entry_key(group, index)) return damaged(group, "has a gap");
    ASHLAR_TRY_ASSIGN(const LogEntry entry, decode_entry(group, index, cursor->entry().value));
    ASHLAR_TRY(visit(entry));
  }
  return cursor->status();
}

Status GroupLog::load(const LogStore& store) {
  return store.scan(group_, first_index(), [this](const LogEntry& entry) {
    add_slot(entry);
    return Status();
  });
}

void GroupLog::add_slot(const LogEntry& entry) {
  slots_.push_back({entry.term, bytes_});
  bytes_ += std::max<uint64_t>(entry.data.size(), kLeastEntryWeight);
  if (entry.changes_members) member_changes_[entry.index] = entry.data;
}

void GroupLog::evict(uint64_t index) {
  while (!cache_.empty() && cache_.front().index <= index) cache_.pop_front();
}

uint64_t GroupLog::term_of(uint64_t index) const {
  return index == record_.base_index ? record_.base_term : slots_[index - first_index()].term;
}

uint64_t GroupLog::bytes_from(uint64_t index) const {
  if (index > last_index() || slots_.empty()) return 0;
  return bytes_ - slots_[std::max(index, first_index()) - first_index()].bytes_before;
}

uint64_t GroupLog::first_within(uint64_t bytes) const {
  const auto first =
      std::ranges::lower_bound(slots_, bytes_ - std::min(bytes_, bytes), {}, &Slot::bytes_before);
  return first_index() + static_cast<uint64_t>(first - slots_.begin());
}

void GroupLog::append(const LogEntry& entry, LogBatch* batch) {
  if (entry.index <= last_index()) {
    batch->remove_entries(group_, entry.index, last_index() + 1);
    bytes_ = slots_[entry.index - first_index()].bytes_before;
    slots_.resize(entry.index - first_index());
    while (!cache_.empty() && cache_.back().index >= entry.index) cache_.pop_back();
    member_changes_.erase(member_changes_.lower_bound(entry.index), member_changes_.end());
  }
  add_slot(entry);
  batch->put_entry(group_, cache_.emplace_back(entry.owned()));
}

void GroupLog::set_state(uint64_t term, ReplicaId vote, uint64_t commit, LogBatch* batch) {
  record_.term = term;
  record_.vote = vote;
  record_.commit = commit;
  batch->put_record(group_, record_);
}

void GroupLog::truncate(uint64_t index, LogBatch* batch) {
  const uint64_t term = term_of(index);
  evict(index);
  member_changes_.erase(member_changes_.begin(), member_changes_.upper_bound(index));
  batch->remove_entries(group_, first_index(), index + 1);
  slots_.erase(slots_.begin(),
               slots_.begin() + static_cast<std::ptrdiff_t>(index - record_.base_index));
  record_.base_index = index;
  record_.base_term = term;
  batch->put_record(group_, record_);
}

void GroupLog::restart_after(uint64_t index, uint64_t term, LogBatch* batch) {
  batch->remove_entries(group_, first_index(), last_index() + 1);
  slots_.clear();
  cache_.clear();
  member_changes_.clear();
  record_.base_index = record_.commit = index;
  record_.base_term = term;
  if (record_.term < term) {
    record_.term = term;
    record_.vote = 0;
  }
  batch->put_record(group_, record_);
}

}  // namespace ashlar::raft
