#include "cluster/link/call_hub.h"

#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

#include "net/socket.h"
#include "server/state/client_registry.h"

namespace ashlar::cluster {
namespace {

constexpr std::size_t kCallHeaderBytes = 13;
constexpr std::size_t kCallReadBytes = std::size_t{64} << 10;
constexpr std::size_t kKeptCallBufferBytes = std::size_t{256} << 10;
// A callee reads no further calls while it has this much to send.
constexpr std::size_t kMaximumReplyBacklog = std::size_t{4} << 20;
constexpr std::chrono::milliseconds kCallTick{500};
// Ticks are counted, so that a pause of this process breaks no connection.
constexpr int kSilentCallTicks = 5;

void recycle_call_buffer(std::string* buffer) {
  buffer->capacity() > kKeptCallBufferBytes ? std::string().swap(*buffer) : buffer->clear();
}

}  // namespace

class CallHub::Link final : public net::SocketEvents, public std::enable_shared_from_this<Link> {
 public:
  enum class Kind : unsigned char { kOutgoing, kIncoming, kLocal };

  Link(CallHub* hub, Kind kind) : hub_(*hub), kind_(kind) {}

  void connect(const net::Accepted& connection) {
    connection.session != nullptr
        ? socket_.emplace(hub_.loop_, connection.descriptor, connection.session)
        : socket_.emplace(hub_.loop_, connection.descriptor);
    if (is_closed_) return socket_.reset();
    was_connected_ = true;
    silent_ticks_ = 0;
    flush();
  }
  // Frames that are added in one round of the loop share a system call.
  void send(Frame frame, uint64_t number, std::string_view payload) {
    if (is_closed_ || hub_.is_stopped_) return;
    append_fixed(&output_, static_cast<uint32_t>(payload.size()));
    output_.push_back(static_cast<char>(frame));
    append_fixed(&output_, number);
    output_.append(payload);
    if (std::exchange(is_flush_posted_, true)) return;
    hub_.loop_.post([self = shared_from_this()] {
      self->is_flush_posted_ = false;
      self->flush();
    });
  }
  // False if it is broken. A callee is silent until it has received something, since the caller's
  // handshake would swallow the bytes.
  bool tick() {
    if (kind_ == Kind::kLocal) return true;
    if (output_.empty() && (kind_ == Kind::kOutgoing || has_received_))
      send(Frame::kHeartbeat, 0, {});
    return ++silent_ticks_ <= kSilentCallTicks;
  }
  // False if it was closed already.
  bool close() {
    if (socket_) socket_->close();
    socket_.reset();
    *is_gone = true;
    return !std::exchange(is_closed_, true);
  }
  bool is_backlogged() const {
    return !is_closed_ && output_.size() - sent_ > kMaximumReplyBacklog;
  }
  bool was_connected() const { return was_connected_ || kind_ == Kind::kLocal; }

  const std::shared_ptr<std::atomic<bool>> is_gone = std::make_shared<std::atomic<bool>>(false);

 private:
  void on_readable() override {
    is_reading_ = false;
    if (is_closed_ || !socket_) return;
    thread_local std::vector<char> buffer(kCallReadBytes);
    const std::optional<net::Socket::Received> received = socket_->read(buffer);
    if (!received || received->has_ended) return on_failure();
    if (received->bytes > 0) {
      silent_ticks_ = 0;
      has_received_ = true;
      input_.append(buffer.data(), received->bytes);
      take_frames();
    }
    read_if_wanted();
  }
  void on_writable() override {
    awaits_writable_ = false;
    if (kind_ == Kind::kIncoming) silent_ticks_ = 0;
    flush();
  }
  void on_failure() override {
    if (!is_closed_) hub_.close(shared_from_this());
  }

  void take_frames() {
    std::string_view rest = input_;
    while (rest.size() >= kCallHeaderBytes && !is_closed_) {
      ByteReader in(rest);
      const auto length = in.fixed<uint32_t>();
      const auto frame = static_cast<Frame>(in.fixed<uint8_t>());
      const Caller from{shared_from_this(), in.fixed<uint64_t>()};
      if (in.left() < length) break;
      hub_.take_frame(frame, from, in.bytes(length));
      rest.remove_prefix(kCallHeaderBytes + length);
    }
    rest.empty() ? recycle_call_buffer(&input_)
                 : static_cast<void>(input_.erase(0, input_.size() - rest.size()));
  }
  void flush() {
    const bool had_backlog = is_backlogged();
    write();
    if (had_backlog && !is_backlogged()) hub_.hooks_.drained();
  }
  void write() {
    if (kind_ == Kind::kLocal) {
      input_.swap(output_);
      return take_frames();
    }
    if (!socket_) return;
    if (!awaits_writable_ && !output_.empty()) {
      const auto sent = socket_->write(std::string_view(output_).substr(sent_));
      if (!sent) return on_failure();
      sent_ += *sent;
      awaits_writable_ = sent_ < output_.size();
      if (awaits_writable_) socket_->wait_until_writable(shared_from_this());
      if (2 * sent_ >= output_.size()) output_.erase(0, std::exchange(sent_, 0));
      if (output_.empty()) recycle_call_buffer(&output_);
    }
    read_if_wanted();
  }
  void read_if_wanted() {
    if (!socket_ || is_reading_) return;
    if (kind_ == Kind::kIncoming && is_backlogged()) return;
    is_reading_ = true;
    socket_->wait_until_readable(shared_from_this());
  }

