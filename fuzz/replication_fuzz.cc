// The replication stream from any bytes, read as a replica does. Whatever it accepts must leave a
// database that can be read, and no file outside the folder for the copy.
//
// The first byte says what the rest is. Even: the stream itself. Odd: messages as a type, a varint
// length and a payload, to which this target adds the checksums. With bit 1, a disk call fails.
#include <memory>
#include <string>
#include <string_view>

#include "api/database_internals.h"
#include "base/check.h"
#include "base/try.h"
#include "fuzz.h"
#include "fuzz_disk.h"
#include "replication/commit_transfer.h"
#include "replication/digest.h"
#include "replication/folder_transfer.h"
#include "replication/protocol.h"

namespace ashlar::replication_fuzz {
namespace {

using namespace replication;

std::string with_operation_checksums(std::string_view payload) {
  std::string sealed(payload.substr(0, sizeof(SequenceNumber)));
  payload.remove_prefix(sealed.size());
  std::size_t used = 0;
  for (Operation operation; decode_operation_into(&operation, payload, &used, false).ok();) {
    encode_operation(operation, &sealed);
    payload.remove_prefix(used);
  }
  return sealed.append(payload);
}

// A kChunk of one byte stands for a whole chunk, so that small inputs reach huge values.
std::string stream_of_messages(std::string_view messages) {
  constexpr std::size_t kLongestStream = std::size_t{4} << 20;
  std::string stream;
  ChannelWriter channel([&](std::string_view bytes) {
    stream.append(bytes);
    return Status();
  });
  for (ByteReader in(messages); in.ok() && in.left() > 0 && stream.size() < kLongestStream;) {
    const auto type = static_cast<Type>(in.fixed<uint8_t>());
    std::string payload(in.prefixed());
    if (type == Type::kCommit) payload = with_operation_checksums(payload);
    if (type == Type::kChunk && payload.size() == 1) payload.resize(kChunkBytes);
    ASHLAR_CHECK(channel.send(type, {payload}).ok());
  }
  return stream;
}

Status take_copy(SimEnv& env, ChannelReader* channel) {
  TransferProgress progress;
  ASHLAR_TRY(receive_folder(env, "/db/.incoming", channel, &progress, [&] {
    ASHLAR_CHECK(progress.done_bytes <= progress.total_bytes);
    return Status();
  }));
  return verify_folder(env, "/db/.incoming", [] { return true; });
}

template <typename Message>
Status decode_and_encode(std::string_view payload) {
  ASHLAR_TRY_ASSIGN(const Message message, Message::decode(payload));
  const std::string encoded = message.encode();
  ASHLAR_CHECK(Message::decode(encoded).value().encode() == encoded);
  return {};
}

Status take_message(SimEnv& env, Database& db, ChannelReader* channel) {
  ASHLAR_TRY_ASSIGN(const Packet packet, channel->next());
  switch (packet.type) {
    case Type::kCopy:
      return take_copy(env, channel);
    case Type::kStart:
      return decode_and_encode<History>(packet.payload);
    case Type::kHeartbeat:
      return decode_and_encode<Heartbeat>(packet.payload);
    case Type::kPublish:
      return decode_and_encode<Publication>(packet.payload);
    case Type::kAck:
      return decode_and_encode<Ack>(packet.payload);
    case Type::kCommit: {
      CommitCopy copy(db);
      ASHLAR_TRY(copy.receive(packet.payload, channel));
      return copy.write();
    }
    default:
      return channel->has_buffered() ? Status() : malformed("order of messages");
  }
}

void run(std::string_view input) {
  const std::unique_ptr<SimEnv> env = fuzz_disk();
  const auto db =
      DatabaseInternals::open_follower("/db", {.memory_budget = Options::kMinimumMemoryBudget,
                                               .durability = Durability::kProcess,
                                               .env = env.get()})
          .value();
  const std::string stream =
      (input[0] & 1) != 0 ? stream_of_messages(input.substr(1)) : std::string(input.substr(1));
  std::string_view rest = stream;
  ChannelReader channel(
      [&](std::span<char> buffer) -> Result<std::size_t> {
        if (rest.empty()) return Status::io_error("the stream has ended");
        const std::size_t bytes = rest.copy(buffer.data(), buffer.size());
        rest.remove_prefix(bytes);
        return bytes;
      },
      kLargestPayloadBytes);
  if ((input[0] & 2) != 0) env->inject(fuzz_fault(input));
  while (take_message(*env, *db, &channel).ok()) {
  }
  env->clear_faults();
  ASHLAR_CHECK(digest_of(DatabaseInternals::engine(*db), [] { return Status(); }).ok());
  ASHLAR_CHECK(env->list("/").value().size() == 1);
}

}  // namespace
}  // namespace ashlar::replication_fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size > 0) ashlar::replication_fuzz::run(ashlar::fuzz_input(data, size));
  return 0;
}
