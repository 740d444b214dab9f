#include "web/http_connection.h"

#include <utility>
#include <vector>

namespace ashlar::web {
namespace {

constexpr std::size_t kHttpReadBytes = std::size_t{64} << 10;
// For a head; and for a body or a response, before the allowance for its size.
constexpr std::chrono::seconds kTransferTime{5};
constexpr std::size_t kSlowestBytesPerSecond = std::size_t{256} << 10;
// Longer than the usual intervals of Prometheus's scrapes.
constexpr std::chrono::seconds kKeepAliveTime{75};
constexpr std::chrono::seconds kHttpLingerTime{2};

std::string_view plain_http_refusal() {
  static const HttpResponse kResponse =
      HttpResponse::error(HttpStatus::kBadRequest, "this port requires TLS; use https://");
  static const std::string kBytes = kResponse.head(false) + kResponse.body;
  return kBytes;
}

}  // namespace

HttpConnection::HttpConnection(net::EventLoop& loop, const net::Accepted& accepted,
                               const net::TlsContext* tls, Owner& owner)
    : loop_(loop),
      owner_(owner),
      socket_(loop, accepted.descriptor, tls, plain_http_refusal()),
      address_(accepted.address) {}

void HttpConnection::enter(Phase phase) {
  phase_ = phase;
  phase_begun_ = Clock::now();
}

std::size_t HttpConnection::memory_bytes() const {
  const std::size_t received = parser_ == nullptr ? 0 : parser_->request().body.size();
  return received + working_bytes_ + output_.size();
}

Clock::duration HttpConnection::time_allowed() const {
  if (phase_ == Phase::kIdle) return kKeepAliveTime;
  if (phase_ == Phase::kLingering) return kHttpLingerTime;
  const std::size_t moved = phase_ == Phase::kSending ? sent_bytes_ : memory_bytes();
  return kTransferTime + std::chrono::seconds(moved / kSlowestBytesPerSecond);
}

void HttpConnection::check_deadline(Clock::time_point now) {
  if (is_working() || now - phase_begun_ < time_allowed()) return;
  if (!is_receiving()) return close();
  refuse(HttpResponse::error(HttpStatus::kRequestTimeout, "the request was sent too slowly"));
}

void HttpConnection::evict(std::string_view reason) {
  if (!is_receiving()) return close();
  refuse(HttpResponse::error(HttpStatus::kUnavailable, reason));
}

void HttpConnection::close() {
  if (std::exchange(phase_, Phase::kClosed) == Phase::kClosed) return;
  socket_.close();
  owner_.on_closed(*this);
}

void HttpConnection::on_readable() {
  awaits_readable_ = false;
  if (phase_ == Phase::kClosed) return;
  thread_local std::vector<char> buffer(kHttpReadBytes);
  const std::optional<net::Socket::Received> received = socket_.read(buffer);
  has_input_ended_ = !received || received->has_ended;
  if (received && parser_ != nullptr) parser_->append({buffer.data(), received->bytes});
  if (const auto exchange = exchange_.lock()) exchange->has_client_left = has_input_ended_;
  if (phase_ == Phase::kLingering && has_input_ended_) return close();
  parse();
}

// Reading goes on during the work, to notice a client that leaves.
void HttpConnection::read_if_wanted() {
  if (phase_ == Phase::kClosed || awaits_readable_ || has_input_ended_) return;
  if (parser_ != nullptr && parser_->unparsed_bytes() > kLargestHeadBytes) return;
  awaits_readable_ = true;
  socket_.wait_until_readable(shared_from_this());
}

void HttpConnection::parse() {
  if (phase_ == Phase::kIdle && parser_->unparsed_bytes() > 0) enter(Phase::kHead);
  while (is_receiving()) {
    const HttpParser::Event event = parser_->advance();
    if (event == HttpParser::Event::kNeedsMore) break;
    if (event == HttpParser::Event::kHead) admit();
    if (event == HttpParser::Event::kRequest) start_work();
    if (event == HttpParser::Event::kRefused) refuse(parser_->refusal());
  }
  if (phase_ == Phase::kIdle && has_input_ended_ && parser_->unparsed_bytes() == 0) close();
  if (is_receiving() && has_input_ended_)
    refuse(HttpResponse::error(HttpStatus::kBadRequest, "the request is incomplete"));
  if (phase_ == Phase::kBody) owner_.on_growth(*this);
  read_if_wanted();
}

void HttpConnection::admit() {
  admission_ = owner_.admit(parser_->request());
  if (admission_.response && parser_->has_body()) return refuse(*admission_.response);
  parser_->allow_body(admission_.most_body_bytes);
  enter(Phase::kBody);
  if (!parser_->has_body() || !parser_->request().field("expect")) return;
  if (parser_->is_body_too_large()) return;
  output_.append("HTTP/1.1 100 Continue\r\n\r\n");
  flush();
}

void HttpConnection::start_work() {
  const auto exchange = std::make_shared<Exchange>();
  exchange->request = parser_->take_request();
  keeps_alive_ = exchange->request.keeps_alive;
  wants_only_head_ = exchange->request.method == "HEAD";
  if (admission_.response) return send(*admission_.response);
  if (!owner_.may_start_work(admission_.has_priority)) return send(busy_response());
  enter(Phase::kWorking);
  working_bytes_ = exchange->request.body.size();
  exchange_ = exchange;
  exchange->address = address_;
  exchange->has_client_left = has_input_ended_;
  exchange->respond = [&loop = loop_, connection = weak_from_this()](HttpResponse response) {
    loop.post([connection, response = std::move(response)] {
      const auto self = connection.lock();
      if (self != nullptr && self->is_working()) self->send(response);
    });
  };
  std::exchange(admission_.handle, nullptr)(exchange);
}

// What follows in the input cannot be told from the rest of this request.
void HttpConnection::refuse(const HttpResponse& response) {
  wants_only_head_ = parser_->request().method == "HEAD";
  keeps_alive_ = false;
  const std::unique_ptr<HttpParser> parser = std::move(parser_);  // it may own the response
  send(response);
}

void HttpConnection::send(const HttpResponse& response) {
  enter(Phase::kSending);
  working_bytes_ = 0;
  output_.append(response.head(keeps_alive_));
  if (!wants_only_head_) output_.append(response.body);
  admission_.response.reset();  // after its last use: it may be `response`
  flush();
  if (phase_ == Phase::kSending) owner_.on_growth(*this);
}

void HttpConnection::on_writable() {
  awaits_writable_ = false;
  if (phase_ != Phase::kClosed) flush();
}

void HttpConnection::flush() {
  if (awaits_writable_) return;
  const std::optional<std::size_t> sent =
      socket_.write(std::string_view(output_).substr(sent_bytes_));
  if (!sent) return close();
  sent_bytes_ += *sent;
  if (sent_bytes_ < output_.size()) {
    awaits_writable_ = true;
    return socket_.wait_until_writable(shared_from_this());
  }
  std::string().swap(output_);
  sent_bytes_ = 0;
  if (phase_ == Phase::kSending) finish_response();
}

void HttpConnection::finish_response() {
  if (keeps_alive_) {
    enter(Phase::kIdle);
    // Other connections get a turn between pipelined requests.
    return loop_.post([self = shared_from_this()] { self->parse(); });
  }
  if (has_input_ended_) return close();
  // Closing a socket with unread input resets it, and the client might lose the response.
  enter(Phase::kLingering);
  parser_.reset();
  socket_.end_output();
  read_if_wanted();
}

HttpResponse busy_response() {
  return HttpResponse::error(HttpStatus::kUnavailable,
                             "too many requests are in progress; try again");
}

}  // namespace ashlar::web
