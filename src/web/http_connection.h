// One client of the HTTP server.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "net/listener.h"
#include "net/socket.h"
#include "web/http_parser.h"

namespace ashlar::web {

using Clock = std::chrono::steady_clock;

// A complete request on its way to a response.
struct Exchange {
  HttpRequest request;
  std::string address;  // the client's "host:port"
  // Call it once, from any thread.
  std::function<void(HttpResponse response)> respond;
  // The client has closed the connection, or at least its own half.
  std::atomic<bool> has_client_left{false};
};

// What a request's head entitles it to.
struct Admission {
  // If set, the body is not read and `handle` is not called.
  std::optional<HttpResponse> response{};
  std::size_t most_body_bytes = 0;
  // Runs on the event loop, so it must not wait.
  std::function<void(const std::shared_ptr<Exchange>& exchange)> handle{};
  bool has_priority = false;  // some connections are reserved for such requests
};

// For a request that finds no free worker.
HttpResponse busy_response();

// Serves one request at a time. Each phase but kWorking has a deadline, which only the size of a
// body moves.
//
// Threads: the event loop's.
class HttpConnection final : public net::SocketEvents,
                             public std::enable_shared_from_this<HttpConnection> {
 public:
  class Owner {
   public:
    virtual ~Owner() = default;
    virtual Admission admit(const HttpRequest& head) = 0;
    virtual bool may_start_work(bool has_priority) const = 0;
    // The connection's memory has grown. The owner may evict any connection that is not working.
    virtual void on_growth(HttpConnection& connection) = 0;
    virtual void on_closed(HttpConnection& connection) = 0;
  };

  HttpConnection(net::EventLoop& loop, const net::Accepted& accepted, const net::TlsContext* tls,
                 Owner& owner);

  void on_readable() override;
  void on_writable() override;
  void on_failure() override { close(); }

  void check_deadline(Clock::time_point now);
  // Answers 503 if it is receiving a request, and drops what it holds.
  void evict(std::string_view reason);
  void close();

  bool is_receiving() const { return phase_ == Phase::kHead || phase_ == Phase::kBody; }
  bool is_working() const { return phase_ == Phase::kWorking; }
  Clock::time_point phase_begun() const { return phase_begun_; }
  // Of the request's or the response's body.
  std::size_t memory_bytes() const;

 private:
  enum class Phase { kIdle, kHead, kBody, kWorking, kSending, kLingering, kClosed };

  void enter(Phase phase);
  Clock::duration time_allowed() const;
  void read_if_wanted();
  void parse();
  void admit();
  void start_work();
  void refuse(const HttpResponse& response);
  void send(const HttpResponse& response);
  void flush();
  void finish_response();

  net::EventLoop& loop_;
  Owner& owner_;
  net::Socket socket_;
  const std::string address_;
  Phase phase_ = Phase::kHead;
  Clock::time_point phase_begun_ = Clock::now();
  bool awaits_readable_ = false;
  bool awaits_writable_ = false;
  bool has_input_ended_ = false;

  std::unique_ptr<HttpParser> parser_ = std::make_unique<HttpParser>();  // null after a refusal
  Admission admission_;
  std::weak_ptr<Exchange> exchange_;
  std::size_t working_bytes_ = 0;
  bool keeps_alive_ = false;
  bool wants_only_head_ = false;
  std::string output_;
  std::size_t sent_bytes_ = 0;  // of output_
};

}  // namespace ashlar::web
