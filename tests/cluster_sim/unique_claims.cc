#include "cluster_sim/unique_claims.h"

#include <memory>
#include <set>
#include <string>
#include <utility>

#include "base/key_prefix.h"
#include "cluster/span/deferred_access.h"
#include "cluster/span/span_transaction.h"
#include "cluster_sim/bookings.h"

namespace ashlar::cluster_sim {
namespace {

constexpr char kUserPrefix[] = "user:";
constexpr uint64_t kUsers = 8;
constexpr uint64_t kUserNames = 12;
constexpr std::size_t kClaimMemory = std::size_t{1} << 20;

Status store_user(Process& process, World& world, const std::string& document) {
  const auto topology = process.coordinator().topology();
  if (!topology->is_complete()) return cluster::not_leader();
  const auto has_hung_up = [&world, end = world.now() + 2 * kSecond] { return world.now() > end; };
  cluster::GatewayTransaction transaction(
      {process.coordinator(), process.lanes(), has_hung_up, kClaimMemory}, {},
      std::make_unique<cluster::DeferredAccess>(
          cluster::DeferredAccess::Parts{process.coordinator(), process.cuts(), has_hung_up},
          topology));
  cluster::SpanBackend& backend = transaction.backend();
  const std::string key = kUserPrefix + std::to_string(world.random.below(kUsers));
  ASHLAR_TRY(backend.prefetch({key}));  // also learns the time
  const uint64_t expiry = world.random.one_in(3) ? backend.now_ms() + world.random.below(2000) : 0;
  ASHLAR_TRY(backend.set(key, document, expiry));
  return transaction.commit();
}

void check_users(Process& process, World& world) {
  const auto cut = process.cuts().take_for_reading(cluster::Patience(&process.coordinator()));
  if (!cut.ok()) return;
  cluster::CutAccess access(*cut, &process.coordinator(), false);
  cluster::SpanBackend backend(&access, 0, kClaimMemory);
  std::set<std::string> documents;
  const auto cursor = backend.new_cursor({.from = kUserPrefix, .to = end_of_prefix(kUserPrefix)});
  for (; cursor->valid(); cursor->next()) {
    if (!documents.emplace(cursor->entry().value).second)
      world.fail("a unique value has two owners: " + std::string(cursor->entry().value));
  }
}

void claim(Process& process, World& world, const std::string& document) {
  const Status stored = store_user(process, world, document);
  if (stored.is(StatusCode::kDuplicate)) world.note(process.id(), "duplicate refused", document);
  if (!stored.ok()) return;
  world.note(process.id(), "unique value taken", document);
  check_users(process, world);
}

}  // namespace

Status create_unique_index(const cluster::GroupContext& context) {
  for (int shard = 1; shard <= context.identity.founding.shards; ++shard) {
    const std::string folder = context.folder_of(static_cast<GroupId>(shard));
    ASHLAR_TRY_ASSIGN(auto database, Database::open(folder, context.options_for({})));
    ASHLAR_TRY(database->create_index("name",
                                      {.prefix = kUserPrefix, .fields = {"name"}, .unique = true}));
    ASHLAR_TRY(create_booking_index(*database));
    ASHLAR_TRY(Database::close(std::move(database)));
  }
  return {};
}

void claim_unique_values(Cluster& cluster, uint64_t end) {
  World& world = cluster.world;
  if (world.now() >= end) return;
  const std::string document =
      R"({"name": )" + std::to_string(world.random.below(kUserNames)) + "}";
  const std::vector<Process*> running = cluster.processes();
  for (int rival = 0; rival < 2 && !running.empty(); ++rival) {
    Process& process = *world.pick(running);
    process.after(world.random.below(5 * kMillisecond), [&process, &world, document] {
      process.tasks().start([&process, &world, document] { claim(process, world, document); });
    });
  }
  world.after(world.random.below(kSecond), [&cluster, end] { claim_unique_values(cluster, end); });
}

}  // namespace ashlar::cluster_sim
