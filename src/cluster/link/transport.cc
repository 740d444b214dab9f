#include "cluster/link/transport.h"

#include <pthread.h>

#include <condition_variable>
#include <optional>
#include <thread>
#include <utility>

#include "base/mutex.h"

namespace ashlar::cluster {

class Transport::Link {
 public:
  Link(Dialer* dialer, Directory* directory, NodeId node, const redis::Log* log)
      : dialer_(*dialer), directory_(*directory), node_(node), log_(*log), thread_([this] {
          work();
        }) {}

  ~Link() {
    {
      const Locked lock(mutex_);
      is_stopping_ = true;
    }
    changed_.notify_one();
    thread_.join();
  }

  bool send(replication::Type type, std::initializer_list<std::string_view> parts) {
    const Locked lock(mutex_);
    return channel_ && unsent_.size() < kMostUnsentBytes && channel_->add(type, parts).ok();
  }

  void flush() {
    const Locked lock(mutex_);
    if (!channel_ || !channel_->flush().ok() || unsent_.empty() || is_writing_) return;
    // After an error the thread's write fails as well.
    unsent_.erase(0, peer_->stream->write_some(unsent_));
    if (unsent_.empty()) return;
    is_writing_ = true;
    changed_.notify_one();
  }

 private:
  static constexpr std::size_t kMostUnsentBytes = std::size_t{8} << 20;
  static constexpr std::chrono::milliseconds kRedialPause{100};

  void work() {
    pthread_setname_np(pthread_self(), "ashlar-peer-out");
    std::string logged;
    for (bool goes_on = true; goes_on;) {
      Result<Dialer::Connection> connection = dialer_.dial(node_, Purpose::kRaft);
      directory_.note_reachable(node_, connection.ok());
      const Status ended = connection.ok() ? write_to(connection->peer.get()) : connection.status();
      if (dialer_.is_stopped() || ended.is(StatusCode::kNotFound)) return;
      if (std::exchange(logged, ended.message()) != ended.message()) {
        log_(LogLevel::kWarning, "node unreachable",
             {{"node", std::to_string(node_)}, {"error", logged}});
      }
      UniqueLock lock(mutex_);
      goes_on = !changed_.wait_for(lock.native(), kRedialPause,
                                   [this]() ASHLAR_REQUIRES(mutex_) { return is_stopping_; });
    }
  }

  Status write_to(Peer* peer) {
    peer->stream->fail_unless_acknowledged_within(peer->timeout);
    UniqueLock lock(mutex_);
    peer_ = peer;
    channel_.emplace(
        [this](std::string_view bytes) ASHLAR_REQUIRES(mutex_) {
          unsent_.append(bytes);
          return Status();
        },
        peer->out.count());
    Status written;
    while (written.ok() && !is_stopping_) {
      changed_.wait(lock.native(),
                    [this]() ASHLAR_REQUIRES(mutex_) { return is_writing_ || is_stopping_; });
      const std::string bytes = std::exchange(unsent_, {});
      lock.unlock();
      written = peer->stream->write(bytes, peer->timeout);
      lock.lock();
      is_writing_ = !unsent_.empty();
    }
    channel_.reset();
    std::string().swap(unsent_);
    is_writing_ = false;
    return written;
  }

  Dialer& dialer_;
  Directory& directory_;
  const NodeId node_;
  const redis::Log& log_;
  Mutex mutex_;
  std::condition_variable changed_;
  std::optional<replication::ChannelWriter> channel_
      ASHLAR_GUARDED_BY(mutex_);                    // into unsent_; set while it is connected
  Peer* peer_ ASHLAR_GUARDED_BY(mutex_) = nullptr;  // valid with channel_
  std::string unsent_ ASHLAR_GUARDED_BY(mutex_);
  bool is_writing_ ASHLAR_GUARDED_BY(mutex_) = false;  // the thread has the socket
  bool is_stopping_ ASHLAR_GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

Transport::Transport(Dialer* dialer, Directory* directory, NodeId self, redis::Log log)
    : dialer_(*dialer), directory_(*directory), self_(self), log_(std::move(log)) {}

Transport::~Transport() = default;

Transport::Link& Transport::link_to(NodeId node) {
  std::unique_ptr<Link>& link = links_[node];
  if (link == nullptr) link = std::make_unique<Link>(&dialer_, &directory_, node, &log_);
  return *link;
}

bool Transport::send(NodeId to, replication::Type type,
                     std::initializer_list<std::string_view> parts) {
  const Locked lock(mutex_);
  // A link ends for good once its node is unknown, which has to mean removed.
  if (!links_.contains(to) && directory_.topology()->node(to) == nullptr) return false;
  return link_to(to).send(type, parts);
}

void Transport::broadcast(replication::Type type, std::string_view payload) {
  const auto topology = directory_.topology();
  for (const auto& [id, node] : topology->nodes) {
    if (id != self_ && node.entry.state != NodeState::kRemoved) send(id, type, {payload});
  }
  flush();
}

void Transport::flush() {
  const Locked lock(mutex_);
  for (const auto& [node, link] : links_) link->flush();
}

}  // namespace ashlar::cluster
