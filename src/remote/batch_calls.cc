// Batches.
#include <algorithm>
#include <utility>

#include "base/ttl.h"
#include "db/write/commit.h"
#include "remote/link_backend.h"

namespace ashlar::remote {
namespace {

// The server refuses a time to live whose end overflows.
constexpr std::chrono::milliseconds kLongestTtl{INT64_MAX / 2};
// Marks the start of a batch within a transaction.
constexpr std::string_view kBatchSavepoint{"\0batch", 6};

Words& continue_command(const char* name, std::vector<Words>* commands) {
  if (commands->empty() || commands->back().front() != name) commands->push_back({name});
  return commands->back();
}

Status add_command(const Batch::Write& write, std::vector<Words>* commands) {
  if (write.operation == Batch::Operation::kDeleteRange) {
    ASHLAR_TRY(check_range(write.key, write.value));
    commands->push_back(
        {"ASH.DELRANGE", std::string(std::max(write.key, kLeastKey)), std::string(write.value)});
    return {};
  }
  ASHLAR_TRY(check_key(write.key));
  if (write.operation == Batch::Operation::kDelete) {
    continue_command("DEL", commands).emplace_back(write.key);
    return {};
  }
  ASHLAR_TRY(check_value(write.value));
  ASHLAR_TRY(check_ttl(write.ttl));
  if (write.expires_at_ms || write.ttl.count() != 0) {
    commands->push_back(set_command(write));
  } else {
    Words& words = continue_command("MSET", commands);
    words.emplace_back(write.key);
    words.emplace_back(write.value);
  }
  return {};
}

}  // namespace

Status check_ttl(std::chrono::milliseconds ttl) {
  return ashlar::check_ttl(
      ttl, static_cast<uint64_t>(milliseconds_of(std::chrono::system_clock::now())));
}

Words set_command(const Batch::Write& write) {
  Words words = {"SET", std::string(write.key)};
  words.emplace_back(write.value);
  if (write.expires_at_ms) {
    const uint64_t at_ms = std::clamp<uint64_t>(*write.expires_at_ms, 1, INT64_MAX);
    words.insert(words.end(), {"PXAT", std::to_string(at_ms)});
  } else if (write.ttl.count() != 0) {
    words.insert(words.end(), {"PX", std::to_string(std::min(write.ttl, kLongestTtl).count())});
  }
  return words;
}

Result<std::vector<Words>> batch_commands(const Batch& batch,
                                          std::chrono::milliseconds default_ttl) {
  std::vector<Words> commands;
  Status status;
  batch.for_each_write([&](Batch::Write write) {
    if (write.ttl.count() == 0 && !write.expires_at_ms) write.ttl = default_ttl;
    if (status.ok()) status = add_command(write, &commands);
  });
  ASHLAR_TRY(status);
  return commands;
}

// MULTI would keep the other commands if one failed, so several commands need a transaction.
Status LinkBackend::write(const Batch& batch, const WriteOptions& options) {
  Link& link = *link_;
  ASHLAR_TRY_ASSIGN(std::vector<Words> commands, batch_commands(batch, options.ttl));
  std::vector<Request> requests;
  requests.reserve(commands.size());
  for (Words& words : commands) {
    const auto make = words.front() == "ASH.DELRANGE" ? long_write : key_write;
    requests.push_back(make(std::move(words)));
  }
  if (requests.size() <= 1) return link.pipeline(std::move(requests)).status();
  if (!link.in_transaction())
    return link.transact([&] { return link.pipeline(requests).status(); });
  ASHLAR_TRY(link.savepoint(kBatchSavepoint));
  Status written = link.pipeline(std::move(requests)).status();
  if (!written.ok()) ASHLAR_TRY(link.rollback_to(kBatchSavepoint));
  return written;
}

}  // namespace ashlar::remote
