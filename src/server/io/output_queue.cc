#include "server/io/output_queue.h"

#include <optional>
#include <utility>

#include "server/io/request_buffer.h"

namespace ashlar::redis {
namespace {

// Frames are joined up to this size, so that one system call sends many.
constexpr std::size_t kPieceBytes = std::size_t{64} << 10;

}  // namespace

void OutputQueue::add(std::string* frames) {
  if (frames->empty()) return;
  bytes_ += frames->size();
  if (!pieces_.empty() && pieces_.back().size() + frames->size() <= kPieceBytes) {
    pieces_.back().append(*frames);
    recycle(frames);
  } else {
    pieces_.push_back(std::exchange(*frames, {}));
  }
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
    const std::string_view rest = std::string_view(pieces_.front()).substr(first_sent_);
    const std::optional<std::size_t> sent = socket.write(rest);
    if (!sent) return false;
    sent_bytes_ += *sent;
    bytes_ -= *sent;
    first_sent_ += *sent;
    if (*sent < rest.size()) break;
    pieces_.pop_front();
    first_sent_ = 0;
  }
  return true;
}

void OutputQueue::clear() {
  pieces_.clear();
  first_sent_ = bytes_ = 0;
}

}  // namespace ashlar::redis
