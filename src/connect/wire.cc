#include "connect/wire.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "api/database_internals.h"
#include "base/coding.h"
#include "base/printable.h"
#include "base/release.h"
#include "connect/wire_fields.h"
#include "remote/statistics_json.h"

namespace ashlar::sharing {
namespace wire {
namespace {

class Encoder {
 public:
  explicit Encoder(std::string* out) : out_(out) {}

  void operator()(const auto&... values) { (put(values), ...); }

 private:
  template <typename Value>
  void put(const Value& value) {
    if constexpr (std::is_integral_v<Value> || std::is_enum_v<Value>) {
      append_varint(out_, static_cast<uint64_t>(value));
    } else if constexpr (requires { *value; }) {
      put(static_cast<bool>(value));
      if (value) put(*value);
    } else {
      fields(*this, value);
    }
  }
  template <typename Element>
  void put(const std::vector<Element>& elements) {
    put(elements.size());
    for (const Element& element : elements) put(element);
  }
  void put(double number) { put(std::bit_cast<uint64_t>(number)); }
  void put(std::chrono::milliseconds time) { put(time.count()); }
  void put(std::string_view bytes) { append_prefixed(out_, bytes); }
  void put(const std::string& bytes) { append_prefixed(out_, bytes); }
  void put(const Status& status) { (*this)(status.code(), status.message()); }
  void put(const Statistics& statistics) { put(statistics.to_json()); }
  void put(const Update& update) { (*this)(update.changes(), update.is_upsert()); }
  void put(const Batch& batch) {
    put(batch.size());
    batch.for_each_write([this](const Batch::Write& write) { put(write); });
  }
  void put(const Answer& answer) {
    put(answer.index());
    std::visit([this](const auto& value) { this->put(value); }, answer);
  }

  std::string* const out_;
};

void add_to_batch(const Batch::Write& write, Batch* batch) {
  if (write.operation == Batch::Operation::kDelete) {
    batch->del(write.key);
  } else if (write.operation == Batch::Operation::kDeleteRange) {
    batch->del_range(write.key, write.value);
  } else if (write.expires_at_ms) {
    batch->set_until(write.key, write.value, *write.expires_at_ms);
  } else {
    batch->set(write.key, write.value, write.ttl);
  }
}

class Decoder {
 public:
  explicit Decoder(std::string_view message) : in_(message) {}

  void operator()(auto&... values) { (take(values), ...); }
  Status finish() const { return is_sound() && in_.left() == 0 ? Status() : mismatched_call(); }
  std::vector<std::shared_ptr<void>> release_pointees() { return std::move(pointees_); }

 private:
  bool is_sound() const { return is_valid_ && in_.ok(); }

  template <typename Value>
  Value next() {
    Value value{};
    take(value);
    return value;
  }
  template <typename Value>
  void take(Value& value) {
    if constexpr (std::is_enum_v<Value>) {
      const uint64_t number = in_.varint();
      is_valid_ = is_valid_ && number <= static_cast<uint64_t>(last(value));
      if (is_valid_) value = static_cast<Value>(number);
    } else if constexpr (std::is_integral_v<Value>) {
      value = static_cast<Value>(in_.varint());
    } else {
      fields(*this, value);
    }
  }
  template <typename Value>
  void take(std::optional<Value>& value) {
    if (next<bool>()) take(value.emplace());
  }
  template <typename Value>
  void take(const Value*& pointer) {
    if (!next<bool>()) return;
    auto pointee = std::make_shared<Value>();
    take(*pointee);
    pointer = pointee.get();
    pointees_.push_back(std::move(pointee));
  }
  template <typename Element>
  void take(std::vector<Element>& elements) {
    for (uint64_t left = in_.varint(); left > 0 && is_sound(); --left)
      take(elements.emplace_back());
  }
  void take(double& number) { number = std::bit_cast<double>(in_.varint()); }
  void take(std::chrono::milliseconds& time) { time = std::chrono::milliseconds(next<int64_t>()); }
  void take(std::string_view& bytes) { bytes = in_.prefixed(); }
  void take(std::string& bytes) { bytes = in_.prefixed(); }
  void take(Status& status) {
    const auto code = next<StatusCode>();
    status = Status(code, next<std::string>());
  }
  void take(Statistics& statistics) {
    is_valid_ = is_valid_ && remote::add_statistics_json(in_.prefixed(), &statistics).ok();
  }
  void take(Update& update) {
    take(DatabaseInternals::changes(update));
    update.upsert(next<bool>());
  }
  void take(Batch& batch) {
    for (uint64_t left = in_.varint(); left > 0 && is_sound(); --left)
      add_to_batch(next<Batch::Write>(), &batch);
  }
  void take(Answer& answer) { take_alternative<0>(in_.varint(), answer); }
  template <std::size_t Index>
  void take_alternative(uint64_t wanted, Answer& answer) {
    if constexpr (Index == std::variant_size_v<Answer>) {
      is_valid_ = false;
    } else {
      wanted == Index ? take(answer.emplace<Index>()) : take_alternative<Index + 1>(wanted, answer);
    }
  }

  ByteReader in_;
  bool is_valid_ = true;
  std::vector<std::shared_ptr<void>> pointees_;
};

bool has_arguments(const Call& call) {
  switch (call.method) {
    case Method::kGetMany:
      return call.keys != nullptr;
    case Method::kWrite:
      return call.batch != nullptr;
    case Method::kUpdate:
      return call.update != nullptr;
    case Method::kCreateIndex:
      return call.index != nullptr;
    case Method::kCommit:
      return call.commit != nullptr;
    case Method::kGroup:
      return call.query != nullptr && call.grouping != nullptr;
    default:
      return call.query != nullptr || !std::ranges::contains(kQueryMethods, call.method);
  }
}

Status decode_whole(std::string_view message, auto* value) {
  Decoder decoder(message);
  decoder(*value);
  return decoder.finish();
}

}  // namespace
}  // namespace wire

Status check_same_release(std::string_view peer, std::string_view release) {
  if (release == release_name()) return {};
  const std::string runs = release.empty() ? "0.6.0 or earlier" : printable(release);
  return Status::unsupported(std::string(peer) + " runs release " + runs + ", not " +
                             std::string(release_name()) +
                             "; all processes of a folder must run the same release");
}

void encode(const Request& request, std::string* out) {
  wire::Encoder{out}(kWireVersion, request);
}

void encode(const Reply& reply, std::string* out) {
  wire::Encoder{out}(reply);
}

void encode(const Answer& answer, std::string* out) {
  wire::Encoder{out}(answer);
}

Status decode(std::string_view message, Request* request) {
  wire::Decoder decoder(message);
  uint64_t version = 0;
  decoder(version);
  if (version != kWireVersion)
    return check_same_release("this guest", version < kWireVersion ? "" : "with another protocol");
  decoder(*request);
  request->arguments = decoder.release_pointees();
  return wire::has_arguments(request->call) ? decoder.finish() : mismatched_call();
}

Status decode(std::string_view message, Reply* reply) {
  return wire::decode_whole(message, reply);
}

Status decode(std::string_view message, Answer* answer) {
  return wire::decode_whole(message, answer);
}

}  // namespace ashlar::sharing