  CallHub& hub_;
  const Kind kind_;
  std::optional<net::Socket> socket_;  // while it is connected
  std::string input_;
  std::string output_;
  std::size_t sent_ = 0;  // of output_
  int silent_ticks_ = 0;
  bool was_connected_ = false;
  bool has_received_ = false;
  bool is_flush_posted_ = false;
  bool is_reading_ = false;
  bool awaits_writable_ = false;
  bool is_closed_ = false;
};

void CallHub::Caller::send(Frame frame, std::string_view payload) const {
  link->send(frame, number, payload);
}

bool CallHub::Caller::is_backlogged() const {
  return link->is_backlogged();
}

std::shared_ptr<const std::atomic<bool>> CallHub::Caller::is_gone() const {
  return link->is_gone;
}

CallHub::CallHub(net::EventLoop* loop, Dialer* dialer, WorkerPool* dialing, Hooks hooks)
    : loop_(*loop), dialer_(*dialer), dialing_(*dialing), hooks_(std::move(hooks)) {}

CallHub::~CallHub() = default;

uint64_t CallHub::call(NodeId node, Frame frame, std::string_view payload, Deadline deadline,
                       Listener listener) {
  if (is_stopped_) {
    listener(Event::kNotSent, {});
    return 0;
  }
  const std::shared_ptr<Link>& link = link_to(node);
  link->send(frame, ++last_number_, payload);
  pending_.emplace_hint(pending_.end(), last_number_,
                        Pending{link, std::move(listener), redis::steady_ns() + deadline.timeout_ns,
                                std::move(deadline.may_go_on)});
  return last_number_;
}

void CallHub::cancel(uint64_t number, std::string_view payload) {
  if (const auto found = pending_.find(number); found != pending_.end())
    found->second.link->send(Frame::kCancel, number, payload);
}

const std::shared_ptr<CallHub::Link>& CallHub::link_to(NodeId node) {
  std::shared_ptr<Link>& link = outgoing_[node];
  if (link != nullptr) return link;
  const bool is_local = node == hooks_.self();
  link = std::make_shared<Link>(this, is_local ? Link::Kind::kLocal : Link::Kind::kOutgoing);
  links_.push_back(link);
  if (!is_local) dial(node, link);
  if (!std::exchange(is_ticking_, true)) loop_.post_after(kCallTick, [this] { tick(); });
  return link;
}

void CallHub::dial(NodeId node, const std::shared_ptr<Link>& link) {
  dialing_.submit([this, node, link] {
    net::Accepted connection;
    if (const auto dialed = dialer_.dial(node, Purpose::kCalls); dialed.ok()) {
      connection.descriptor = dialed->peer->stream->duplicate().value_or(-1);
      connection.session = dialed->peer->stream->session();
    }
    post([this, link, connection] {
      if (is_stopped_) return static_cast<void>(::close(connection.descriptor));
      connection.descriptor < 0 ? close(link) : link->connect(connection);
    });
  });
}

void CallHub::adopt(net::Accepted connection) {
  post([this, connection = std::move(connection)] {
    if (is_stopped_) return static_cast<void>(::close(connection.descriptor));
    links_.push_back(std::make_shared<Link>(this, Link::Kind::kIncoming));
    if (!std::exchange(is_ticking_, true)) loop_.post_after(kCallTick, [this] { tick(); });
    std::shared_ptr(links_.back())->connect(connection);
  });
}

void CallHub::take_frame(Frame frame, const Caller& from, std::string_view payload) {
  if (frame == Frame::kTransaction || frame == Frame::kForward || frame == Frame::kCommand ||
      frame == Frame::kCancel)
    return hooks_.receive(frame, from, payload);
  const auto found = pending_.find(from.number);
  if (found == pending_.end() || found->second.link != from.link) return;
  if (frame == Frame::kProgress) return found->second.listener(Event::kProgress, payload);
  if (frame == Frame::kReply) pending_.extract(found).mapped().listener(Event::kReply, payload);
}

void CallHub::close(const std::shared_ptr<Link>& link) {
  if (!link->close()) return;
  std::erase(links_, link);
  std::erase_if(outgoing_, [&](const auto& each) { return each.second == link; });
  std::vector<Listener> listeners;
  std::erase_if(pending_, [&](const auto& each) {
    if (each.second.link == link) listeners.push_back(each.second.listener);
    return each.second.link == link;
  });
  for (const Listener& listener : listeners)
    listener(link->was_connected() ? Event::kNoAnswer : Event::kNotSent, {});
  hooks_.closed(link.get());
}

void CallHub::tick() {
  for (const std::shared_ptr<Link>& link : std::vector(links_)) {
    if (!link->tick()) close(link);
  }
  const uint64_t now_ns = redis::steady_ns();
  std::vector<Listener> listeners;
  std::erase_if(pending_, [&](const auto& each) {
    const Pending& late = each.second;
    if (now_ns < late.deadline_ns || (late.may_go_on && late.may_go_on())) return false;
    late.link->send(Frame::kCancel, each.first, {});
    listeners.push_back(late.listener);
    return true;
  });
  for (const Listener& listener : listeners) listener(Event::kNoAnswer, {});
  loop_.post_after(kCallTick, [this] { tick(); });
}

void CallHub::post(std::function<void()> task) {
  {
    const Locked lock(mutex_);
    if (!is_stopped_) {
      if (tasks_.empty()) loop_.post([this] { run_tasks(); });
      tasks_.push_back(std::move(task));
      return;
    }
  }
  task();
}

void CallHub::run_tasks() {
  std::vector<std::function<void()>> tasks;
  {
    const Locked lock(mutex_);
    tasks.swap(tasks_);
  }
  for (const auto& task : tasks) task();
}

void CallHub::stop() {
  {
    const Locked lock(mutex_);
    is_stopped_ = true;
  }
  run_tasks();
  for (const std::shared_ptr<Link>& link : std::vector(links_)) close(link);
}

}  // namespace ashlar::cluster
