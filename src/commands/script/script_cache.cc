#include "commands/script/script_cache.h"

#include <utility>

#include "commands/core/arguments.h"

namespace ashlar::redis::script_commands {
namespace {

std::size_t cached_bytes(const Script& script) {
  constexpr std::size_t kEntryOverheadBytes = 256;
  return script.code.size() + kEntryOverheadBytes;
}

std::shared_ptr<const Script> copy_with_code(const Script& script) {
  const auto copy = std::make_shared<std::pair<Script, std::string>>(script, script.code);
  copy->first.code = copy->second;
  return {copy, &copy->first};
}

// Empty if it cannot be a digest.
std::string normalized_digest(std::string_view digest) {
  return digest.size() == Digest().size() ? to_lower(digest) : std::string();
}

}  // namespace

bool ScriptCache::add(const Script& script, Origin origin) {
  const Locked lock(mutex_);
  if (const auto found = by_digest_.find(digest_text(script.digest)); found != by_digest_.end()) {
    move_to_end(found->second, origin == Origin::kLoad ? origin : found->second->origin);
    return true;
  }
  const std::size_t bytes = cached_bytes(script);
  const std::size_t kept = origin == Origin::kEval ? queue(Origin::kLoad).bytes : 0;
  if (kept + bytes > kCapacityBytes) return false;
  while (queues_[0].bytes + queues_[1].bytes + bytes > kCapacityBytes) evict_one();
  // Allocates first, so that a failure leaves the cache consistent.
  std::list<Entry> added;
  const Entry& entry = added.emplace_back(Entry{copy_with_code(script), origin});
  by_digest_.emplace(digest_text(entry.script->digest), added.begin());
  queue(origin).entries.splice(queue(origin).entries.end(), added);
  queue(origin).bytes += bytes;
  return true;
}

std::shared_ptr<const Script> ScriptCache::use(std::string_view digest) {
  const Locked lock(mutex_);
  const auto found = by_digest_.find(normalized_digest(digest));
  if (found == by_digest_.end()) return nullptr;
  move_to_end(found->second, found->second->origin);
  return found->second->script;
}

bool ScriptCache::contains(std::string_view digest) const {
  const Locked lock(mutex_);
  return by_digest_.contains(normalized_digest(digest));
}

ScriptCache::Totals ScriptCache::totals() const {
  const Locked lock(mutex_);
  return {by_digest_.size(), queues_[0].bytes + queues_[1].bytes};
}

void ScriptCache::clear() {
  const Locked lock(mutex_);
  by_digest_.clear();
  queues_ = {};
}

void ScriptCache::move_to_end(Position entry, Origin origin) {
  Queue& from = queue(entry->origin);
  Queue& to = queue(origin);
  to.entries.splice(to.entries.end(), from.entries, entry);
  from.bytes -= cached_bytes(*entry->script);
  to.bytes += cached_bytes(*entry->script);
  entry->origin = origin;
}

void ScriptCache::evict_one() {
  Queue& from = queue(queue(Origin::kEval).entries.empty() ? Origin::kLoad : Origin::kEval);
  const Script& oldest = *from.entries.front().script;
  by_digest_.erase(digest_text(oldest.digest));
  from.bytes -= cached_bytes(oldest);
  from.entries.pop_front();
}

}  // namespace ashlar::redis::script_commands
