// The messages between a guest and the holder of a shared folder.
//
// A message is the fields of its struct in order. Numbers and enumerators are varints; a string or
// list follows its length, an optional value a 0 or 1, and an answer the index of its type. A
// request begins with kWireVersion. Increase that with any change to a struct or enumeration that
// is sent, but keep the form of a failed Reply.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "connect/call.h"
#include "net/private_descriptor.h"

namespace ashlar::sharing {

inline constexpr uint64_t kWireVersion = 2;

// The `number` of the kPing with which a guest asks for another connection. A holder that has too
// many answers kBusy.
inline constexpr int64_t kWantsChannel = 1;
inline constexpr int64_t kNeedsChannel = 2;  // all its others are in long calls

struct Request {
  uint64_t session = 0;  // the same on all connections of one guest
  bool wants_reply = true;
  bool wants_progress = false;
  Call call{};          // without its callbacks
  int descriptor = -1;  // travels beside the message
  // After decoding, owns what `call` points to. Its strings are views of the message.
  std::vector<std::shared_ptr<void>> arguments{};
};

struct Reply {
  enum class Kind : unsigned char {
    kAnswer,
    kRefusal,   // the holder is closing; the call had no effect
    kProgress,  // the guest answers with an empty message to stop the call, or any other to go on
  };

  Kind kind = Kind::kAnswer;
  Status status{};
  Answer answer{};    // after a failure, its subject
  uint64_t done = 0;  // with kProgress
  uint64_t total = 0;
  std::vector<net::PrivateDescriptor> descriptors{};  // travel beside the message
};

// kUnsupported, naming both releases, unless `release` is this one. It is empty for 0.6.0 and
// earlier.
Status check_same_release(std::string_view peer, std::string_view release);

// These append to *out.
void encode(const Request& request, std::string* out);
void encode(const Reply& reply, std::string* out);
void encode(const Answer& answer, std::string* out);

// kUnsupported for a malformed message, or one of another version. A decoded call has every
// argument that its method needs.
Status decode(std::string_view message, Request* request);
Status decode(std::string_view message, Reply* reply);
Status decode(std::string_view message, Answer* answer);

}  // namespace ashlar::sharing
