// A connection's input, from the socket to parsed requests.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "commands/core/command_table.h"
#include "resp/request_parser.h"
#include "server/run/client.h"

namespace ashlar::redis {

// Has two parts, so that it can receive while another thread runs requests that are views of it.
//
// Threads: the connection's event loop.
class RequestBuffer {
 public:
  void append(std::string_view bytes) { received_.append(bytes); }

  // Replaces the client's requests, which have all run, by the next ones. They may be none.
  void parse(const CommandTable& commands, const RequestLimits& limits, Client* client);
  // Not empty once the input is malformed. The requests before that point are still given.
  const std::string& error() const { return parser_.error(); }
  // Whether parse() may find another request.
  bool has_unparsed() const {
    return !received_.empty() || (!needs_more_ && parsed_ < input_.size());
  }

  std::size_t unparsed_bytes() const { return received_.size() + input_.size() - parsed_; }
  std::size_t memory_bytes() const;
  // Frees the buffers that are empty. The client's requests must have run.
  void release();

 private:
  void parse_input(const CommandTable& commands, const RequestLimits& limits, Client* client);

  std::string received_;  // after input_
  std::string input_;
  std::size_t parsed_ = 0;
  bool needs_more_ = false;  // input_ ends in an incomplete request
  RequestParser parser_;
};

// What a buffer counts against the client memory. Capacity that was never touched is not resident.
std::size_t resident_bytes(const std::string& buffer);
// Empties a buffer, and frees it if it is large.
void recycle(std::string* buffer);

}  // namespace ashlar::redis
