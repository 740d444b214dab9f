#include "tools/migrate/cluster_layout.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <optional>
#include <span>
#include <sstream>
#include <utility>

#include "base/try.h"
#include "client/dispatch.h"
#include "resp/numbers.h"
#include "tools/migrate/replies.h"

namespace ashlar::tools::migrate {
namespace {

// The columns of a line of CLUSTER NODES.
enum NodeColumn : std::size_t {
  kIdColumn,
  kAddressColumn,
  kFlagsColumn,
  kEpochColumn = 6,
  kLinkColumn,
  kFirstSlotsColumn
};
using NodeLines = std::map<std::string, client::Words, std::less<>>;  // by id

Status malformed_node_list() {
  return unexpected("CLUSTER NODES", Reply());
}

// The column reads "host:port@bus,hostname".
std::optional<net::Address> address_in(const client::Words& line) {
  const std::string_view column = line[kAddressColumn];
  const std::string_view place = column.substr(0, column.find('@'));
  const std::size_t colon = place.rfind(':');
  if (colon == std::string_view::npos) return std::nullopt;
  return client::announced_address(place.substr(0, colon), place.substr(colon + 1));
}

// A migrating slot reads "[slot->-id]".
Status read_own_line(const client::Words& own, const NodeLines& lines, NodeList* list) {
  constexpr std::string_view kArrow = "->-";
  list->own_claims = own[kEpochColumn];
  for (std::string_view slots : std::span(own).subspan(kFirstSlotsColumn)) {
    list->own_claims.append(" ").append(slots);
    if (!slots.starts_with('[') || !slots.ends_with(']')) continue;
    slots = slots.substr(1, slots.size() - 2);
    const std::size_t arrow = slots.find(kArrow);
    if (arrow == std::string_view::npos) continue;
    const int64_t slot = redis::parse_integer(slots.substr(0, arrow)).value_or(-1);
    const auto target = lines.find(slots.substr(arrow + kArrow.size()));
    const auto address = target == lines.end() ? std::nullopt : address_in(target->second);
    if (slot < 0 || slot >= redis::kHashSlots || !address) return malformed_node_list();
    list->migrations[*address].set(static_cast<std::size_t>(slot));
  }
  return {};
}

// The beginning of a key that the user may read, so that probes match the user's key patterns.
Result<std::string> readable_stem(client::Connection& master) {
  constexpr std::size_t kMaximumStemBytes = 128;
  ASHLAR_TRY_ASSIGN(const Reply page, master.call({"SCAN", "0", "COUNT", "1000"}));
  if (page.items.size() != 2) return unexpected("SCAN", page);
  for (const Reply& key : page.items[1].items) {
    std::string stem = key.text.substr(0, std::min(kMaximumStemBytes, key.text.find('{')));
    ASHLAR_TRY_ASSIGN(const Reply type, master.call({"TYPE", stem + "{0}"}));
    if (client::error_kind(type) != client::ErrorKind::kNoPermission) return stem;
  }
  return std::string();
}

// For a user without CLUSTER NODES. A master answers ASK for an absent key of a migrating slot.
Result<NodeList> probe_migrations(client::Connection& master) {
  ASHLAR_TRY_ASSIGN(const std::string stem, readable_stem(master));
  SlotSet probed;
  for (uint64_t number = 0, left = probed.size(); left > 0; ++number) {
    const std::string key = fmt::format("{}{{{}}}ashlar-import-probe", stem, number);
    const auto slot = static_cast<std::size_t>(redis::hash_slot(key));
    if (probed[slot]) continue;
    probed.set(slot);
    --left;
    master.send(client::Words{"TYPE", key});
  }
  NodeList list;
  for (std::size_t i = 0; i < probed.size(); ++i) {
    ASHLAR_TRY_ASSIGN(const Reply reply, master.receive());
    if (client::error_kind(reply) == client::ErrorKind::kNoPermission) {
      return Status::invalid_argument(
          "the user cannot see whether slots are being migrated; give it +cluster|nodes");
    }
    const std::optional<client::Redirection> to = client::Redirection::of(reply);
    list.own_claims += !to ? 'o' : to->is_ask ? 'm' : '-';
    if (to && to->is_ask) list.migrations[to->address].set(static_cast<std::size_t>(to->slot));
  }
  return list;
}

Result<NodeList> read_node_list(const client::Url& url, const client::ConnectionOptions& options) {
  ASHLAR_TRY_ASSIGN(const auto master, client::Connection::open(url, options));
  ASHLAR_TRY_ASSIGN(const Reply reply, master->call({"CLUSTER", "NODES"}));
  if (!client::is_error(reply)) return parse_node_list(reply.text);
  if (!master->is_cluster()) return NodeList();  // a proxy
  return probe_migrations(*master);
}

}  // namespace

Result<NodeList> parse_node_list(const std::string& text) {
  NodeLines lines;
  std::istringstream input(text);
  for (std::string line; std::getline(input, line);) {
    std::istringstream columns(line);
    const client::Words words(std::istream_iterator<std::string>{columns}, {});
    if (words.empty()) continue;
    if (words.size() < kFirstSlotsColumn) return malformed_node_list();
    lines[words[kIdColumn]] = words;
  }
  NodeList list;
  for (const auto& [id, line] : lines) {
    if (line[kFlagsColumn].starts_with("myself")) ASHLAR_TRY(read_own_line(line, lines, &list));
    const std::optional<net::Address> address = address_in(line);
    if (address && line[kFlagsColumn] == "master" && line[kLinkColumn] == "connected" &&
        line.size() == kFirstSlotsColumn) {
      list.slotless_masters.insert(*address);
    }
  }
  return list;
}

client::Url url_at(client::Url seed, const net::Address& address) {
  seed.socket_path.clear();
  if (!address.host.empty()) seed.address.host = address.host;
  seed.address.port = address.port;
  return seed;
}

Result<ClusterLayout> read_slot_owners(client::Connection& connection, const client::Url& seed) {
  ASHLAR_TRY_ASSIGN(const Reply slots, connection.call({"CLUSTER", "SLOTS"}));
  if (slots.kind != Reply::Kind::kArray) return unexpected("CLUSTER SLOTS", slots);
  std::map<int64_t, const Reply*> ranges;
  for (const Reply& range : slots.items) {
    if (range.items.size() < 3 || range.items[2].items.size() < 2) {
      return unexpected("CLUSTER SLOTS", slots);
    }
    ranges[range.items[0].number] = &range;
  }
  ClusterLayout layout;
  int64_t next_slot = 0;
  for (const auto& [first, range] : ranges) {
    const int64_t last = range->items[1].number;
    if (first != next_slot || last < first || last >= redis::kHashSlots) break;
    next_slot = last + 1;
    const std::vector<Reply>& node = range->items[2].items;
    client::Url url = url_at(seed, {node[0].text, static_cast<uint16_t>(node[1].number)});
    layout.fingerprint += fmt::format("{} {} ", last, url.place());
    if (std::ranges::count(layout.masters, url) == 0) layout.masters.push_back(std::move(url));
  }
  if (next_slot == redis::kHashSlots) return layout;
  return Status::io_error(fmt::format("slot {} of the cluster has no master", next_slot));
}

Result<ClusterLayout> read_cluster_layout(const client::Url& seed,
                                          const client::ConnectionOptions& options) {
  ASHLAR_TRY_ASSIGN(const auto connection, client::Connection::open(seed, options));
  ASHLAR_TRY_ASSIGN(ClusterLayout layout, read_slot_owners(*connection, seed));
  for (const client::Url& master : layout.masters) {
    ASHLAR_TRY_ASSIGN(NodeList list, read_node_list(master, options));
    layout.fingerprint.append("\n").append(list.own_claims);
    layout.slotless_masters.merge(list.slotless_masters);
    for (const auto& [target, slots] : list.migrations)
      layout.migrations[url_at(master, target).address] |= slots;
  }
  return layout;
}

}  // namespace ashlar::tools::migrate
