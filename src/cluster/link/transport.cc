#include "cluster/link/transport.h"

#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <span>
#include <utility>
#include <vector>

namespace ashlar::cluster {
namespace {

constexpr std::size_t kMaximumUnsentBytes = std::size_t{16} << 20;
constexpr std::size_t kKeptSendBufferBytes = std::size_t{1} << 20;
constexpr int kLinkTimeoutTicks = 50;
constexpr uint64_t kYoungLinkTicks = 30;
// The key of a descriptor in epoll is its node, with this bit for an outgoing connection.
constexpr uint64_t kOutgoingKey = uint64_t{1} << 32;
constexpr uint64_t kWakerKey = 0;

}  // namespace

Transport::Transport(Dialer* dialer, Directory* directory, redis::Log log, Offload offload)
    : dialer_(*dialer),
      directory_(*directory),
      log_(std::move(log)),
      offload_(std::move(offload)) {}

Transport::~Transport() {
  for (const int descriptor : {poller_, waker_}) {
    if (descriptor >= 0) ::close(descriptor);
  }
}

// The waker is edge-triggered, so it never has to be read.
Status Transport::open() {
  poller_ = ::epoll_create1(EPOLL_CLOEXEC);
  waker_ = ::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  if (watch(EPOLL_CTL_ADD, waker_, EPOLLIN | EPOLLET, kWakerKey)) return {};
  return Status::io_error("the server has no file descriptor left");
}

void Transport::close() {
  incoming_.clear();
  outgoing_.clear();
}

bool Transport::watch(int operation, int descriptor, uint32_t events, uint64_t key) const {
  epoll_event event{events, {.u64 = key}};
  return ::epoll_ctl(poller_, operation, descriptor, &event) == 0;
}

void Transport::wake() const {
  ::eventfd_write(waker_, 1);
}

void Transport::wait(std::chrono::nanoseconds timeout) {
  const auto milliseconds = std::chrono::ceil<std::chrono::milliseconds>(timeout).count();
  const int count = ::epoll_wait(poller_, ready_.data(), static_cast<int>(ready_.size()),
                                 static_cast<int>(milliseconds));
  ready_count_ = static_cast<std::size_t>(std::max(count, 0));
}

void Transport::serve() {
  for (const epoll_event& event : std::span(ready_).first(std::exchange(ready_count_, 0))) {
    const auto node = static_cast<NodeId>(event.data.u64);
    if ((event.data.u64 & kOutgoingKey) == 0) {
      if (incoming_.contains(node)) read(node);
    } else if (event.events != EPOLLOUT) {
      end_outgoing(node, "the connection was closed");
    } else {
      write(node, outgoing_.at(node));
    }
  }
}

void Transport::tick() {
  std::vector<NodeId> silent;
  for (auto& [node, link] : incoming_) {
    if (++link.silent_ticks > kLinkTimeoutTicks) silent.push_back(node);
  }
  for (const NodeId node : silent) {
    end_incoming(node);
    directory_.note_silence(node);
  }
  for (auto& [node, link] : outgoing_) {
    ++link.age_ticks;
    if (link.is_full && ++link.full_ticks > kLinkTimeoutTicks)
      end_outgoing(node, "the peer takes no data");
    dial(node);
  }
}

void Transport::adopt(NodeId from, std::shared_ptr<Peer> peer, Receive receive) {
  if (incoming_.contains(from)) end_incoming(from);
  if (!watch(EPOLL_CTL_ADD, peer->stream->descriptor(), EPOLLIN, from)) return;
  incoming_[from] = {std::move(peer), std::move(receive)};
  read(from);
}

void Transport::read(NodeId from) {
  Incoming& link = incoming_.at(from);
  link.silent_ticks = 0;
  const Status status = link.peer->read_available(link.receive);
  if (status.ok()) return;
  if (!status.is(StatusCode::kIoError) && !status.is(StatusCode::kBusy)) {
    log_(LogLevel::kWarning, "cluster connection refused",
         {{"node", std::to_string(from)}, {"reason", std::string(status.message())}});
  }
  end_incoming(from);
  directory_.note_silence(from);
}

// A sender cannot tell that a proxy discards its bytes. The receiver can, and then both nodes dial
// again. Sparing young connections ends that exchange.
void Transport::end_incoming(NodeId from) {
  watch(EPOLL_CTL_DEL, incoming_.at(from).peer->stream->descriptor(), 0, from);
  incoming_.erase(from);
  const auto back = outgoing_.find(from);
  if (back == outgoing_.end() || !back->second.channel || back->second.age_ticks < kYoungLinkTicks)
    return;
  end_outgoing(from, "its connection to this node has ended");
  dial(from);
}

// Does nothing while the link is up and leads to the node's present address.
void Transport::dial(NodeId to) {
  Outgoing& link = outgoing_.at(to);
  if (link.is_dialing || dialer_.is_stopped()) return;
  const auto topology = directory_.topology();
  const NodeView* const node = topology->node(to);
  if (node == nullptr || node->entry.state == NodeState::kRemoved) return;
  if (link.channel && link.address == node->entry.address) return;
  if (link.channel) end_outgoing(to, "its address has changed");
  link.address = node->entry.address;
  link.is_dialing = true;
  const auto dialed = std::make_shared<Result<Dialer::Connection>>(Dialer::Connection());
  offload_([this, to, dialed] { *dialed = dialer_.dial(to, Purpose::kRaft); },
           [this, to, dialed] { take_dialed(to, *dialed); });
}

void Transport::take_dialed(NodeId to, Result<Dialer::Connection>& dialed) {
  Outgoing& link = outgoing_.at(to);
  link.is_dialing = false;
  directory_.note_reachable(to, dialed.ok());
  if (!dialed.ok()) return end_outgoing(to, dialed.status().message());
  link.peer = std::move(dialed->peer);
  link.peer->stream->fail_unless_acknowledged_within(link.peer->timeout);
  link.age_ticks = 0;
  const auto collect = [&link](std::string_view bytes) {
    link.bytes.append(bytes);
    return Status();
  };
  link.channel.emplace(collect, link.peer->out.count());
  link.outage_errors.clear();
  if (!watch(EPOLL_CTL_ADD, link.peer->stream->descriptor(), EPOLLRDHUP, kOutgoingKey | to))
    end_outgoing(to, "the connection cannot be watched");
}

void Transport::end_outgoing(NodeId to, std::string_view error) {
  Outgoing& link = outgoing_.at(to);
  if (link.peer != nullptr) watch(EPOLL_CTL_DEL, link.peer->stream->descriptor(), 0, 0);
  link.channel.reset();
  link.peer.reset();
  std::string().swap(link.bytes);
  link.written = 0;
  link.is_full = false;
  if (dialer_.is_stopped() || link.logged_error == error) return;
  // A proxy before a dead node ends the attempts in several ways, which alternate.
  constexpr std::size_t kMaximumOutageErrors = 16;
  if (link.outage_errors.size() == kMaximumOutageErrors) link.outage_errors.clear();
  if (!link.outage_errors.emplace(error).second) return;
  link.logged_error = error;
  log_(LogLevel::kWarning, "node unreachable",
       {{"node", std::to_string(to)}, {"error", link.logged_error}});
}

bool Transport::send(NodeId to, replication::Type type,
                     std::initializer_list<std::string_view> parts) {
  const auto [found, is_new] = outgoing_.try_emplace(to);
  if (is_new) dial(to);
  Outgoing& link = found->second;
  return link.channel && link.bytes.size() - link.written < kMaximumUnsentBytes &&
         link.channel->add(type, parts).ok();
}

void Transport::flush() {
  for (auto& [node, link] : outgoing_) {
    if (!link.is_full) write(node, link);
  }
}

void Transport::write(NodeId to, Outgoing& link) {
  if (!link.channel || !link.channel->flush().ok() || link.bytes.empty()) return;
  const net::Stream& stream = *link.peer->stream;
  const Result<std::size_t> sent =
      stream.try_write(std::string_view(link.bytes).substr(link.written));
  if (!sent.ok()) return end_outgoing(to, sent.status().message());
  link.full_ticks = 0;
  link.written += *sent;
  if (2 * link.written >= link.bytes.size()) link.bytes.erase(0, std::exchange(link.written, 0));
  const bool is_full = !link.bytes.empty();
  if (!is_full && link.bytes.capacity() > kKeptSendBufferBytes) link.bytes.shrink_to_fit();
  if (std::exchange(link.is_full, is_full) == is_full) return;
  watch(EPOLL_CTL_MOD, stream.descriptor(), EPOLLRDHUP | (is_full ? uint32_t{EPOLLOUT} : 0),
        kOutgoingKey | to);
}

}  // namespace ashlar::cluster
