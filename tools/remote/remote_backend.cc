#include "tools/remote/remote_backend.h"

#include <map>

#include "api/database_internals.h"
#include "remote/link_backend.h"

namespace ashlar::tools::on_server {
namespace {

// It fits one commit of the smallest server.
constexpr uint64_t kRemoteBatchBytes = uint64_t{1} << 20;

// Independent requests, of which only the last for a key is kept, as their order is not.
std::vector<Request> sets_for_cluster(const Batch& batch) {
  std::map<std::string_view, Batch::Write> last;
  batch.for_each_write([&](const Batch::Write& write) { last[write.key] = write; });
  std::vector<Request> requests;
  requests.reserve(last.size());
  for (const auto& [key, write] : last) requests.push_back(key_write(remote::set_command(write)));
  return requests;
}

Result<std::vector<bool>> insert_in_cluster(Link& link, const Batch& batch) {
  std::vector<Request> requests;
  batch.for_each_write([&](const Batch::Write& write) {
    requests.push_back(key_write({"SET", std::string(write.key), std::string(write.value), "NX"}));
  });
  const Result<std::vector<Reply>> replies = link.pipeline(std::move(requests));
  // Other entries may be stored, so the importer must not send the batch again in parts.
  if (replies.status().is(StatusCode::kTooLarge) && batch.size() > 1) {
    return Status::invalid_argument(std::string(replies.status().message()) +
                                    "; --batch 1 names the line, and lets --skip-bad leave it out");
  }
  ASHLAR_TRY(replies.status());
  std::vector<bool> written;
  written.reserve(batch.size());
  for (const Reply& reply : *replies) written.push_back(reply.kind != Reply::Kind::kNull);
  return written;
}

}  // namespace

Result<std::shared_ptr<Link>> RemoteBackend::current_link() const {
  api::TransactionBackend* const open = DatabaseInternals::bound(db_);
  return open != nullptr ? Server::link_of(*open) : server_->lease();
}

Result<uint64_t> RemoteBackend::del(const std::set<std::string>& keys) {
  ASHLAR_TRY_ASSIGN(const auto link, current_link());
  std::map<int, Words> by_slot;
  // In a transaction, keys of several slots are refused together.
  const bool is_split = link->is_cluster() && !link->in_transaction();
  for (const std::string& key : keys) {
    ASHLAR_TRY(check_key(key));
    by_slot.try_emplace(is_split ? redis::hash_slot(key) : 0, Words{"DEL"})
        .first->second.push_back(key);
  }
  std::vector<Request> requests;
  requests.reserve(by_slot.size());
  for (auto& [slot, words] : by_slot) requests.push_back(key_write(std::move(words)));
  ASHLAR_TRY_ASSIGN(const std::vector<Reply> replies, link->pipeline(std::move(requests)));
  uint64_t found = 0;
  for (const Reply& reply : replies) found += static_cast<uint64_t>(reply.number);
  return found;
}

Result<Explanation> RemoteBackend::explain(std::string_view prefix, std::string_view filter,
                                           const QueryOptions& options, bool as_json) {
  ASHLAR_TRY_ASSIGN(const auto link, current_link());
  const QueryCall call{QueryCall::Kind::kExplain, prefix, filter, &options};
  Explanation explanation;
  ASHLAR_TRY_ASSIGN((as_json ? explanation.json : explanation.text),
                    remote::LinkBackend(link).explain_as(call, as_json));
  return explanation;
}

uint64_t RemoteBackend::most_batch_bytes() {
  return kRemoteBatchBytes;
}

Result<std::vector<bool>> RemoteBackend::find_existing(const Batch& batch) {
  ASHLAR_TRY_ASSIGN(const auto link, current_link());
  std::vector<Request> requests;
  batch.for_each_write([&](const Batch::Write& write) {
    requests.push_back(key_read({"EXISTS", std::string(write.key)}));
  });
  ASHLAR_TRY_ASSIGN(const std::vector<Reply> replies, link->pipeline(std::move(requests)));
  std::vector<bool> existing(replies.size());
  for (std::size_t i = 0; i < replies.size(); ++i) existing[i] = replies[i].number != 0;
  return existing;
}

Status RemoteBackend::write(const Batch& batch) {
  ASHLAR_TRY_ASSIGN(const auto link, current_link());
  if (batch.empty()) return {};
  if (link->is_cluster()) return link->pipeline(sets_for_cluster(batch)).status();
  ASHLAR_TRY_ASSIGN(std::vector<Words> commands, remote::batch_commands(batch, {}));
  return link->call(atomic_write(std::move(commands))).status();
}

Result<std::vector<bool>> RemoteBackend::insert(const Batch& batch) {
  ASHLAR_TRY_ASSIGN(const auto link, current_link());
  if (link->is_cluster()) return insert_in_cluster(*link, batch);
  Words words = {"MSETNX"};
  batch.for_each_write([&](const Batch::Write& write) {
    words.emplace_back(write.key);
    words.emplace_back(write.value);
  });
  ASHLAR_TRY_ASSIGN(const Reply reply, link->call(key_write(std::move(words))));
  return std::vector<bool>(batch.size(), reply.number != 0);
}

}  // namespace ashlar::tools::on_server
