#include "raft/message.h"

#include <gtest/gtest.h>

namespace ashlar::raft {
namespace {

using namespace std::string_view_literals;

// Go's encoder also writes the fields that are zero, and an empty snapshot.
constexpr std::string_view kAppendFromGo =
    "\x08\x03\x10\x02\x18\x01\x20\x05\x28\x04\x30\x09"
    "\x3a\x0a\x08\x00\x10\x05\x18\x0a\x22\x02hi"
    "\x40\x08\x4a\x0a\x12\x08\x0a\x02\x28\x00\x10\x00\x18\x00\x50\x00\x58\x00"sv;

TEST(RaftMessage, IsCodedLikeRaftProto) {
  const Message message = Message::decode(kAppendFromGo).value_or(Message());
  EXPECT_EQ(std::vector({message.to, message.from, message.term, message.log_term, message.index,
                         message.commit}),
            std::vector<uint64_t>({2, 1, 5, 4, 9, 8}));
  ASSERT_EQ(message.entries.size(), 1U);
  EXPECT_EQ(message.entries[0].data, "hi");
  std::string encoded;
  message.append_to(&encoded);
  EXPECT_EQ(encoded,
            "\x08\x03\x10\x02\x18\x01\x20\x05\x28\x04\x30\x09\x40\x08"
            "\x3a\x08\x10\x05\x18\x0a\x22\x02hi");
}

TEST(RaftMessage, RefusesWhatNoMemberSends) {
  const auto is_accepted_with = [](std::size_t offset, char byte) {
    std::string bytes(kAppendFromGo);
    bytes[offset] = byte;
    return Message::decode(bytes).has_value();
  };
  EXPECT_TRUE(is_accepted_with(1, 3));
  EXPECT_FALSE(is_accepted_with(1, 2)) << "a proposal";
  EXPECT_FALSE(is_accepted_with(1, 8)) << "a heartbeat with entries";
  EXPECT_FALSE(is_accepted_with(7, 0)) << "no term";
  EXPECT_FALSE(is_accepted_with(13, 100)) << "an entry beyond the end";
  EXPECT_FALSE(is_accepted_with(15, 2)) << "joint consensus";
  EXPECT_FALSE(is_accepted_with(19, 11)) << "a gap before the entry";
}

}  // namespace
}  // namespace ashlar::raft
