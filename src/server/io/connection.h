// One client's socket and buffers, and the decision what to do next.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "net/socket.h"
#include "net/tls.h"
#include "server/io/client_memory.h"
#include "server/io/output_queue.h"
#include "server/io/request_buffer.h"
#include "server/io/split_pipeline.h"
#include "server/run/executor.h"
#include "server/run/writer.h"
#include "server/state/gauge_share.h"

namespace ashlar::redis {

// What the connections of one event loop share.
struct ConnectionContext {
  ServerState& server;
  net::EventLoop& loop;
  Executor& executor;
  Parking& parking;
  PubSub& pubsub;
  ClientMemory& memory;
  // Sends a client to its destination. It comes back with a Notice.
  std::function<void(const ClientPointer& client)> dispatch;
  // The connection has ended, and no other thread holds its client.
  std::function<void(uint64_t client_id)> forget;
  // For TLS clients on a plain port.
  net::TlsContext::Reporter report_handshake;
};

// Backpressure: requests do not run while many replies are unsent, and the socket is not read while
// many requests have not run. The exception is a client that has stopped reading, as one does that
// writes a whole pipeline first. Its requests are buffered, up to the client memory.
//
// Threads: its event loop.
class Connection final : public net::SocketEvents, public std::enable_shared_from_this<Connection> {
 public:
  // Takes over the descriptor in the client's record.
  Connection(const ConnectionContext& context, ClientPointer client);

  Client& client() { return *client_; }

  // Runs, sends and reads whatever can be now.
  void advance();
  // Call advance() afterwards.
  void receive(Notice& notice);
  // Once a second: timeouts, and the buffers of an idle client.
  void tick(uint64_t now_ns);
  // Takes no more requests, and closes once the replies so far are sent.
  void stop();
  // Closes at once.
  void abort();
  // The same after the loop has stopped: no further request runs.
  void discard();

 private:
  void on_readable() override;
  void on_writable() override;
  void on_failure() override { abort(); }

  // False if it has closed the connection instead.
  bool has_room_for_message();
  void release_pushes();
  void count_lookups();
  void count_replies();
  void serve();
  bool try_split();
  void serve_split();
  // Whether another thread holds the client or one of its parts.
  bool is_busy() const { return is_away_ || (split_ != nullptr && split_->has_parts_away()); }
  bool take_requests();
  bool only_reads() const;
  void lose_output();
  bool has_work() const;
  bool is_paused() const;
  void flush();
  void watch_for_stall();
  void read_if_wanted();
  void note_hang_up();
  void linger();
  void describe_session();
  void account();
  void close();
  void finish_closed();
  void end();

  const ConnectionContext& context_;
  const ClientPointer client_;
  net::Socket socket_;
  RequestBuffer input_;
  OutputQueue output_;
  // [TRACK-2] Invalidations wait here while another thread may add replies.
  std::string held_pushes_;
  GaugeShare watching_{&context_.server.gauges.watching_clients};
  GaugeShare subscribed_{&context_.server.gauges.subscribed_clients};
  bool holds_pushes_ = false;
  // In a cluster. The client stays on the loop, and its later requests wait.
  std::unique_ptr<SplitPipeline> split_;
  // For request_latencies: when the first unparsed byte and the client's requests were received.
  uint64_t input_ns_ = 0;
  uint64_t requests_ns_ = 0;
  std::size_t counted_requests_ = 0;
  std::size_t planned_requests_ = 0;  // those before it need not be considered for a split again
  // As of when the loop last held the client.
  std::size_t session_bytes_ = 0;
  std::size_t argument_count_ = 0;  // of its next request

  bool is_away_ = false;     // another thread holds the client
  bool is_waiting_ = false;  // and it is in a blocking command
  bool is_reading_ = false;
  bool awaits_writable_ = false;
  bool has_turn_posted_ = false;
  bool has_stall_timer_ = false;
  bool is_stalled_ = false;  // it has not read its replies for a while
  bool has_input_ended_ = false;
  bool has_lost_output_ = false;  // replies are discarded
  bool is_stopping_ = false;
  bool is_lingering_ = false;
  bool is_closed_ = false;
};

}  // namespace ashlar::redis
