#include "cluster/group/append_stream.h"

#include <algorithm>
#include <utility>

namespace ashlar::cluster {
namespace {

constexpr uint64_t kAnnounceDelayNs = 5'000'000;
constexpr uint64_t kBytesPerLoad = uint64_t{256} << 10;
constexpr uint64_t kReservedEntryBytes = uint64_t{2} << 20;

}  // namespace

void AppendStream::add(uint64_t index, uint64_t count) {
  const bool continues = has_entries() && (count == 0 || (index + 1 >= begun_ && index <= last_));
  if (!continues) {
    move_to(begun_ = index + 1);
    last_ = index;
  }
  if (count == 0) return announce();
  last_ = std::max(last_, index + count);
  parts_.flow.schedule(shared_from_this());
}

void AppendStream::announce() {
  if (announce_ns_ == UINT64_MAX) announce_ns_ = parts_.driver.now_ns() + kAnnounceDelayNs;
}

void AppendStream::note_response(const raft::Message& response) {
  if (response.rejects) {
    begun_ = next_;
  } else if (has_entries() && response.index >= next_) {
    move_to(std::min(response.index, last_) + 1);
  }
}

uint64_t AppendStream::check_deadline(uint64_t now_ns) {
  if (now_ns >= announce_ns_) {
    announce_ns_ = UINT64_MAX;
    must_announce_ = true;
    parts_.flow.schedule(shared_from_this());
  }
  return announce_ns_;
}

void AppendStream::move_to(uint64_t index) {
  next_ = index;
  while (!loaded_.empty() && loaded_.front().index != index) loaded_.pop_front();
  parcel_ = {};
  reservation_.reset();
}

bool AppendStream::drop(const Status& reason) {
  loaded_.clear();
  move_to(next_);
  last_ = next_ - 1;
  must_announce_ = false;
  parts_.dropped(reason);
  return false;
}

const raft::LogEntry* AppendStream::find(uint64_t index) const {
  if (index > last_) return nullptr;
  if (index - next_ < loaded_.size()) return &loaded_[index - next_];
  return index >= parts_.log.first_cached() ? &parts_.log.cached(index) : nullptr;
}

bool AppendStream::send_next() {
  if (parcel_.body.owner != nullptr) return send_part();
  if (is_loading_ || (!has_entries() && !must_announce_)) return false;
  if (next_ < parts_.log.first_index()) return drop();
  if (!has_entries()) return send_entries();
  if (parts_.log.weight_of(next_) > kReservedEntryBytes && reservation_ == nullptr) {
    reservation_ = parts_.flow.reserve_memory(shared_from_this());
    if (reservation_ == nullptr) return false;
  }
  const raft::LogEntry* const first = find(next_);
  if (first == nullptr) {
    load();
    return false;
  }
  if (!PeerFlow::needs_parts(first->data.size())) return send_entries();
  parcel_ = {uint64_t{parts_.envelope.group} + 1, encode(begin_message()), *first};
  return send_part();
}

void AppendStream::load() {
  struct Load {
    std::deque<raft::LogEntry> entries;
    Status status;
  };
  const raft::GroupLog& log = parts_.log;
  const uint64_t first = next_;
  uint64_t end = first + 1;
  while (end <= last_ && end < log.first_cached() &&
         log.bytes_from(first) - log.bytes_from(end + 1) <= kBytesPerLoad) {
    ++end;
  }
  const auto result = std::make_shared<Load>();
  const auto read = [result, first, end, &store = parts_.store, group = parts_.envelope.group] {
    for (uint64_t index = first; index < end && result->status.ok(); ++index) {
      Result<raft::LogEntry> entry = store.entry(group, index);
      result->status = entry.status();
      if (entry.ok()) result->entries.push_back(std::move(*entry));
    }
  };
  const auto take = [this, result, first, watched = weak_from_this()] {
    if (watched.expired()) return;
    is_loading_ = false;
    parts_.flow.schedule(shared_from_this());
    if (first != next_ || first < parts_.log.first_index()) return;
    loaded_ = std::move(result->entries);
    if (!result->status.ok()) drop(result->status);
  };
  is_loading_ = true;
  parts_.driver.run({Job::Kind::kLogRead, false, read, take});
}

raft::Message AppendStream::begin_message() {
  announce_ns_ = UINT64_MAX;
  must_announce_ = false;
  return {.type = raft::MessageType::kAppend,
          .to = parts_.envelope.to,
          .from = parts_.envelope.from,
          .term = parts_.envelope.term,
          .log_term = parts_.log.term_of(next_ - 1),
          .index = next_ - 1,
          .commit = parts_.commit};
}

std::string AppendStream::encode(const raft::Message& message) const {
  std::string payload = parts_.envelope.encode();
  message.append_to(&payload);
  return payload;
}

bool AppendStream::send_entries() {
  raft::Message message = begin_message();
  std::size_t bytes = 0;
  while (const raft::LogEntry* const entry = find(next_ + message.entries.size())) {
    bytes += raft::LogEntry::kHeaderBytes + entry->data.size();
    if (bytes > PeerFlow::kPartBytes && !message.entries.empty()) break;
    message.entries.push_back(*entry);
  }
  if (!parts_.flow.send(replication::Type::kRaft, encode(message))) return drop();
  move_to(next_ + message.entries.size());
  return has_entries();
}

bool AppendStream::send_part() {
  if (!parts_.flow.send_part(&parcel_)) return drop();
  if (parcel_.done_bytes == parcel_.body.data.size()) move_to(next_ + 1);
  return true;
}

}  // namespace ashlar::cluster
