#include "cluster/commit/messages.h"

#include <algorithm>

#include "cluster/commit/records.h"
#include "commands/core/errors.h"

namespace ashlar::cluster {

template <>
struct Fields<LockDetails> {
  static void visit(auto& it, auto& each) {
    each(it.names.prefixes, it.names.is_listed, it.names.keys, it.wait_ms);
  }
};

template <>
struct Fields<Request> {
  static void visit(auto& it, auto& each) {
    each(it.verb, it.group, it.slots.first, it.slots.last, it.branch, it.snapshot, it.locks,
         it.may_wait, it.ends_with_key, it.reverse, it.keys_only, it.heads, it.limit, it.keys,
         it.ranges, it.tokens, it.branches, it.operations, it.details);
  }
};

template <>
struct Fields<StoredRow> {
  static void visit(auto& row, auto& each) {
    each(row.key, row.value, row.expiry, row.exists, row.index, row.label);
  }
};

template <>
struct Fields<Response> {
  static void visit(auto& it, auto& each) {
    each(it.outcome, it.error, it.token, it.now_ms, it.sequence, it.has_unique_indexes,
         it.has_committed, it.has_changed, it.has_more, it.rows);
  }
};

std::string Request::encode() const {
  return encode_fields(*this);
}

std::optional<Request> Request::decode(std::string_view bytes) {
  std::optional<Request> request = decode_fields<Request>(bytes);
  if (request && (request->verb > Verb::kSeal || request->locks.mode > LockMode::kBarrier ||
                  !std::ranges::is_sorted(request->locks.ids))) {
    request.reset();
  }
  if (request && request->details) request->locks.names = request->details->names;
  return request;
}

std::string Response::encode() const {
  return encode_fields(*this);
}

std::optional<Response> Response::decode(std::string_view bytes) {
  std::optional<Response> response = decode_fields<Response>(bytes);
  if (response && response->outcome > Outcome::kFailed) response.reset();
  return response;
}

Response Response::failure(const Status& status) {
  if (redis::is_try_again(status)) return {Outcome::kLost};
  if (redis::is_uncertain(status)) return {Outcome::kUnknown};
  if (status.is(StatusCode::kConflict)) return {Outcome::kLost};
  return {Outcome::kFailed, redis::error_text(status)};
}

}  // namespace ashlar::cluster
