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

// What the founders have to agree on.
std::string describe_terms(const redis::ClusterSettings& settings) {
  std::vector<net::Address> addresses = settings.founders;
  std::ranges::sort(addresses);
  std::string terms = "--shards " +
                      (settings.shards == 0 ? "unset" : std::to_string(settings.shards)) +
                      " --cluster-init";
  for (const net::Address& address : addresses) terms += " " + address.to_string();
  return terms;
}

// A refusal may end when the other node is started with other settings.
Status while_waiting(const net::Address& address, const Status& status) {
  return Status::busy(address.to_string() + ": " + std::string(status.message()));
}

}  // namespace

struct Formation::Greeting {
  static Result<Greeting> decode(std::string_view bytes) {
    ByteReader in(bytes);
    Greeting greeting{in.varint(), std::string(in.prefixed()), Founder::read(&in), {}};
    ASHLAR_TRY_ASSIGN(greeting.founding, Founding::decode(in.prefixed()));
    if (in.left() > 0) greeting.format = in.varint();
    return greeting;
  }

  uint64_t cluster = 0;
  std::string terms;
  Founder node;  // without its address
  Founding founding;
  // The format version of its cluster; without one, the newest that the node supports.
  uint64_t format = kBaselineFormat;
};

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

std::string Formation::greeting() const {
  const Identity own = identity();
  std::string bytes;
  append_varint(&bytes, own.cluster);
  append_prefixed(&bytes, describe_terms(settings_.cluster));
  Founder{{}, own.instance, seeds_}.append_to(&bytes);
  append_prefixed(&bytes, own.founding.encode());
  append_varint(&bytes, own.cluster != 0 ? context_.required_format() : kNewestFormat);
  return bytes;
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
  uint64_t format = kNewestFormat;
  Status waiting;
  for (const net::Address& address : addresses) {
    const Result<Dialer::Connection> connection = dialer_.dial(address, {});
    Result<Greeting> greeting =
        connection.ok() ? Greeting::decode(connection->answer) : connection.status();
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
    format = std::min(format, greeting->format);
    greeting->node.address = address;
    identity.founding.founders.push_back(std::move(greeting->node));
  }
  if (formed && identity.node != 0) return adopt(formed->second, formed->first, identity.address);
  ASHLAR_TRY(waiting);
  if (identity.node == 0) {
    return Status::invalid_argument(
        "none of the addresses in --cluster-init is this node's cluster port");
  }
  const auto has_seeds = [](const Founder& founder) { return !founder.seeds.empty(); };
  // Data that the founders bring is split only on request.
  const int usual = std::ranges::any_of(identity.founding.founders, has_seeds) ? 1 : kUsualShards;
  identity.founding.shards = settings_.cluster.shards == 0 ? usual : settings_.cluster.shards;
  ASHLAR_TRY(check_seeds(identity.founding));
  ASHLAR_TRY(context_.require_format(format));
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
  if (founders.empty() || std::ranges::count(founders, own, &Founder::address) > 0)
    return join(through, own);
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
