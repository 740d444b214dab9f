#include "replication/folder_transfer.h"

#include <algorithm>
#include <chrono>
#include <future>
#include <utility>
#include <vector>

#include "base/best_effort.h"
#include "base/mutants.h"
#include "base/try.h"
#include "db/folder_swap.h"
#include "version/file_names.h"

namespace ashlar::replication {
namespace {

constexpr std::chrono::milliseconds kKeepAliveInterval{200};
// A file is synced after so many bytes, so that the page cache does not pile up writes.
constexpr uint64_t kBytesPerSync = uint64_t{64} << 20;

bool is_retained_file(std::string_view name) {
  const std::string prefix = std::string(kRetainedFolderName) + "/";
  return name.starts_with(prefix) && parse_file_name(name.substr(prefix.size()));
}

bool is_database_file(std::string_view name) {
  return parse_file_name(name) || name == kCurrentFileName || name == kLogRingName ||
         is_retained_file(name);
}

Result<std::vector<DirectoryEntry>> list_database_files(Env& env, const std::string& folder) {
  ASHLAR_TRY_ASSIGN(std::vector<DirectoryEntry> entries, env.list(folder));
  if (const std::string path = join_path(folder, kRetainedFolderName); env.is_name_taken(path)) {
    ASHLAR_TRY_ASSIGN(const std::vector<DirectoryEntry> retained, env.list(path));
    for (const DirectoryEntry& entry : retained)
      entries.emplace_back().name = join_path(kRetainedFolderName, entry.name);
  }
  std::erase_if(entries, [](const DirectoryEntry& entry) { return !is_database_file(entry.name); });
  return entries;
}

Status send_file(Env& env, const std::string& folder, const std::string& name,
                 ChannelWriter* channel, TransferProgress* progress, const Pace& pace) {
  ASHLAR_TRY_ASSIGN(const auto file, env.open_file(join_path(folder, name), {}));
  ASHLAR_TRY_ASSIGN(const uint64_t size, file->size());
  file->advise(0, size, File::Advice::kSequential);
  std::string bytes;
  append_varint(&bytes, size);
  ASHLAR_TRY(channel->add(Type::kFile, {bytes, name}));
  for (uint64_t offset = 0; offset < size; offset += bytes.size()) {
    ASHLAR_TRY_ASSIGN(const std::size_t chunk_bytes, pace ? pace() : kChunkBytes);
    bytes.resize(std::min<uint64_t>(chunk_bytes, size - offset));
    ASHLAR_TRY(file->read(offset, bytes.data(), bytes.size()));
    ASHLAR_TRY(channel->add(Type::kChunk, {bytes}));
    progress->done_bytes += bytes.size();
  }
  return {};
}

Status send_folder(Env& env, const std::string& folder, ChannelWriter* channel,
                   TransferProgress* progress, const Pace& pace) {
  ASHLAR_TRY_ASSIGN(const std::vector<DirectoryEntry> entries, list_database_files(env, folder));
  uint64_t total = 0;
  for (const DirectoryEntry& entry : entries) {
    ASHLAR_TRY_ASSIGN(const auto file, env.open_file(join_path(folder, entry.name), {}));
    ASHLAR_TRY_ASSIGN(const uint64_t size, file->size());
    total += size;
  }
  progress->total_bytes = total;
  std::string counts;
  append_varint(&counts, entries.size());
  append_varint(&counts, total);
  ASHLAR_TRY(channel->add(Type::kFolder, {counts}));
  for (const DirectoryEntry& entry : entries) {
    ASHLAR_TRY(send_file(env, folder, entry.name, channel, progress, pace));
    // The link may be all that keeps a compacted file on the disk.
    ASHLAR_TRY(env.remove(join_path(folder, entry.name)));
  }
  return channel->flush();
}

Status make_checkpoint(Engine& engine, const std::string& folder, CheckpointLog log) {
  // Then there is little WAL to copy, and to replay.
  if (Status flushed = engine.flush(); !flushed.is(StatusCode::kNoSpace)) ASHLAR_TRY(flushed);
  ASHLAR_TRY(engine.env().create_folder(std::string(parent_folder(folder))));
  ASHLAR_TRY(engine.checkpoint(folder, log));
  // A replica goes by the clock of its primary.
  remove_if_possible(engine.env(), join_path(folder, kExpiryRecordName));
  return {};
}

Status receive_file(Env& env, const std::string& folder, ChannelReader* channel,
                    TransferProgress* progress, const std::function<Status()>& on_chunk) {
  ASHLAR_TRY_ASSIGN(const std::string_view payload, channel->expect(Type::kFile));
  ByteReader in(payload);
  const uint64_t size = in.varint();
  const std::string_view name = in.bytes(in.left());
  if (!in.ok() || !is_database_file(name) || size > progress->total_bytes - progress->done_bytes) {
    return malformed("file name or size");
  }
  if (is_retained_file(name)) ASHLAR_TRY(env.create_folder(join_path(folder, kRetainedFolderName)));
  ASHLAR_TRY_ASSIGN(const auto file,
                    env.open_file(join_path(folder, name), {.mode = OpenMode::kCreate}));
  uint64_t offset = 0;
  uint64_t synced = 0;
  ASHLAR_TRY(channel->read_chunks(size, [&](std::string_view chunk) -> Status {
    ASHLAR_TRY(file->write(offset, chunk));
    offset += chunk.size();
    progress->done_bytes += chunk.size();
    if (offset - synced >= kBytesPerSync) {
      ASHLAR_TRY(file->sync());
      synced = offset;
    }
    return on_chunk();
  }));
  return file->sync();
}

}  // namespace

Checkpoint::Checkpoint(Env& env, std::string folder)
    : env_(&env), folder_(new std::string(std::move(folder)), [&env](const std::string* path) {
        best_effort([&] { static_cast<void>(env.remove_tree(*path).ok()); });
        delete path;
      }) {}

Result<Checkpoint> Checkpoint::make(Engine& engine, ChannelWriter* channel, CheckpointLog log) {
  Env& env = engine.env();
  const Checkpoint checkpoint(
      env, join_path(join_path(engine.path(), kSendingFolderName), std::to_string(env.random())));
  std::future<Status> making = std::async(
      std::launch::async, [&] { return make_checkpoint(engine, *checkpoint.folder_, log); });
  while (making.wait_for(kKeepAliveInterval) != std::future_status::ready) {
    ASHLAR_TRY(channel->send(Type::kKeepAlive));
  }
  ASHLAR_TRY(making.get());
  return checkpoint;
}

Status Checkpoint::send(ChannelWriter* channel, TransferProgress* progress,
                        const Pace& pace) const {
  return send_folder(*env_, *folder_, channel, progress, pace);
}

Status receive_folder(Env& env, const std::string& folder, ChannelReader* channel,
                      TransferProgress* progress, const std::function<Status()>& on_chunk,
                      const std::function<Status(uint64_t)>& admit) {
  ASHLAR_TRY_ASSIGN(const std::string_view payload, channel->expect(Type::kFolder));
  ByteReader in(payload);
  const uint64_t files = in.varint();
  progress->done_bytes = 0;
  progress->total_bytes = in.varint();
  if (!in.ok() || in.left() > 0) return malformed("list of files");
  ASHLAR_TRY(env.remove_tree(folder));
  if (admit) ASHLAR_TRY(admit(progress->total_bytes));
  ASHLAR_TRY(env.create_folder(folder));
  for (uint64_t i = 0; i < files; ++i) {
    ASHLAR_TRY(receive_file(env, folder, channel, progress, on_chunk));
  }
  if (const std::string path = join_path(folder, kRetainedFolderName); env.is_name_taken(path))
    ASHLAR_TRY(env.sync_folder(path));
  ASHLAR_TRY(env.sync_folder(folder));
  return env.sync_folder(std::string(parent_folder(folder)));
}

Status verify_folder(Env& env, const std::string& folder, const std::function<bool()>& goes_on) {
  if (ASHLAR_MUTANT("copy-not-verified")) return {};
  Options options;
  options.memory_budget = Options::kMinimumMemoryBudget;
  options.read_only = true;
  options.env = &env;
  ASHLAR_TRY_ASSIGN(const auto engine, Engine::open(folder, options));
  VerifyFindings findings;
  ASHLAR_TRY(engine->verify([&](uint64_t, uint64_t) { return goes_on(); }, &findings));
  if (findings.problems.empty()) return {};
  return Status::corruption("the copy does not verify: " + findings.problems.front());
}

Status remove_transfer_leftovers(Env& env, const std::string& folder) {
  ASHLAR_TRY(env.remove_tree(join_path(folder, kSendingFolderName)));
  return env.remove_tree(join_path(folder, kIncomingFolderName));
}

}  // namespace ashlar::replication
