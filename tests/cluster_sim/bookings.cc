#include "cluster_sim/bookings.h"

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "api/database_internals.h"
#include "cluster/commit/query_trace.h"
#include "cluster/span/deferred_access.h"
#include "cluster/span/span_transaction.h"
#include "query/query_calls.h"

namespace ashlar::cluster_sim {
namespace {

constexpr char kBookingPrefix[] = "booking:";
constexpr uint64_t kRooms = 2;
constexpr uint64_t kBookings = 8;
constexpr std::size_t kBookingMemory = std::size_t{1} << 20;

// Stands for ASH.PART TRACE. A snapshot never changes, so the call needs no messages.
Result<std::string> find_on_shard(Cluster& nodes, const cluster::Cut& cut, int shard,
                                  const std::string& filter, std::vector<std::string>* keys) {
  const cluster::Coordinator::Lease& snapshot = *cut.snapshots.at(shard);
  Process* const process = nodes.process(snapshot.target.node);
  const auto replica = process == nullptr ? nullptr : process->host().find(snapshot.target.group);
  if (replica == nullptr) return cluster::snapshot_is_lost();
  const redis::Shard::Lease lease = replica->shard->try_lease();
  const auto pinned = replica->participant.snapshots.find(snapshot.token);
  if (!lease || pinned == nullptr || !pinned->is_in(replica->shard->engine()))
    return cluster::snapshot_is_lost();
  TransactionState reader(replica->shard->engine(), {.isolation = Isolation::kSnapshot},
                          &DatabaseInternals::indexes(replica->shard->database()));
  ASHLAR_TRY(pinned->show(
      cut.overlays.contains(shard) ? cut.overlays.at(shard) : cluster::Overlay(), &reader));
  cluster::QueryTrace trace;
  QueryMoment moment = QueryMoment::of(reader);
  moment.reads = trace.wrap(std::move(moment.reads));
  const DocumentRange found =
      find_documents(std::move(moment), kBookingPrefix, filter,
                     {.plan = nodes.world.random.one_in(20) ? "scan" : "index room"});
  for (const Entry& entry : found) {
    if (snapshot.target.slots.contains(cluster::slot_of(entry.key))) keys->emplace_back(entry.key);
  }
  ASHLAR_TRY(found.status());
  return nodes.world.random.one_in(20) ? "" : trace.encode();  // as if it were too large
}

// "held" is in no index, so a room can also be booked without a new index entry.
Status book_or_free(Cluster& nodes, Process& process, uint64_t room) {
  World& world = nodes.world;
  const auto topology = process.coordinator().topology();
  if (!topology->is_complete()) return cluster::not_leader();
  const auto has_hung_up = [&world, end = world.now() + kSecond] { return world.now() > end; };
  cluster::GatewayTransaction transaction(
      {process.coordinator(), process.lanes(), has_hung_up, kBookingMemory}, {},
      std::make_unique<cluster::DeferredAccess>(
          cluster::DeferredAccess::Parts{process.coordinator(), process.cuts(), has_hung_up},
          topology));
  cluster::SpanBackend& backend = transaction.backend();
  const std::string start = R"({"room": )" + std::to_string(room) + R"(, "held": )";
  ASHLAR_TRY_ASSIGN(const cluster::Cut* const cut, backend.access().cut_for_query(kBookingPrefix));
  cluster::QueryReads reads;
  std::vector<std::string> holders;
  for (const auto& [shard, snapshot] : cut->snapshots) {
    ASHLAR_TRY_ASSIGN(const std::string trace,
                      find_on_shard(nodes, *cut, shard, start + "true}", &holders));
    reads.add(shard, trace);
  }
  ASHLAR_TRY(backend.access().note_query(kBookingPrefix, &reads));
  if (holders.size() > 1) world.fail("a room is booked twice");
  ASHLAR_TRY(holders.empty()
                 ? backend.set(kBookingPrefix + std::to_string(world.random.below(kBookings)),
                               start + "true}", 0)
                 : backend.set(holders[0], start + "false}", 0));
  return transaction.commit();
}

}  // namespace

Status create_booking_index(Database& shard) {
  return shard.create_index("room", {.prefix = kBookingPrefix, .fields = {"room"}});
}

void book_rooms(Cluster& cluster, uint64_t end, uint64_t pause) {
  World& world = cluster.world;
  if (world.now() >= end) return;
  const std::vector<Process*> running = cluster.processes();
  for (int rival = 0; rival < 3 && !running.empty(); ++rival) {
    Process& process = *world.pick(running);
    const auto client = [&cluster, &process, room = world.random.below(kRooms)] {
      const Status status = book_or_free(cluster, process, room);
      if (status.ok()) cluster.world.note(process.id(), "booking");
      if (status.is(StatusCode::kConflict)) cluster.world.note(process.id(), "booking conflict");
    };
    process.after(world.random.below(5 * kMillisecond),
                  [&process, client] { process.tasks().start(client); });
  }
  world.after(world.random.below(pause),
              [&cluster, end, pause] { book_rooms(cluster, end, pause); });
}

}  // namespace ashlar::cluster_sim
