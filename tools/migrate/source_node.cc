#include "tools/migrate/source_node.h"

#include <utility>

#include "base/job_keys.h"
#include "base/try.h"

namespace ashlar::tools::migrate {
namespace {

constexpr const char* kScanCount = "1000";

bool has_slot_of(const SlotSet& slots, std::string_view key) {
  return slots[static_cast<std::size_t>(redis::hash_slot(key))];
}

}  // namespace

client::Request read_of(std::string_view key, client::Words words) {
  return {.words = std::move(words), .slot = redis::hash_slot(key), .is_repeatable = true};
}

SourceNode::SourceNode(KeySpace space, client::ConnectionOptions options, LeftOut* left_out)
    : space_(std::move(space)), options_(std::move(options)), left_out_(left_out) {}

Result<std::unique_ptr<SourceNode>> SourceNode::open(const KeySpace& space,
                                                     const client::ConnectionOptions& options,
                                                     LeftOut* left_out) {
  std::unique_ptr<SourceNode> node(new SourceNode(space, options, left_out));
  ASHLAR_TRY_ASSIGN(node->connection_, client::Connection::open(space.url, options));
  if (node->connection_->is_cluster()) {
    ASHLAR_TRY_ASSIGN(node->router_, client::Router::open(space.url, options));
  }
  return node;
}

Result<std::vector<std::string>> SourceNode::scan() {
  client::Words command{"SCAN", cursor_.value_or("0"), "COUNT", kScanCount};
  if (space_.is_of_jobs) command.insert(command.end(), {"MATCH", std::string(kJobKeyPrefix) + "*"});
  if (space_.scans_all_shards) command.emplace_back("ALLSHARDS");
  ASHLAR_TRY_ASSIGN(Reply reply, connection_->call(command));
  if (reply.items.size() != 2 || reply.items[0].text.empty()) return unexpected("SCAN", reply);
  cursor_ = reply.items[0].text;
  if (cursor_ == "0") cursor_.reset();
  std::vector<std::string> names;
  for (Reply& name : reply.items[1].items) {
    if (!has_slot_of(space_.skipped_slots, name.text)) names.push_back(std::move(name.text));
  }
  if (router_ == nullptr || space_.lists_foreign_keys) return names;
  return drop_stranded_keys(std::move(names));
}

// An abandoned migration leaves keys on a node that does not own their slot, where no client can
// read them.
Result<std::vector<std::string>> SourceNode::drop_stranded_keys(std::vector<std::string> names) {
  for (const std::string& name : names) connection_->send(client::Words{"TYPE", name});
  std::vector<std::string> readable;
  std::vector<client::Request> foreign;
  for (std::string& name : names) {
    ASHLAR_TRY_ASSIGN(const Reply reply, connection_->receive());
    if (client::error_kind(reply) == client::ErrorKind::kMoved) {
      foreign.push_back(read_of(name, {"TYPE", name}));
    } else {
      readable.push_back(std::move(name));
    }
  }
  ASHLAR_TRY_ASSIGN(const std::vector<Reply> types, router_->pipeline(foreign));
  for (std::size_t i = 0; i < foreign.size(); ++i) {
    const std::string& name = foreign[i].words[1];
    if (types[i].text == "none") {
      left_out_->add_key("keys on a node that does not own their slot",
                         {space_.url.database, name});
    } else {
      readable.push_back(name);
    }
  }
  return readable;
}

Result<std::vector<Reply>> SourceNode::pipeline(std::span<const client::Request> requests) {
  if (router_ != nullptr) return router_->pipeline(requests);
  for (const client::Request& request : requests) connection_->send(request.words);
  std::vector<Reply> replies(requests.size());
  for (Reply& reply : replies) {
    ASHLAR_TRY_ASSIGN(reply, connection_->receive());
  }
  return replies;
}

void SourceNode::watch(const std::string& key) {
  if (router_ != nullptr || watcher_ == nullptr || !watcher_->is_usable()) {
    auto opened = router_ != nullptr ? router_->connect_for(read_of(key, {"TYPE", key}))
                                     : client::Connection::open(space_.url, options_);
    watcher_ = opened.ok() ? std::move(*opened) : nullptr;
  }
  if (watcher_ == nullptr) return;
  const Result<Reply> reply = watcher_->call({"WATCH", key});
  if (!reply.ok() || client::is_error(*reply)) watcher_.reset();
}

bool SourceNode::is_watched_key_unchanged() {
  if (watcher_ == nullptr) return false;
  const client::Words empty_transaction[] = {{"MULTI"}, {"EXEC"}};
  const Result<std::vector<Reply>> replies = watcher_->pipeline(empty_transaction);
  if (replies.ok() && replies->back().kind == Reply::Kind::kArray) return true;
  watcher_.reset();
  return false;
}

Status SourceNode::check_current() const {
  // The server may have closed the other connections as idle while the last key was stored.
  ASHLAR_TRY_ASSIGN(const auto connection, client::Connection::open(space_.url, options_));
  return check_replica_link(*connection, space_.url);
}

}  // namespace ashlar::tools::migrate
