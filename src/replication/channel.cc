#include "replication/channel.h"

#include <algorithm>
#include <cstring>

#include "base/checksum.h"
#include "base/coding.h"
#include "base/mutants.h"
#include "base/printable.h"
#include "base/try.h"

namespace ashlar::replication {
namespace {

constexpr std::size_t kHeaderBytes = 13;
constexpr std::size_t kCheckedHeaderBytes = 9;
constexpr std::size_t kFirstBufferBytes = 4096;
constexpr std::size_t kBufferBytes = 2 * kChunkBytes;
constexpr std::size_t kLongestError = 1024;

uint32_t header_checksum(const char* header, uint64_t count) {
  return crc32c({header, kCheckedHeaderBytes}, checksum_seed(1, count));
}

Status decode_error(std::string_view payload) {
  const auto code = static_cast<StatusCode>(payload.empty() ? 0 : payload.front());
  if (code == StatusCode::kOk || code > StatusCode::kWrongType) return malformed("error");
  return {code, "the peer reports: " + printable(payload.substr(1, kLongestError))};
}

}  // namespace

Status malformed(std::string_view what) {
  return Status::corruption("the stream has a malformed " + std::string(what));
}

Status ChannelWriter::add(Type type, std::initializer_list<std::string_view> parts) {
  uint32_t length = 0;
  uint32_t checksum = 0;
  for (const std::string_view part : parts) {
    length += static_cast<uint32_t>(part.size());
    checksum = crc32c(part, checksum);
  }
  char header[kHeaderBytes];
  header[0] = static_cast<char>(type);
  store(header + 1, length);
  store(header + 5, checksum);
  store(header + kCheckedHeaderBytes, header_checksum(header, count_++));
  buffer_.append(header, kHeaderBytes);
  for (const std::string_view part : parts) {
    if (part.size() < kChunkBytes / 4) {
      buffer_.append(part);
    } else {
      ASHLAR_TRY(flush());
      ASHLAR_TRY(sink_(part));
    }
  }
  return buffer_.size() < kChunkBytes ? Status() : flush();
}

Status ChannelWriter::flush() {
  Status written = buffer_.empty() ? Status() : sink_(buffer_);
  buffer_.clear();
  return written;
}

Status ChannelWriter::send(Type type, std::initializer_list<std::string_view> parts) {
  ASHLAR_TRY(add(type, parts));
  return flush();
}

Status ChannelWriter::send_error(const Status& error) {
  const char code = static_cast<char>(error.code());
  return send(Type::kError, {{&code, 1}, error.message().substr(0, kLongestError)});
}

// The buffer grows only with the bytes that arrive.
Status ChannelReader::fill(std::size_t bytes) {
  while (end_ - begin_ < bytes) {
    const bool was_full = end_ == buffer_.size();
    std::memmove(buffer_.data(), buffer_.data() + begin_, end_ - begin_);
    end_ -= std::exchange(begin_, 0);
    const std::size_t most = std::max(bytes, kBufferBytes);
    if (buffer_.size() > most) {
      buffer_.resize(most);
      buffer_.shrink_to_fit();
    } else if (was_full) {
      buffer_.resize(std::clamp(4 * buffer_.size(), kFirstBufferBytes, most));
    }
    ASHLAR_TRY_ASSIGN(const std::size_t read, source_(std::span(buffer_).subspan(end_)));
    end_ += read;
  }
  return {};
}

bool ChannelReader::has_buffered() const {
  const std::size_t bytes = end_ - begin_;
  return bytes >= kHeaderBytes && buffer_[begin_] != static_cast<char>(Type::kKeepAlive) &&
         bytes - kHeaderBytes >= load<uint32_t>(&buffer_[begin_ + 1]);
}

Result<Packet> ChannelReader::next() {
  while (true) {
    ASHLAR_TRY(fill(kHeaderBytes));
    const char* const header = &buffer_[begin_];
    const auto type = static_cast<Type>(header[0]);
    const auto length = load<uint32_t>(header + 1);
    const auto checksum = load<uint32_t>(header + 5);
    if (load<uint32_t>(header + kCheckedHeaderBytes) != header_checksum(header, count_)) {
      return Status::corruption("the stream is damaged: a header does not verify");
    }
    if (length > most_payload_bytes_) return malformed("length");
    ASHLAR_TRY(fill(kHeaderBytes + length));
    const auto payload = std::string_view(buffer_).substr(begin_ + kHeaderBytes, length);
    begin_ += kHeaderBytes + length;
    ++count_;
    if (crc32c(payload) != checksum && !ASHLAR_MUTANT("stream-not-verified")) {
      return Status::corruption("the stream is damaged: a message does not verify");
    }
    if (type == Type::kError) return decode_error(payload);
    if (type != Type::kKeepAlive) return Packet{type, payload};
  }
}

Result<std::string_view> ChannelReader::expect(Type type) {
  ASHLAR_TRY_ASSIGN(const Packet packet, next());
  if (packet.type != type) return malformed("order of messages");
  return packet.payload;
}

Status ChannelReader::read_chunks(uint64_t bytes,
                                  const std::function<Status(std::string_view)>& take) {
  while (bytes > 0) {
    ASHLAR_TRY_ASSIGN(const std::string_view chunk, expect(Type::kChunk));
    if (chunk.empty() || chunk.size() > bytes) return malformed("chunk");
    ASHLAR_TRY(take(chunk));
    bytes -= chunk.size();
  }
  return {};
}

}  // namespace ashlar::replication
