// Exported functions for opening and closing, snapshots and maintenance.
#include <chrono>
#include <utility>

#include "addon.h"
#include "ashlar/path.h"
#include "ashlar/size.h"

namespace ashlar::node {
namespace {

// () -> the handle of a database that is not open yet
napi_value create_store(const Call& call) {
  auto store = std::make_shared<Store>(Store{std::make_shared<Scheduler>(call.js.env)});
  std::erase_if(call.addon.stores, [](const auto& weak) { return weak.expired(); });
  call.addon.stores.push_back(store);
  return call.js.count(call.addon.add(Source{std::move(store)}));
}

// (whether calls may be answered on this thread)
napi_value allow_immediate_calls(const Call& call) {
  call.addon.allows_immediate_calls = call[0].boolean();
  return nullptr;
}

// (path)
napi_value check_path(const Call& call) {
  require(check_folder_path(call[0].bytes()));
  return nullptr;
}

Options open_options(const Value& given) {
  Options options;
  if (!given["memoryBudget"].is_undefined())
    options.memory_budget = given["memoryBudget"].integer();
  options.durability = durability_of(given["onDisk"]).value_or(options.durability);
  options.compression = static_cast<Compression>(given["compression"].integer());
  options.create_if_missing = given["createIfMissing"].boolean();
  options.read_only = given["readOnly"].boolean();
  options.log_archive = given["logArchive"].bytes();
  options.lock_wait = std::chrono::milliseconds(given["lockWait"].integer());
  return options;
}

// (database, path, options)
napi_value open_store(const Call& call) {
  const Options options = open_options(call[2]);
  const Source& source = call.source();
  return source.submit(kSlowQueue, [source, path = call[1].bytes(), options] {
    source.store->database = require(Database::open(path, options));
    return Reply();
  });
}

// (database, size limit or undefined, memory budget or undefined)
napi_value memory_store(const Call& call) {
  Database::MemoryOptions options;
  if (!call[1].is_undefined()) options.size_limit = call[1].integer();
  if (!call[2].is_undefined()) options.memory_budget = call[2].integer();
  const Source& source = call.source();
  return source.submit(kSlowQueue, [source, options] {
    source.store->database = require(Database::memory(options));
    return Reply();
  });
}

// (database, target, options, options of the connection)
napi_value connect_store(const Call& call) {
  const Value given = call[3];
  ConnectOptions options{.database = open_options(call[2]),
                         .timeout = std::chrono::milliseconds(given["timeout"].integer()),
                         .user = given["user"].bytes(),
                         .tls_ca_file = given["tlsCaFile"].bytes(),
                         .tls_certificate_file = given["tlsCertificateFile"].bytes(),
                         .tls_key_file = given["tlsKeyFile"].bytes()};
  if (!given["password"].is_undefined()) options.password = given["password"].bytes();
  const Source& source = call.source();
  source.store->is_connected = true;
  source.store->scheduler->use_own_workers(call[1].bytes().find("://") != std::string::npos);
  return source.submit(kSlowQueue, [source, target = call[1].bytes(), options] {
    source.store->database = require(Database::connect(target, options));
    return Reply();
  });
}

// (database). Pending calls finish first, and they hold the last references to readers, feeds,
// snapshots and transactions.
napi_value close_store(const Call& call) {
  const std::shared_ptr<Store> store = call.source().store;
  std::erase_if(call.addon.readers,
                [&](const auto& entry) { return entry.second->source().store == store; });
  std::erase_if(call.addon.feeds, [&](const auto& entry) { return entry.second.store == store; });
  std::erase_if(call.addon.sources, [&](const auto& entry) { return entry.second.store == store; });
  return store->scheduler->submit_last(
      [store] { return status_reply(Database::close(std::move(store->database))); });
}

// (database) -> handle
napi_value take_snapshot(const Call& call) {
  return call.js.count(call.addon.add(call.source().pinned()));
}

// (snapshot). It returns a promise if the end of the snapshot waits for another process.
napi_value release_snapshot(const Call& call) {
  if (!call.addon.sources.contains(call.handle())) return nullptr;
  const auto source = std::make_shared<Source>(call.take(call.addon.sources));
  if (!source->store->is_connected) return nullptr;
  return source->submit(kSlowQueue, [source] {
    source->snapshot.reset();
    return Reply();
  });
}

// (database)
template <Status (Database::*Function)(), QueueId Queue>
napi_value maintain(const Call& call) {
  const Source& source = call.source();
  return source.submit(Queue, [source] { return status_reply((source.database().*Function)()); });
}

// (database, folder)
napi_value make_checkpoint(const Call& call) {
  const Source& source = call.source();
  return source.submit(kSlowQueue, [source, folder = call[1].bytes()] {
    return status_reply(source.database().checkpoint(folder));
  });
}

Reply backup_reply(const BackupInfo& backup) {
  return [backup](Js js) {
    return js.object({{"number", js.count(backup.number)},
                      {"takenAt", js.count(backup.taken_us / 1000)},
                      {"files", js.count(backup.files)},
                      {"bytes", js.count(backup.bytes)}});
  };
}

// (database, folder)
napi_value make_backup(const Call& call) {
  const Source& source = call.source();
  return source.submit(kSlowQueue, [source, folder = call[1].bytes()] {
    return backup_reply(require(source.database().backup(folder)));
  });
}

// (database that is not open, folder, destination, number)
napi_value restore_from_backup(const Call& call) {
  const RestoreOptions options{.number = static_cast<uint64_t>(call[3].integer())};
  return call.source().submit(kSlowQueue, [from = call[1].bytes(), to = call[2].bytes(), options] {
    return backup_reply(require(restore_backup(from, to, options)).backup);
  });
}

// (database)
napi_value verify_files(const Call& call) {
  const Source& source = call.source();
  return source.submit(kSlowQueue, [source]() -> Reply {
    return [report = require(source.database().verify())](Js js) {
      const auto text = [&](const std::string& problem) { return js.text(problem); };
      return js.object({{"files", js.count(report.files)},
                        {"bytes", js.count(report.bytes)},
                        {"entries", js.count(report.entries)},
                        {"problems", js.array(report.problems, text)}});
    };
  });
}

// (database, from, to) -> bytes
napi_value estimate_size(const Call& call) {
  const Source& source = call.source();
  return source.submit(kSlowQueue, [source, from = call[1].bytes(), to = call[2].bytes()] {
    // The engine takes an empty `to` for no bound, and abstract-level for the least key.
    return count_reply(to.empty() ? 0 : require(approximate_size(source.database(), from, to)));
  });
}

// (database) -> JSON
napi_value read_statistics(const Call& call) {
  const Source& source = call.source();
  return source.submit(kSlowQueue,
                       [source] { return text_reply(source.database().statistics().to_json()); });
}

}  // namespace

std::span<const Export> database_exports() {
  static constexpr Export kExports[] = {
      {"allowImmediateCalls", allow_immediate_calls},
      {"checkFolderPath", check_path},
      {"create", create_store},
      {"open", open_store},
      {"memory", memory_store},
      {"connect", connect_store},
      {"close", close_store},
      {"snapshot", take_snapshot},
      {"releaseSnapshot", release_snapshot},
      {"sync", maintain<&Database::sync, kWriteQueue>},
      {"flush", maintain<&Database::flush, kSlowQueue>},
      {"compact", maintain<&Database::compact, kSlowQueue>},
      {"checkpoint", make_checkpoint},
      {"backup", make_backup},
      {"restoreBackup", restore_from_backup},
      {"verify", verify_files},
      {"approximateSize", estimate_size},
      {"statistics", read_statistics},
  };
  return kExports;
}

}  // namespace ashlar::node
