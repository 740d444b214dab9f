#include "server/io/request_buffer.h"

#include <algorithm>

namespace ashlar::redis {
namespace {

constexpr std::size_t kKeptBufferBytes = std::size_t{16} << 10;
constexpr std::size_t kRequestsPerParse = 1024;
constexpr std::size_t kArgumentsPerParse = 16384;

}  // namespace

std::size_t resident_bytes(const std::string& buffer) {
  return std::max(buffer.size(), std::min(buffer.capacity(), kKeptBufferBytes));
}

void recycle(std::string* buffer) {
  buffer->capacity() > kKeptBufferBytes ? std::string().swap(*buffer) : buffer->clear();
}

void RequestBuffer::parse(const CommandTable& commands, const RequestLimits& limits,
                          Client* client) {
  client->requests.clear();
  client->arguments.clear();
  client->next_request = 0;
  if (!error().empty()) return;
  if (!needs_more_) parse_input(commands, limits, client);
  if (!client->requests.empty() || !error().empty()) return;
  if (parsed_ == input_.size()) {
    input_.swap(received_);
  } else if (parsed_ > 0) {
    std::string rest = input_.substr(parsed_).append(received_);
    input_.swap(rest);
  } else {
    input_.append(received_);
  }
  recycle(&received_);
  parsed_ = 0;
  parse_input(commands, limits, client);
}

void RequestBuffer::parse_input(const CommandTable& commands, const RequestLimits& limits,
                                Client* client) {
  // The next request may be AUTH, which changes the limits.
  const std::size_t most = limits.is_unauthenticated ? 1 : kRequestsPerParse;
  needs_more_ = false;
  while (parsed_ < input_.size() && client->requests.size() < most) {
    const std::size_t first = client->arguments.size();
    std::size_t consumed = 0;
    const RequestParser::Outcome outcome =
        parser_.parse(std::span(input_).subspan(parsed_), limits, &client->arguments, &consumed);
    needs_more_ = outcome != RequestParser::Outcome::kRequest;
    if (needs_more_) return;
    parsed_ += consumed;
    const Arguments arguments = Arguments(client->arguments).subspan(first);
    if (arguments.empty()) continue;
    const Command* const command = commands.resolve(arguments);
    // A web page can make a browser send HTTP here, with commands in the body.
    if (command == nullptr && (is_word(arguments[0], "post") || is_word(arguments[0], "host:"))) {
      parser_.fail("this port does not speak HTTP");
      needs_more_ = true;
      return;
    }
    client->requests.push_back(
        {command, static_cast<uint32_t>(first), static_cast<uint32_t>(arguments.size())});
    if (client->arguments.size() > kArgumentsPerParse) return;
  }
}

std::size_t RequestBuffer::memory_bytes() const {
  return resident_bytes(received_) + resident_bytes(input_);
}

void RequestBuffer::release() {
  if (received_.empty()) std::string().swap(received_);
  if (parsed_ < input_.size()) return;
  std::string().swap(input_);
  parsed_ = 0;
}

}  // namespace ashlar::redis
