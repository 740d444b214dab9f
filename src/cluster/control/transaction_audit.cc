#include "cluster/control/transaction_audit.h"

#include "api/database_internals.h"
#include "base/hex.h"
#include "base/key_prefix.h"
#include "base/try.h"
#include "cluster/commit/operations.h"
#include "cluster/commit/records.h"
#include "db/engine.h"
#include "replication/commit_transfer.h"
#include "types/key.h"

namespace ashlar::cluster {
namespace {

// How far the clocks of two shards may differ.
constexpr uint64_t kAuditSlackUs = 1'000'000;

Token token_of_record(std::string_view key) {
  return ByteReader(key.substr(kPreparePrefix.size())).fixed<Token>();
}

// In quotes, after its database unless that is 0.
std::string quote_stored_key(std::string_view stored) {
  const redis::Key key = redis::key_of_stored(stored).value_or(redis::Key());
  std::string text = key.database == 0 ? "\"" : std::to_string(key.database) + ":\"";
  for (const char c : key.name) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte < ' ' || byte > '~' || c == '"' || c == '\\') {
      append_hex_escape(&text, byte);
    } else {
      text.push_back(c);
    }
  }
  return text + '"';
}

}  // namespace

Status TransactionAudit::add_record(int shard, std::string_view key, std::string_view value,
                                    uint64_t time_us, const std::set<std::string>& keys) {
  Status malformed = Status::corruption("the record of a transaction across shards is malformed");
  if (key.starts_with(kDecisionPrefix)) {
    auto names = decode_fields<std::vector<BranchName>>(value);
    if (!names) return malformed;
    decisions_.try_emplace(
        token_of_record(key),
        Decision{shard, std::move(*names), time_us != 0 ? time_us : UINT64_MAX, keys});
    return {};
  }
  const auto record = decode_fields<PrepareRecord>(value);
  if (!record) return malformed;
  Branch& branch = branches_
                       .try_emplace(token_of_record(key),
                                    Branch{Branch::State::kPrepared, record->home, time_us})
                       .first->second;
  return for_each_write(record->operations, [&](const WriteSet::Write& write) {
    if (redis::key_of_stored(write.key)) branch.keys.emplace(write.key);
    return Status();
  });
}

Status TransactionAudit::add_commit(int shard, std::string_view operations) {
  std::vector<Operation> records;
  std::set<std::string> keys;
  Operation each;
  for (std::size_t used = 0; !operations.empty(); operations.remove_prefix(used)) {
    ASHLAR_TRY(decode_operation_into(&each, operations, &used, true));
    if (redis::key_of_stored(each.key)) keys.emplace(each.key);
    if (each.key.starts_with(kPreparePrefix) || each.key.starts_with(kDecisionPrefix))
      records.push_back(each);
    shards_[shard].first_us = std::min(shards_[shard].first_us, each.timestamp_us);
    shards_[shard].last_us = each.timestamp_us;
  }
  for (const Operation& record : records) {
    if (record.kind == EntryKind::kSet) {
      ASHLAR_TRY(add_record(shard, record.key, record.value, record.timestamp_us, keys));
    } else if (record.key.starts_with(kPreparePrefix)) {
      Branch& branch = branches_[token_of_record(record.key)];
      if (branch.state == Branch::State::kPrepared)
        branch.state = std::ranges::includes(keys, branch.keys) ? Branch::State::kApplied
                                                                : Branch::State::kAborted;
    }
  }
  return {};
}

Status TransactionAudit::add_shard(int shard, Database& database, bool is_complete,
                                   bool has_whole_log) {
  shards_[shard].is_complete = is_complete;
  if (has_whole_log) shards_[shard].first_us = 0;
  const auto cursor = DatabaseInternals::engine(database).new_cursor(
      {.from = std::string(kPreparePrefix), .to = end_of_prefix(kDecisionPrefix)}, nullptr);
  for (; cursor->valid(); cursor->next())
    ASHLAR_TRY(add_record(shard, cursor->entry().key, cursor->entry().value, 0, {}));
  return cursor->status();
}

bool TransactionAudit::may_lack(int shard, uint64_t time_us) const {
  const Shard& copy = std::prev(shards_.upper_bound(std::max(shard, 0)))->second;
  return !copy.is_complete && time_us >= copy.last_us - std::min(copy.last_us, kAuditSlackUs);
}

bool TransactionAudit::is_awaited(const Decision& decision) const {
  return std::ranges::any_of(decision.branches, [this](const BranchName& name) {
    return branches_.contains(name.token) &&
           branches_.at(name.token).state == Branch::State::kPrepared;
  });
}

// A prepared branch is going to abort, which is right unless the decision has left home's log.
bool TransactionAudit::lacks_decision(const Branch& branch) const {
  if (decisions_.contains(branch.home.token)) return false;
  if (branch.state == Branch::State::kApplied)
    return may_lack(branch.home.first_slot, branch.time_us + Messenger::kTimeoutNs / 1000);
  const auto home = shards_.find(branch.home.first_slot);
  return branch.state == Branch::State::kPrepared &&
         (home == shards_.end() || home->second.first_us > branch.time_us);
}

Status TransactionAudit::restore_decisions(int shard, Database& database) const {
  for (const auto& [token, decision] : decisions_) {
    if (decision.home != shard || !is_awaited(decision)) continue;
    const std::string key = record_key(kDecisionPrefix, token);
    const std::string value = encode_fields(decision.branches);
    replication::CommitCopy copy(database);
    copy.commit().set(key, value, 0, false);
    ASHLAR_TRY(copy.write());
  }
  return {};
}

std::string TransactionAudit::report() const {
  uint64_t first_end_us = UINT64_MAX;
  for (const auto& [name, shard] : shards_) {
    if (!shard.is_complete) first_end_us = std::min(first_end_us, shard.last_us);
  }
  if (shards_.size() < 2 || first_end_us == UINT64_MAX) return {};
  std::set<Token> partial;
  std::set<std::string> keys;
  std::size_t completed = 0;
  for (const auto& [token, decision] : decisions_) {
    for (const BranchName& name : decision.branches) {
      if (!branches_.contains(name.token) && may_lack(name.first_slot, decision.time_us))
        partial.insert(token);
    }
    if (partial.contains(token)) keys.insert(decision.keys.begin(), decision.keys.end());
    if (!partial.contains(token) && is_awaited(decision)) ++completed;
  }
  for (const auto& [token, branch] : branches_) {
    if (lacks_decision(branch)) partial.insert(branch.home.token);
  }
  for (const auto& [token, branch] : branches_) {
    if (partial.contains(branch.home.token)) keys.insert(branch.keys.begin(), branch.keys.end());
  }
  std::string text;
  if (completed > 0)
    text += "Transactions across shards that were completed from the logs: " +
            std::to_string(completed) + ".\n";
  if (std::ranges::any_of(shards_,
                          [&](const auto& each) { return each.second.first_us > first_end_us; }))
    text +=
        "The logs do not reach back to the end of the oldest copy, so transactions across shards "
        "after that MAY BE PARTIAL, with unknown keys.\n";
  if (partial.empty()) return text;
  text += "Transactions across shards that MAY BE PARTIAL: " + std::to_string(partial.size()) +
          ". Run ASH.VERIFY, and check these keys and what your application writes together with "
          "them:\n";
  for (const std::string& key : keys) text += "  " + quote_stored_key(key) + "\n";
  return text;
}

}  // namespace ashlar::cluster
