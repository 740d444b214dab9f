#include "server/run/tracking.h"

#include <algorithm>
#include <utility>

#include "base/hash.h"
#include "base/limits.h"
#include "server/access/client_description.h"
#include "server/access/permissions.h"
#include "server/access/users.h"
#include "server/run/router.h"
#include "server/run/writer.h"

namespace ashlar::redis {
namespace {

// A change of another key with the same stamp can cause a needless invalidation.
constexpr std::size_t kStampsPerShard = 8192;
// The table may take this fraction of the client memory, in addition to it.
constexpr std::size_t kTrackingMemoryDivisor = 4;
constexpr std::size_t kBytesPerTrackedKey = 128;
constexpr std::size_t kBytesPerTrackedItem = 16;
constexpr std::string_view kInvalidationPush = ">2\r\n$10\r\ninvalidate\r\n";

ChangeStamps::Stamp& stamp_of(ChangeStamps* stamps, std::string_view name) {
  stamps->by_hash.resize(kStampsPerShard);
  return stamps->by_hash[hash_key(name) % kStampsPerShard];
}

bool tracks_prefixes(const Client& client) {
  return (client.record->tracking.load(std::memory_order_relaxed) & kTracksPrefixes) != 0;
}

// [TRACK-1]
bool may_have_changed(Store& store, ChangeStamps* stamps, std::string_view name) {
  const ChangeStamps::Stamp& stamp = stamp_of(stamps, name);
  return std::max(stamp.sequence, stamps->sequence.load()) > store.transaction().sequence() ||
         std::max(stamp.deadline_ms, stamps->deadline_ms) > store.now_ms();
}

void push_to(const ClientRecord& client, Notice::Kind kind, std::string bytes) {
  client.home->put({client.id, kind, std::move(bytes)});
  client.home->ring();
}

// By the newest rules, which an idle client has not looked up.
KeyFilter broadcast_filter(const Users& users, const ClientRecord& client) {
  UserPointer user = users.find(user_name_of(client));
  if (const Locked lock(client.mutex); user == nullptr) user = client.user;
  if (user == nullptr) return KeyFilter(std::vector<std::string>());
  return may_read_all_keys(*user) ? KeyFilter() : readable_keys(*user);
}

}  // namespace

Tracking::Totals Tracking::totals() const {
  const Locked lock(mutex_);
  Totals totals{trackers_.size(), table_.size(), item_count_};
  for (const auto& [length, prefixes] : prefixes_) totals.prefixes += prefixes.size();
  return totals;
}

void Tracking::enable(Client& client, const TrackingOptions& options) {
  client.tracker = this;
  const Locked lock(mutex_);
  Tracker& tracker = trackers_[client.id];
  tracker.record = client.record;
  client.record->tracking = tracker.options.modes = options.modes;
  client.record->redirect_id = tracker.options.redirect_id = options.redirect_id;
  for (const std::string& prefix : options.prefixes) {
    tracker.options.prefixes.insert(prefix);
    prefixes_[prefix.size()][prefix].insert(client.id);
  }
  has_clients_ = true;
}

void Tracking::disable(Client& client) {
  if (std::exchange(client.tracker, nullptr) == nullptr) return;
  client.has_caching_choice = false;
  const Locked lock(mutex_);
  client.record->tracking = 0;
  client.record->redirect_id = 0;
  for (const std::string& prefix : trackers_[client.id].options.prefixes) {
    auto& of_length = prefixes_[prefix.size()];
    of_length[prefix].erase(client.id);
    if (of_length[prefix].empty()) of_length.erase(prefix);
    if (of_length.empty()) prefixes_.erase(prefix.size());
  }
  trackers_.erase(client.id);
  has_clients_ = !trackers_.empty();
  if (trackers_.empty()) clear_table();
}

TrackingOptions Tracking::options_of(const Client& client) const {
  const Locked lock(mutex_);
  const auto found = trackers_.find(client.id);
  return found == trackers_.end() ? TrackingOptions() : found->second.options;
}

bool may_cache_reply(const Client& client) {
  const TrackingModes skipping_mode = client.has_caching_choice ? kTracksOptOut : kTracksOptIn;
  return client.tracker != nullptr &&
         (client.record->tracking.load(std::memory_order_relaxed) & skipping_mode) == 0;
}

void Tracking::note_read(const Call& call) {
  const Client& client = client_of(call);
  if (!may_cache_reply(client)) return;
  if (!call.store.is_local()) return note_gateway_read(call);
  const bool has_prefixes = tracks_prefixes(client);
  if (has_prefixes && server_.router == nullptr) return;
  ChangeStamps& stamps = client.shard->writer->state().keys.stamps();
  const std::vector<std::size_t> positions = call.command.key_positions(call.args);
  const Locked lock(mutex_);
  for (const std::size_t position : positions) {
    const std::string_view name = call.args[position];
    if (name.size() > kMaximumKeyBytes) continue;  // it can never be written
    // [TRACK-4] The write may have been announced before this replica has it.
    if (expected_.contains(name) ||
        (!has_prefixes && may_have_changed(call.store, &stamps, name))) {
      send(trackers_[client.id], {&name, 1});
    } else if (!has_prefixes) {
      remember(name, client.id);
      evict();
    }
  }
}

// [TRACK-3] The replica is looked for last: if it leaves later, that invalidates all keys.
void Tracking::note_gateway_read(const Call& call) {
  const Client& client = client_of(call);
  for (const std::size_t position : call.command.key_positions(call.args)) {
    const std::string_view name = call.args[position];
    if (name.size() > kMaximumKeyBytes) continue;
    if (!tracks_prefixes(client)) {
      const Locked lock(mutex_);
      remember(name, client.id);
      evict();
    }
    if (client.transaction == nullptr && server_.router->has_copy_of(name)) continue;
    const Locked lock(mutex_);
    send(trackers_[client.id], {&name, 1});
  }
}

void Tracking::remember(std::string_view name, uint64_t client_id) {
  auto entry = table_.find(name);
  if (entry == table_.end()) {
    entry = table_.try_emplace(std::string(name)).first;
    name_bytes_ += name.size();
  }
  std::vector<uint64_t>& readers = entry->second;
  if (std::ranges::binary_search(readers, client_id)) return;
  // A key that is never written would otherwise collect the ids of all past connections.
  if (readers.size() > 2 * trackers_.size()) {
    item_count_ -= std::erase_if(
        readers, [this](uint64_t id) ASHLAR_UNCHECKED_LOCKING { return !trackers_.contains(id); });
  }
  readers.insert(std::ranges::lower_bound(readers, client_id), client_id);
  ++item_count_;
}

void Tracking::note_changes(std::span<const Change> changes, ChangeStamps::Stamp stamp,
                            ChangeStamps* stamps) {
  const Locked lock(mutex_);
  if (trackers_.empty()) {
    if (stamp.sequence != 0) stamps->sequence = stamp.sequence;
    stamps->deadline_ms = std::max(stamps->deadline_ms, stamp.deadline_ms);
    return;
  }
  for (const Change& change : changes) {
    ChangeStamps::Stamp& own = stamp_of(stamps, change.name);
    own = {std::max(own.sequence, stamp.sequence), std::max(own.deadline_ms, stamp.deadline_ms)};
  }
  expected_.empty() || stamp.sequence == 0 ? announce(changes) : announce(match_expected(changes));
}

void Tracking::announce(std::span<const Change> changes) {
  for (const Change& change : changes) invalidate(change);
  if (!prefixes_.empty()) broadcast(changes);
}

// [TRACK-4]
std::vector<Tracking::Change> Tracking::match_expected(std::span<const Change> changes) {
  std::vector<Change> unannounced;
  for (const Change& change : changes) {
    const auto oldest = expected_.lower_bound(change.name);
    if (oldest == expected_.end() || oldest->first != change.name) {
      unannounced.push_back(change);
      continue;
    }
    if (!oldest->second.is_announced)
      unannounced.push_back({change.name, oldest->second.writer_id});
    expected_.erase(oldest);
  }
  return unannounced;
}

bool Tracking::has_readers(std::string_view name) const {
  const Locked lock(mutex_);
  return table_.contains(name);
}

// A replica that has fallen behind takes no entries out.
uint64_t Tracking::expect_write(std::span<const Change> changes) {
  constexpr std::size_t kMaximumExpectedKeys = 16384;
  const Locked lock(mutex_);
  if (trackers_.empty() || expected_.size() + changes.size() > kMaximumExpectedKeys) return 0;
  ++last_write_;
  for (const Change& change : changes)
    expected_.emplace(change.name, ExpectedWrite{last_write_, change.writer_id});
  return last_write_;
}

void Tracking::finish_write(std::span<const Change> changes, uint64_t number, bool is_certain) {
  const Locked lock(mutex_);
  std::vector<Change> unannounced;
  for (const Change& change : changes) {
    const auto [first, end] = expected_.equal_range(change.name);
    const auto own =
        std::find_if(first, end, [&](const auto& each) { return each.second.number == number; });
    if (own != end) own->second.is_announced = true;
    // An entry of a failed write may have been matched with somebody else's change.
    if (own != end || !is_certain || number <= forgotten_write_)
      unannounced.push_back({change.name, is_certain ? change.writer_id : 0});
    if (own != end && !is_certain) expected_.erase(own);
  }
  announce(unannounced);
}

void Tracking::invalidate_all() {
  ChangeStamps unused;
  note_flush(0, false, &unused);
}

void Tracking::invalidate(const Change& change) {
  const auto entry = table_.find(change.name);
  if (entry == table_.end()) return;
  std::vector<uint64_t>& readers = entry->second;
  item_count_ -= readers.size();
  bool keeps_writer = false;
  for (const uint64_t id : readers) {
    const auto tracker = trackers_.find(id);
    if (tracker == trackers_.end() || (tracker->second.options.modes & kTracksPrefixes) != 0)
      continue;
    // With NOLOOP the writer's cache keeps the key, so it must hear of the next change.
    if (id == change.writer_id) {
      keeps_writer = true;
    } else {
      send(tracker->second, {&change.name, 1});
    }
  }
  if (keeps_writer) {
    readers.assign(1, change.writer_id);
    ++item_count_;
  } else {
    name_bytes_ -= change.name.size();
    table_.erase(entry);
  }
}

// Each client gets one message for each of its prefixes.
void Tracking::broadcast(std::span<const Change> changes) {
  struct Matches {
    const std::set<uint64_t>* clients = nullptr;
    std::map<std::string_view, uint64_t> writer_ids;
  };
  std::map<std::string_view, Matches> by_prefix;
  for (const Change& change : changes) {
    for (const auto& [length, prefixes] : prefixes_) {
      if (length > change.name.size()) break;
      const auto prefix = prefixes.find(change.name.substr(0, length));
      if (prefix == prefixes.end()) continue;
      Matches& matches = by_prefix[prefix->first];
      matches.clients = &prefix->second;
      matches.writer_ids.emplace(change.name, change.writer_id);
    }
  }
  std::vector<std::string_view> names;
  for (const auto& [prefix, matches] : by_prefix) {
    for (const uint64_t id : *matches.clients) {
      const Tracker& tracker = trackers_[id];
      const KeyFilter filter = broadcast_filter(*server_.users, *tracker.record);
      names.clear();
      for (const auto& [name, writer_id] : matches.writer_ids) {
        if (writer_id != id && filter.shows(name)) names.push_back(name);
      }
      if (!names.empty()) send(tracker, names);
    }
  }
}

void Tracking::note_flush(uint64_t sequence, bool is_new_database, ChangeStamps* stamps) {
  const Locked lock(mutex_);
  stamps->sequence = sequence;
  if (is_new_database) {
    stamps->by_hash.clear();
    stamps->deadline_ms = 0;
  }
  for (const auto& [id, tracker] : trackers_) send(tracker, {});
  clear_table();
}

void Tracking::clear_table() {
  expected_.clear();
  forgotten_write_ = last_write_;
  table_ = Table();
  item_count_ = name_bytes_ = 0;
}

void Tracking::enforce_limits() {
  const Locked lock(mutex_);
  evict();
}

// The table's first entry is often its newest, so the victims come from one bucket after another.
void Tracking::evict() {
  const uint64_t key_limit = server_.tunables.tracked_keys.load(std::memory_order_relaxed);
  const std::size_t byte_limit =
      server_.settings.client_memory.value_or(0) / kTrackingMemoryDivisor;
  while ((key_limit != 0 && table_.size() > key_limit) ||
         table_.size() * kBytesPerTrackedKey + item_count_ * kBytesPerTrackedItem + name_bytes_ >
             byte_limit) {
    evicted_bucket_ = (evicted_bucket_ + 1) % table_.bucket_count();
    const auto victim = table_.begin(evicted_bucket_);
    if (victim != table_.end(evicted_bucket_)) invalidate({victim->first});
  }
}

void Tracking::send(const Tracker& tracker, Names names) const {
  const uint64_t redirect_id = tracker.options.redirect_id;
  std::string bytes(redirect_id == 0 ? kInvalidationPush : "");
  Reply reply(&bytes, Protocol::kResp3);
  const auto target = redirect_id == 0 ? tracker.record : server_.clients.find(redirect_id);
  if (target == nullptr) {
    tracker.record->tracking |= kHasBrokenRedirect;
    reply.push(2);
    reply.bulk("tracking-redir-broken");
    reply.integer(static_cast<int64_t>(redirect_id));
    return push_to(*tracker.record, Notice::Kind::kPush, std::move(bytes));
  }
  names.empty() ? reply.null() : reply.array(names.size());
  for (const std::string_view name : names) reply.bulk(name);
  push_to(*target, redirect_id == 0 ? Notice::Kind::kPush : Notice::Kind::kRedirected,
          std::move(bytes));
}

std::string tracking_frame(const Notice& notice, const Client& client) {
  const bool is_push = notice.kind == Notice::Kind::kPush;
  if (client.protocol == Protocol::kResp3) {
    return std::string(is_push ? "" : kInvalidationPush) + notice.replies;
  }
  if (is_push || client.subscription_count == 0) return {};
  return "*3\r\n$7\r\nmessage\r\n$20\r\n__redis__:invalidate\r\n" +
         (notice.replies.starts_with('_') ? std::string("$-1\r\n") : notice.replies);
}

}  // namespace ashlar::redis
