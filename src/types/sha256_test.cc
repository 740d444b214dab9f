#include "types/sha256.h"

#include <gtest/gtest.h>

namespace ashlar::redis::sha256_test {
namespace {

std::string hexadecimal_digest(std::string_view message) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string text;
  for (const unsigned char byte : sha256_digest(message)) {
    text += {kDigits[byte / 16], kDigits[byte % 16]};
  }
  return text;
}

// The expected digests come from Python's hashlib.
TEST(Sha256, AgreesWithAnotherImplementationAtEveryLength) {
  EXPECT_EQ(hexadecimal_digest("abc"),
            "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad");
  std::string message, digests;
  for (int length = 0; length < 1300; ++length) {
    digests += sha256_digest(message);
    message.push_back(static_cast<char>(length * 7));
  }
  EXPECT_EQ(hexadecimal_digest(digests),
            "b3638be7da08051de35f8033099d191f8f22ceb2a589140f0cf920358e811dc7");
}

}  // namespace
}  // namespace ashlar::redis::sha256_test
