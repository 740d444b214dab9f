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

namespace ashlar::sharing {

inline constexpr uint64_t kWireVersion = 1;

// The `number` of the kPing with which a guest asks for another connection. A holder that has too
// many answers kBusy.
inline constexpr int64_t kWantsChannel = 1;
inline constexpr int64_t kNeedsChannel = 2;  // all its others are in long calls

// The `sequence` of the answer to a kBegin. A guest of 0.6.0 queues requests only after that.
inline constexpr uint64_t kTakesQueues = 2;

struct Request {
  uint64_t session = 0;  // the same on all connections of one guest
  uint64_t object = 0;   // a transaction, snapshot or cursor of that session; 0: the database
  bool wants_progress = false;
  Call call{};  // without its callbacks
  // These two are only sent if one is set. The first has requests to run before this one, each
  // after its length. If one fails, its transaction ends, and the reply is a refusal. A kBegin
  // there names its object itself.
  std::string_view queued{};
  uint64_t scan = 0;  // [TXN-10] names a transaction's scan, and its kUsed
  // After decoding, owns what `call` points to. Its strings are views of the message.
  std::vector<std::shared_ptr<void>> arguments{};
};

struct Reply {
  enum class Kind : unsigned char {
    kAnswer,
    kRefusal,   // the holder is closing, or does not know the object; the call had no effect
    kProgress,  // the guest answers with an empty message to stop the call, or any other to go on
  };

  Kind kind = Kind::kAnswer;
  Status status{};
  Answer answer{};    // after a failure, its subject
  uint64_t done = 0;  // with kProgress; with kAnswer, 1 if Request::queued has run
  uint64_t total = 0;
};

void add_to_batch(const Batch::Write& write, Batch* batch);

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
