// Splits a connection's bytes into HTTP/1.1 requests.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

#include "web/http_message.h"

namespace ashlar::web {

// Of the request line and the fields together; also of a chunk's size line and of the trailer.
inline constexpr std::size_t kLargestHeadBytes = std::size_t{32} << 10;

// Threads: one at a time.
class HttpParser {
 public:
  enum class Event {
    kNeedsMore,
    kHead,     // request() lacks only the body. Call allow_body() or give up.
    kRequest,  // call take_request()
    kRefused,  // send refusal() and close the connection
  };

  HttpParser();
  ~HttpParser();

  void append(std::string_view bytes) { input_.append(bytes); }
  // Parses up to the next event. Not after kRefused.
  Event advance();

  const HttpRequest& request() const;
  void allow_body(std::size_t most_bytes);
  // Whether the head announces a body.
  bool has_body() const;
  // Whether it announces a larger one than is allowed.
  bool is_body_too_large() const;
  // Also begins the next request.
  HttpRequest take_request();
  const HttpResponse& refusal() const { return refusal_; }

  std::size_t unparsed_bytes() const { return input_.size(); }

 private:
  class Message;

  Event parse(std::string_view* rest);
  Event check_head();
  Event refuse(HttpStatus status, std::string_view message);

  std::unique_ptr<Message> message_;
  std::string input_;
  HttpResponse refusal_;
};

}  // namespace ashlar::web
