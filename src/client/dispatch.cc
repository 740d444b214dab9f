#include "client/dispatch.h"

#include <map>
#include <string>
#include <thread>
#include <utility>

#include "base/try.h"
#include "base/wait_limit.h"
#include "resp/hash_slot.h"
#include "resp/numbers.h"

namespace ashlar::client {
namespace {

// The state of one dispatch().
class Dispatcher {
 public:
  Dispatcher(Exchange& exchange, std::size_t count, const RetryPolicy& policy)
      : exchange_(exchange), policy_(policy) {
    for (std::size_t request = 0; request < count; ++request) {
      outcomes_.emplace_back(Reply());
      pending_.push_back({{request}});
    }
  }

  Result<std::vector<Result<Reply>>> run() {
    auto begin = std::chrono::steady_clock::now();
    ASHLAR_TRY(run_round());
    if (!policy_.times_first_round) begin = std::chrono::steady_clock::now();
    for (int retries = 0; !pending_.empty(); ++retries) {
      const auto waited = std::chrono::steady_clock::now() - begin;
      if (waited >= policy_.timeout || WaitLimit::left().count() <= 0) break;
      if (std::exchange(has_lost_node_, false) || retries >= policy_.retries_without_pause) {
        std::this_thread::sleep_for(policy_.pause);
        ASHLAR_TRY(exchange_.refresh(retries, std::chrono::duration_cast<Timeout>(waited)));
      }
      ASHLAR_TRY(run_round());
    }
    return std::move(outcomes_);
  }

 private:
  using Attempt = Exchange::Attempt;
  using NodeNumber = Exchange::NodeNumber;

  struct Pending {
    Attempt attempt;
    std::optional<NodeNumber> node{};  // where a redirection has sent it
  };

  // Reads the replies of all nodes even after a failure, so that their connections stay usable.
  Status run_round() {
    std::map<NodeNumber, std::vector<Attempt>> shares;
    for (const Pending& pending : std::exchange(pending_, {})) {
      const NodeNumber node =
          pending.node ? *pending.node : exchange_.node_for(pending.attempt.request);
      shares[node].push_back(pending.attempt);
    }
    Status fatal;
    for (auto& [node, share] : shares) {
      const Status sent = exchange_.send(node, share);
      if (sent.ok()) continue;
      if (!sent.is(StatusCode::kIoError)) fatal = sent;
      for (const Attempt& unsent : std::exchange(share, {})) retry_after(sent, unsent.request);
    }
    for (const auto& [node, share] : shares) {
      if (Status collected = collect(node, share); !collected.ok()) fatal = std::move(collected);
    }
    return fatal;
  }

  Status collect(NodeNumber node, std::span<const Attempt> sent) {
    for (const Attempt& attempt : sent) {
      Result<Reply> reply = exchange_.receive(node, attempt);
      if (reply.ok()) {
        retry_if_refused(*reply, node, attempt.request);
        outcomes_[attempt.request] = std::move(reply);
      } else if (!reply.status().is(StatusCode::kIoError)) {
        return reply.status();
      } else if (exchange_.is_repeatable(attempt.request)) {
        retry_after(reply.status(), attempt.request);
      } else {  // [CLIENT-1]
        outcomes_[attempt.request] =
            error_reply(ErrorKind::kUncertain, "the write may or may not have taken effect: " +
                                                   std::string(reply.status().message()));
      }
    }
    return {};
  }

  void retry_after(const Status& failure, std::size_t request) {
    outcomes_[request] = failure;
    pending_.push_back({{request}});
    has_lost_node_ = true;
  }

  void retry_if_refused(const Reply& reply, NodeNumber from, std::size_t request) {
    if (const std::optional<Redirection> to = Redirection::of(reply)) {
      const std::optional<NodeNumber> node = exchange_.follow(*to, from);
      if (node) pending_.push_back({{request, to->is_ask}, node});
    } else if ((policy_.waits_for_leader && is_worth_retrying(reply)) ||
               (error_kind(reply) == ErrorKind::kUncertain && exchange_.is_repeatable(request))) {
      pending_.push_back({{request}});
    }
  }

  Exchange& exchange_;
  const RetryPolicy policy_;
  std::vector<Result<Reply>> outcomes_;
  std::vector<Pending> pending_;
  bool has_lost_node_ = false;
};

}  // namespace

std::optional<net::Address> announced_address(std::string_view host, std::string_view port) {
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  Result<net::Address> address = net::Address::make(host.empty() ? "-" : host, port);
  if (!address.ok()) return std::nullopt;
  if (host.empty()) address->host.clear();
  return *std::move(address);
}

std::optional<Redirection> Redirection::of(const Reply& reply) {
  if (!is_error(reply)) return std::nullopt;
  const redis::Error error = redis::read_error(reply.text);
  if (error.kind != ErrorKind::kMoved && error.kind != ErrorKind::kAsk) return std::nullopt;
  const std::string_view text = error.message;  // "slot host:port"
  const std::size_t blank = text.find(' ');
  const std::size_t colon = text.rfind(':');
  if (colon == std::string_view::npos || blank > colon) return std::nullopt;
  const auto slot = redis::parse_integer(text.substr(0, blank));
  const auto address =
      announced_address(text.substr(blank + 1, colon - blank - 1), text.substr(colon + 1));
  if (!slot || *slot < 0 || *slot >= redis::kHashSlots || !address) return std::nullopt;
  return Redirection{static_cast<int>(*slot), *address, error.kind == ErrorKind::kAsk};
}

bool is_worth_retrying(const Reply& reply) {
  return redis::is_retryable(error_kind(reply));
}

Result<std::vector<Result<Reply>>> dispatch(Exchange& exchange, std::size_t count,
                                            const RetryPolicy& policy) {
  return Dispatcher(exchange, count, policy).run();
}

}  // namespace ashlar::client
