// A checkpoint on a channel.
//
// A kFolder message has the number of files and their total size, as varints. Each file is a kFile
// message with its size (a varint) and name, and then kChunk messages.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "db/engine.h"
#include "replication/channel.h"

namespace ashlar::replication {

// The subfolder of a database in which checkpoints lie while they are sent.
inline constexpr char kSendingFolderName[] = ".sending";

// Threads: any may read it.
struct TransferProgress {
  std::atomic<uint64_t> done_bytes{0};
  std::atomic<uint64_t> total_bytes{0};
};

// Waits until the next chunk may be sent, and returns its largest size, from 1 to kChunkBytes.
using Pace = std::function<Result<std::size_t>()>;

// A checkpoint in kSendingFolderName, which is removed with the object. The engine may be closed
// before that.
class Checkpoint {
 public:
  // Sends kKeepAlive meanwhile.
  static Result<Checkpoint> make(Engine& engine, ChannelWriter* channel,
                                 CheckpointLog log = CheckpointLog::kUnflushed);
  // Once.
  Status send(ChannelWriter* channel, TransferProgress* progress, const Pace& pace = {}) const;

 private:
  Checkpoint(Env& env, std::string folder);

  Env* env_;
  std::shared_ptr<const std::string> folder_;  // its deleter removes the folder
};

// Replaces `folder` by the files that arrive, durably. `on_chunk` may end it with an error, and so
// may `admit`, which is given their total size before any is written.
//   kCorruption  the stream is malformed, or names a file that no database has.
Status receive_folder(Env& env, const std::string& folder, ChannelReader* channel,
                      TransferProgress* progress, const std::function<Status()>& on_chunk,
                      const std::function<Status(uint64_t)>& admit = {});

// Reads all of a received database and checks it, within the smallest memory budget.
//   kCorruption  names the first problem.
//   kAborted     `goes_on` returned false.
Status verify_folder(Env& env, const std::string& folder, const std::function<bool()>& goes_on);

// Removes what transfers into or out of an open database's folder have left behind.
Status remove_transfer_leftovers(Env& env, const std::string& folder);

}  // namespace ashlar::replication
