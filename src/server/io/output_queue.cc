#include "server/io/output_queue.h"

#include <optional>
#include <utility>

#include "server/io/request_buffer.h"

namespace ashlar::redis {
namespace {

// Frames are joined up to this size, so that one system call sends many.
constexpr std::size_t kPieceBytes = std::size_t{64} << 10;
// A message of more bytes is not copied for each subscriber.
constexpr std::size_t kCopiedMessageBytes = 2048;

}  // namespace

void OutputQueue::push(Piece piece) {
  bytes_ += piece.view().size();
  memory_bytes_ += piece.memory_bytes();
  pieces_.push_back(std::move(piece));
}

void OutputQueue::append(std::string_view bytes) {
  const bool joins = !pieces_.empty() && pieces_.back().shared == nullptr &&
                     pieces_.back().own.size() + bytes.size() <= kPieceBytes;
  if (!joins) return push({std::string(bytes), nullptr});
  pieces_.back().own.append(bytes);
  bytes_ += bytes.size();
  memory_bytes_ += bytes.size();
}

void OutputQueue::add(std::string* frames) {
  if (frames->size() > kPieceBytes) return push({std::exchange(*frames, {}), nullptr});
  if (!frames->empty()) append(*frames);
  recycle(frames);
}

void OutputQueue::add(Protocol protocol, std::shared_ptr<const Delivery> delivery) {
  append(protocol == Protocol::kResp3 ? ">" : "*");
  if (delivery->frame.size() <= kCopiedMessageBytes) return append(delivery->frame);
  push({{}, std::move(delivery)});
}

bool OutputQueue::send(net::Socket& socket, std::string* frames) {
  if (frames != nullptr && !frames->empty() && pieces_.empty()) {
    const std::optional<std::size_t> sent = socket.write(*frames);
    if (!sent) return false;
    sent_bytes_ += *sent;
    if (*sent == frames->size()) {
      recycle(frames);
    } else {
      add(frames);
      first_sent_ = *sent;
      bytes_ -= *sent;
    }
    return true;
  }
  if (frames != nullptr) add(frames);
  while (!pieces_.empty()) {
    const std::string_view rest = pieces_.front().view().substr(first_sent_);
    const std::optional<std::size_t> sent = socket.write(rest, pieces_.size() > 1);
    if (!sent) return false;
    sent_bytes_ += *sent;
    bytes_ -= *sent;
    first_sent_ += *sent;
    if (*sent < rest.size()) break;
    memory_bytes_ -= pieces_.front().memory_bytes();
    pieces_.pop_front();
    first_sent_ = 0;
  }
  return true;
}

void OutputQueue::clear() {
  pieces_.clear();
  first_sent_ = bytes_ = memory_bytes_ = 0;
}

}  // namespace ashlar::redis
