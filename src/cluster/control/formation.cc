#include "cluster/control/formation.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/try.h"
#include "cluster/control/set_up.h"
#include "commands/core/errors.h"

namespace ashlar::cluster {
namespace {

constexpr int kUsualShards = 8;
constexpr uint64_t kOwnNameWaitNs = 30'000'000'000;
// Members dial a node that is down every 100 ms. If its host was down too, their last attempt may
// first have to time out.
constexpr uint64_t kLocalMemberWaitNs = 250'000'000;
constexpr uint64_t kRemoteMemberWaitNs = 3'000'000'000;
constexpr uint64_t kMemberMemoryNs = 10'000'000'000;

bool has_seeds(const Founding& founding) {
  return std::ranges::any_of(founding.founders,
                             [](const Founder& each) { return !each.seeds.empty(); });
}

// What the founders have to agree on.
std::string describe_terms(const redis::ClusterSettings& settings) {
  std::vector<net::Address> addresses = settings.founders;
  std::ranges::sort(addresses);
  std::string terms = "--shards " +
                      (settings.shards == 0 ? "unset" : std::to_string(settings.shards)) +
                      " --cluster-init";
  for (const net::Address& address : addresses) terms += " " + address.to_string();
  if (settings.replicas > kReplicasPerShard)
    terms += " --replicas " + std::to_string(settings.replicas);
  return terms;
}

// A refusal may end when the other node is started with other settings.
Status while_waiting(const net::Address& address, const Status& status) {
  return Status::busy(address.to_string() + ": " + std::string(status.message()));
}

}  // namespace

Formation::Formation(const NodeContext* context, Dialer* dialer, Identity identity,
                     std::vector<Seed> seeds)
    : context_(*context),
      settings_(context->server.settings),
      dialer_(*dialer),
      seeds_(std::move(seeds)),
      identity_(std::move(identity)) {}

Identity Formation::identity() const {
  const Locked lock(mutex_);
  return identity_;
}

void Formation::set_identity(const Identity& identity) {
  const Locked lock(mutex_);
  identity_ = identity;
}

void Formation::note_member(const net::Address& address) {
  const Locked lock(mutex_);
  if (strangers_.contains(address)) return;
  member_ = address;
  member_ns_ = redis::steady_ns();
}

std::optional<net::Address> Formation::calling_member() const {
  const Locked lock(mutex_);
  if (member_ns_ == 0 || redis::steady_ns() > member_ns_ + kMemberMemoryNs) return std::nullopt;
  return member_;
}

std::string Formation::greeting() const {
  const Identity own = identity();
  Greeting greeting{own.cluster,
                    describe_terms(settings_.cluster),
                    {{}, own.instance, seeds_, settings_.cluster.zone},
                    own.founding,
                    own.cluster != 0 ? context_.required_format() : kNewestFormat};
  const auto topology = context_.directory.topology();
  for (const auto& [id, node] : topology->nodes) {
    if (node.is_alive) greeting.live_nodes[id] = node.entry.address;
  }
  greeting.is_called = calling_member().has_value();
  return greeting.encode();
}

net::Address Formation::current_address(const Identity& identity) const {
  const net::Address& stored = identity.address;
  net::Address configured = own_address();
  if (is_wildcard(configured.host)) configured.host = stored.host;
  if (settings_.cluster.advertised) return configured;
  std::vector<net::Address> candidates = settings_.cluster.founders;
  const bool is_listed = std::ranges::count(candidates, stored) > 0;
  if (configured == stored && (is_listed || candidates.empty())) return stored;
  candidates.insert(candidates.begin(), stored);
  // A name may fail to resolve for a while, and a certificate may need it.
  const bool is_numeric = redis::is_loopback(stored.host).has_value();
  if (!is_listed && is_numeric) candidates.push_back(configured);
  for (const net::Address& candidate : candidates) {
    const Result<Greeting> greeting = Greeting::fetch(dialer_, candidate);
    if (greeting.ok() && greeting->node.instance == identity.instance) return candidate;
  }
  return stored;
}

net::Address Formation::own_address() const {
  return settings_.cluster.advertised.value_or(
      net::Address{settings_.bind.front(), settings_.cluster.port});
}

Result<Identity> Formation::attempt() {
  return settings_.cluster.join ? join(*settings_.cluster.join, own_address()) : found();
}

Result<Identity> Formation::found() {
  std::vector<net::Address> addresses = settings_.cluster.founders;
  std::ranges::sort(addresses);
  Identity identity = this->identity();
  std::optional<std::pair<net::Address, Greeting>> formed;
  Status waiting;
  bool is_any_called = false;
  for (const net::Address& address : addresses) {
    Result<Greeting> greeting = Greeting::fetch(dialer_, address);
    if (!greeting.ok()) {
      waiting = while_waiting(address, greeting.status());
      continue;
    }
    if (greeting->node.instance == identity.instance) {
      if (identity.node != 0)
        return Status::invalid_argument("--cluster-init names this node twice");
      identity.address = address;
      identity.node = static_cast<NodeId>(identity.founding.founders.size() + 1);
    }
    if (greeting->terms != describe_terms(settings_.cluster)) {
      waiting = Status::busy(address.to_string() + " was started with " + greeting->terms);
    }
    if (greeting->cluster != 0 && (!formed || formed->second.founding.founders.empty()))
      formed.emplace(address, *greeting);
    is_any_called = is_any_called || greeting->is_called;
    greeting->node.address = address;
    identity.founding.founders.push_back(std::move(greeting->node));
  }
  const bool has_reached_all = identity.founding.founders.size() == addresses.size();
  // A founder's own name may resolve later than the others'.
  const bool knows_itself = identity.node != 0 || settings_.cluster.advertised || has_reached_all ||
                            redis::steady_ns() > begun_ns_ + kOwnNameWaitNs;
  const net::Address own = identity.node != 0 ? identity.address : own_address();
  if (formed && knows_itself) return adopt(formed->second, formed->first, own);
  // Founders with data are restoring a cluster on purpose.
  if (const std::optional<net::Address> member = calling_member();
      member && !formed && has_reached_all && !has_seeds(identity.founding)) {
    const Result<Greeting> greeting = Greeting::fetch(dialer_, *member);
    if (!greeting.ok()) return while_waiting(*member, greeting.status());
    // With another command line than a founder's, the operator may mean another cluster. That of a
    // node that has joined says nothing.
    if (!greeting->founding.founders.empty() &&
        greeting->terms != describe_terms(settings_.cluster)) {
      const Locked lock(mutex_);
      strangers_.insert(*member);
      member_ns_ = 0;
      return Status::busy(member->to_string() + " belongs to another cluster");
    }
    const auto is_own = [&](const Founder& each) { return each.instance == identity.instance; };
    return std::ranges::any_of(greeting->founding.founders, is_own) ? adopt(*greeting, *member, own)
                                                                    : join(*member, own);
  }
  ASHLAR_TRY(waiting);
  if (identity.node == 0)
    return Status::busy(
        "--cluster-init does not name this node, which joins once the others have formed");
  if (std::cmp_greater(context_.env.wall_clock_us() / 1'000'000, settings_.cluster.founds_until_s))
    return Status::busy("no cluster was found, and the time of --cluster-init-until has passed");
  const bool is_local = own.host == "localhost" || redis::is_loopback(own.host).value_or(false);
  if (redis::steady_ns() < begun_ns_ + (is_local ? kLocalMemberWaitNs : kRemoteMemberWaitNs) ||
      (is_any_called && !has_seeds(identity.founding)))
    return Status::busy("a cluster's members may still call");
  return complete_founding(std::move(identity));
}

Result<Identity> Formation::complete_founding(Identity identity) const {
  identity.founding.replicas = std::max(settings_.cluster.replicas, kReplicasPerShard);
  // Data that the founders bring is split only on request.
  const int usual = has_seeds(identity.founding) ? 1 : kUsualShards;
  identity.founding.shards = settings_.cluster.shards == 0 ? usual : settings_.cluster.shards;
  ASHLAR_TRY(check_seeds(identity.founding));
  ASHLAR_TRY(context_.require_format(kCommonFormat));
  identity.cluster = identity.founding.cluster_id();
  return identity;
}

Result<Identity> Formation::adopt(const Greeting& formed, const net::Address& through,
                                  const net::Address& own) {
  Identity identity = this->identity();
  const std::vector<Founder>& founders = formed.founding.founders;
  const auto founder = std::ranges::find(founders, identity.instance, &Founder::instance);
  if (founder != founders.end()) {
    ASHLAR_TRY(context_.require_format(formed.format));
    return Identity{
        identity.instance, formed.cluster, static_cast<NodeId>(founder - founders.begin() + 1),
        founder->address,  false,          formed.founding};
  }
  // The founders' addresses are out of date after a move or a recovery.
  if (founders.empty() || std::ranges::count(founders, own, &Founder::address) > 0 ||
      formed.terms == describe_terms(settings_.cluster)) {
    return join(through, settings_.cluster.advertised.value_or(own));
  }
  return Status::invalid_argument(
      through.to_string() +
      " belongs to a cluster that this node did not found; to add it, use --cluster-join");
}

Result<Identity> Formation::join(const net::Address& through, const net::Address& own) {
  if (!seeds_.empty())
    return Status::invalid_argument("a node that joins a cluster needs an empty folder");
  Identity identity = this->identity();
  const Result<Dialer::Connection> connection = dialer_.dial(
      through,
      {.purpose = Purpose::kJoin, .address = own, .argument = std::to_string(identity.instance)});
  if (!connection.ok()) return while_waiting(through, connection.status());
  ByteReader in(connection->answer);
  identity.cluster = in.varint();
  identity.node = static_cast<NodeId>(in.varint());
  identity.address = read_address(&in);
  identity.is_set_up = true;
  if (!in.ok() || identity.node == 0) return replication::malformed("answer");
  return identity;
}

Result<std::string> admit_node(ShardClient& client, uint64_t cluster, const Hello& hello,
                               const std::string& seen_as) {
  net::Address address = hello.address;
  if (is_wildcard(address.host)) address.host = seen_as;
  const Result<redis::ReplyValue> id =
      client.call(kMetaGroup, {"ASH.META", "JOIN", hello.argument, address.to_string()},
                  {.is_repeatable = true});
  if (!id.ok()) return Status::busy(redis::error_text(id.status()));
  std::string answer;
  append_varint(&answer, cluster);
  append_varint(&answer, static_cast<uint64_t>(id->number));
  append_address(&answer, address);
  return answer;
}

}  // namespace ashlar::cluster
