#include "cluster/group/peer_flow.h"

#include <algorithm>

#include "replication/protocol.h"

namespace ashlar::cluster {
namespace {

constexpr std::size_t kMaximumPublicationBacklog = std::size_t{32} << 20;
constexpr int kAbandonedParcelTicks = 200;

}  // namespace

class PeerFlow::Publications final : public Source {
 public:
  explicit Publications(PeerFlow* flow) : flow_(*flow) {}

  void add(const raft::LogEntry& publication) {
    if (bytes_ > kMaximumPublicationBacklog) return;
    bytes_ += sizeof(Parcel) + publication.data.size();
    queue_.push_back({.body = publication});
  }

  bool send_next() override {
    if (queue_.empty()) return false;
    Parcel& first = queue_.front();
    const std::size_t size = first.body.data.size();
    if (!needs_parts(size)) {
      flow_.send(replication::Type::kPublish, first.body.data);
    } else if (flow_.send_part(&first) && first.done_bytes < size) {
      return true;
    }
    bytes_ -= sizeof(Parcel) + size;
    queue_.pop_front();
    return true;
  }

 private:
  PeerFlow& flow_;
  std::deque<Parcel> queue_;
  std::size_t bytes_ = 0;
};

PeerFlow::PeerFlow(GroupDriver* driver, NodeId node, uint64_t nonce)
    : driver_(*driver),
      node_(node),
      publications_(std::make_shared<Publications>(this)),
      last_transfer_(nonce) {}

PeerFlow::~PeerFlow() = default;

void PeerFlow::schedule(const std::shared_ptr<Source>& source) {
  if (!std::exchange(source->is_scheduled_, true)) sources_.push_back(source);
}

void PeerFlow::publish(const raft::LogEntry& publication) {
  publications_->add(publication);
  schedule(publications_);
}

void PeerFlow::pump() {
  while (true) {
    auto& queue = !awaiting_memory_.empty() && reservation_.expired() ? awaiting_memory_ : sources_;
    if (queue.empty() || !has_room()) return;
    const std::shared_ptr<Source> source = queue.front().lock();
    queue.pop_front();
    if (source == nullptr) continue;
    source->is_scheduled_ = false;
    if (source->send_next()) schedule(source);
  }
}

std::shared_ptr<void> PeerFlow::reserve_memory(const std::shared_ptr<Source>& source) {
  if (reservation_.expired()) {
    auto reservation = std::make_shared<char>();
    reservation_ = reservation;
    return reservation;
  }
  source->is_scheduled_ = true;
  awaiting_memory_.push_back(source);
  return nullptr;
}

bool PeerFlow::has_room() {
  return window_.bytes_under_way() < FlowWindow::kMinimumBytes ||
         window_.has_room(driver_.now_ns());
}

bool PeerFlow::send(replication::Type type, std::string_view payload) {
  if (!driver_.send(node_, type, {payload})) return false;
  count(payload.size());
  return true;
}

bool PeerFlow::send_part(Parcel* parcel) {
  if (parcel->done_bytes == 0) parcel->transfer = ++last_transfer_;
  std::string header;
  for (const uint64_t number : {parcel->stream, parcel->transfer, uint64_t{parcel->done_bytes}})
    append_varint(&header, number);
  if (parcel->done_bytes == 0) {
    append_varint(&header, parcel->body.data.size());
    append_varint(&header, parcel->body.term);
    append_prefixed(&header, parcel->head);
  }
  const std::string_view data =
      parcel->body.data.substr(parcel->done_bytes, window_.part_bytes(driver_.now_ns()));
  if (!driver_.send(node_, replication::Type::kPart, {header, data})) return false;
  parcel->done_bytes += data.size();
  count(data.size());
  return true;
}

void PeerFlow::count(std::size_t bytes) {
  window_.note_sent(bytes);
  if (window_.sent_bytes() - marked_bytes_ >= FlowWindow::kMinimumPartBytes) send_mark();
}

void PeerFlow::send_mark() {
  std::string mark;
  append_varint(&mark, window_.sent_bytes());
  append_varint(&mark, marked_bytes_ == window_.delivered_bytes() ? driver_.now_ns() : 0);
  marked_bytes_ = window_.sent_bytes();
  if (!driver_.send(node_, replication::Type::kMark, {mark})) window_.note_loss();
}

void PeerFlow::take_echo(std::string_view payload) {
  ByteReader in(payload);
  const uint64_t bytes = in.varint();
  const uint64_t idle_ns = in.varint();
  if (!in.ok() || bytes > marked_bytes_) return;
  const uint64_t now_ns = driver_.now_ns();
  if (window_.note_delivered(bytes, now_ns) && idle_ns != 0)
    window_.note_round_trip(now_ns - idle_ns);
}

// A mark or its echo may have been lost. On an idle link, the mark measures the round trip.
void PeerFlow::tick() {
  if (window_.bytes_under_way() > 0) send_mark();
}

std::optional<Parcel> ParcelAssembler::add(std::string_view payload) {
  ByteReader in(payload);
  const uint64_t stream = in.varint();
  const uint64_t transfer = in.varint();
  const uint64_t offset = in.varint();
  if (offset == 0) {
    const uint64_t size = in.varint();
    const uint64_t term = in.varint();
    const std::string_view head = in.prefixed();
    if (!in.ok() || size > replication::kLargestPayloadBytes) return std::nullopt;
    Unfinished& begun = streams_[stream] = {{stream, std::string(head), {.term = term}, transfer}};
    begun.data = begun.parcel.body.allocate(size);
  }
  const auto found = streams_.find(stream);
  if (!in.ok() || found == streams_.end()) return std::nullopt;
  Parcel& parcel = found->second.parcel;
  const std::string_view data = in.bytes(in.left());
  if (transfer != parcel.transfer || offset != parcel.done_bytes ||
      data.size() > parcel.body.data.size() - offset) {
    return std::nullopt;
  }
  parcel.done_bytes += data.copy(found->second.data + offset, data.size());
  found->second.idle_ticks = 0;
  if (parcel.done_bytes < parcel.body.data.size()) return std::nullopt;
  return std::move(streams_.extract(found).mapped().parcel);
}

void ParcelAssembler::tick() {
  for (auto& [stream, unfinished] : streams_) ++unfinished.idle_ticks;
  std::erase_if(streams_,
                [](const auto& each) { return each.second.idle_ticks > kAbandonedParcelTicks; });
}

}  // namespace ashlar::cluster
