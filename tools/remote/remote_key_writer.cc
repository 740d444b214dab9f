#include "tools/remote/remote_key_writer.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <map>
#include <random>
#include <set>
#include <utility>

#include "base/try.h"
#include "client/address_book.h"
#include "remote/server_errors.h"
#include "resp/numbers.h"
#include "tools/input/interrupt.h"
#include "tools/remote/redis_groups.h"
#include "tools/remote/remote_backend.h"
#include "types/hash.h"

namespace ashlar::tools::on_server {
namespace {

// Of what one MULTI writes, and of the keys that are sent in one pipeline.
constexpr std::size_t kWriterPartBytes = std::size_t{256} << 10;
constexpr std::size_t kWriterBytesPerText = 48;
constexpr std::size_t kWriterBytesPerDeadline = 4 * kWriterBytesPerText;
constexpr std::size_t kScratchStemBytes = 1024;
// After which a collection that was never finished disappears.
constexpr char kScratchLifeMs[] = "86400000";

std::string time_argument(uint64_t at_ms) {
  return std::to_string(std::min<uint64_t>(at_ms, INT64_MAX));
}

// A new name that starts like `key`, and so falls under the same ACL rules, in the same hash slot.
std::string scratch_name(std::string_view key) {
  const int slot = redis::hash_slot(key);
  const std::string stem = fmt::format("{}{}{:08x}:", key.substr(0, kScratchStemBytes),
                                       kScratchInfix, std::random_device()());
  for (uint64_t number = 0;; ++number) {
    std::string name = stem + std::to_string(number);
    if (redis::hash_slot(name) == slot) return name;
  }
}

// The connections of a RemoteKeyWriter.
struct WriterLink {
  ServerKind kind = ServerKind::kAshlar;
  int database = 0;  // that the keys of database 0 go to
  bool in_transaction = false;
  // Error replies are results, which `status_of` explains.
  std::function<Result<std::vector<Reply>>(int database, std::vector<Request> requests)> exchange;
  std::function<Status(const Reply& reply)> status_of;
};

// A small collection replaces its key in one MULTI. A large one is built under another name, and
// then renamed. A gateway takes a Raft round for each MULTI, so there many keys share one.
//
// It can be used on after a failure, which drops the keys that were being sent.
class RemoteKeyWriter final : public KeyWriter {
 public:
  explicit RemoteKeyWriter(WriterLink link) : link_(std::move(link)) {}
  RemoteKeyWriter(const RemoteKeyWriter&) = delete;
  RemoteKeyWriter& operator=(const RemoteKeyWriter&) = delete;
  ~RemoteKeyWriter() override { abandon(); }

  Status put_string(redis::Key key, std::string_view value, uint64_t expires_at_ms) override {
    ASHLAR_TRY(begin(key, redis::KeyType::kString, expires_at_ms));
    Words words = {"SET", name_, std::string(value)};
    if (expires_at_ms != 0) words.insert(words.end(), {"PXAT", time_argument(expires_at_ms)});
    part_bytes_ = value.size();
    return enqueue({std::move(words)});
  }

  Status put_range(redis::Key key, uint64_t offset, std::string_view bytes) override {
    ASHLAR_TRY(begin(key, redis::KeyType::kString, 0));
    return enqueue({{"SETRANGE", name_, std::to_string(offset), std::string(bytes)}});
  }

  Status put_library(std::string_view code) override {
    if (link_.in_transaction) return Status::unsupported("a transaction is open");
    const Request load = remote::long_write({"FUNCTION", "LOAD", "REPLACE", std::string(code)});
    ASHLAR_TRY_ASSIGN(const std::vector<Reply> replies, link_.exchange(link_.database, {load}));
    const Reply& reply = replies.front();
    using enum client::ErrorKind;
    const client::ErrorKind kind = client::error_kind(reply);
    const bool is_refused = kind == kInvalidArgument || kind == kNoPermission;
    return is_refused ? Status::unsupported(reply.text) : link_.status_of(reply);
  }

  Status erase(redis::Key key) override {
    ASHLAR_TRY(begin(key, redis::KeyType::kNone, 0));
    return enqueue({{"DEL", name_}});
  }

  Status begin(redis::Key key, redis::KeyType type, uint64_t expires_at_ms) override {
    abandon();
    const int database = key.database == 0 ? link_.database : key.database;
    // The requests of a pipeline may run in any order.
    if (database != database_ || queued_names_.contains(key.name)) ASHLAR_TRY(commit());
    database_ = database;
    name_ = key.name;
    type_ = type;
    expires_at_ms_ = expires_at_ms;
    size_ = 0;
    last_id_ = {};
    return {};
  }

  bool takes_groups_first() const override { return link_.kind == ServerKind::kRedis; }
  Result<bool> accepts_groups() override {
    if (link_.kind == ServerKind::kRedis) return true;
    return accepts_groups_ ? *accepts_groups_ : probe({"ASH.XRESTORE", name_}, &accepts_groups_);
  }
  Result<bool> accepts_field_deadlines() override {
    if (accepts_deadlines_) return *accepts_deadlines_;
    return probe({"HPEXPIREAT", scratch_name(name_), "1", "FIELDS", "1", ""}, &accepts_deadlines_);
  }

  Status add(const redis::Element& element) override {
    if (part_bytes_ >= kWriterPartBytes) ASHLAR_TRY(write_part());
    if (element.is_group_record()) {
      add_group_record(element);
      return {};
    }
    redis_groups_.end_records(name_, &part_);
    constexpr const char* kAddCommands[] = {"", "HSET", "RPUSH", "SADD", "ZADD", "XADD"};
    if (part_.empty() || type_ == redis::KeyType::kStream) {
      part_.push_back({kAddCommands[static_cast<std::size_t>(type_)], name_});
    }
    Words& words = part_.back();
    if (type_ == redis::KeyType::kStream) words.push_back(to_string(last_id_ = element.id));
    if (type_ == redis::KeyType::kSortedSet) words.push_back(redis::format_double(element.score));
    for (const std::string& text : element.texts) {
      words.push_back(text);
      part_bytes_ += text.size() + kWriterBytesPerText;
    }
    if (element.expires_at_ms != 0) {
      const uint64_t at_ms = std::min(element.expires_at_ms, redis::kLatestFieldDeadline);
      deadlines_.push_back(
          {"HPEXPIREAT", name_, std::to_string(at_ms), "FIELDS", "1", element.texts.front()});
      part_bytes_ += element.texts.front().size() + kWriterBytesPerDeadline;
    }
    ++size_;
    return {};
  }

  Status finish(const std::optional<redis::StreamHistory>& history) override {
    redis_groups_.end_records(name_, &part_);
    if (!scratch_.empty()) ASHLAR_TRY(write_part());
    std::vector<Words> commands = take_part();
    commands.insert(commands.begin(),
                    scratch_.empty() ? Words{"DEL", name_} : Words{"RENAME", scratch_, name_});
    if (!scratch_.empty()) commands.push_back({"PERSIST", name_});
    if (std::exchange(has_anchor_, false)) commands.push_back({"HDEL", name_, scratch_});
    if (type_ == redis::KeyType::kStream)
      ASHLAR_TRY(add_history(history.value_or(redis::StreamHistory()), &commands));
    if (expires_at_ms_ != 0)
      commands.push_back({"PEXPIREAT", name_, time_argument(expires_at_ms_)});
    if (scratch_.empty()) return enqueue(std::move(commands));
    // The requests of the queue may be sent twice, which RENAME cannot be.
    ASHLAR_TRY(send(atomic_write(std::move(commands))));
    scratch_.clear();
    ++committed_keys_;
    return {};
  }

  Status commit() override {
    std::vector<Request> requests = std::exchange(queue_, {});
    queued_names_.clear();
    queued_bytes_ = 0;
    for (; !strays_.empty(); strays_.pop_back())
      ASHLAR_TRY(send(key_write({"DEL", strays_.back().second}), strays_.back().first));
    if (requests.empty()) return {};
    ASHLAR_TRY_ASSIGN(const bool is_done, try_together(requests));
    if (is_done) return {};
    ASHLAR_TRY_ASSIGN(const std::vector<Reply> replies,
                      link_.exchange(database_, std::move(requests)));
    Status failure;
    for (const Reply& reply : replies) {
      Status status = link_.status_of(reply);
      if (status.ok()) ++committed_keys_;
      // The importer may skip a key that is too large, and must not miss another failure.
      if (!status.ok() && (failure.ok() || failure.is(StatusCode::kTooLarge)))
        failure = std::move(status);
    }
    return failure;
  }

  uint64_t committed_keys() const override { return committed_keys_; }
  uint64_t pending_keys() const override { return queue_.size(); }

 private:
  Status send(Request request, std::optional<int> database = {}) const {
    std::vector<Request> requests;
    requests.push_back(std::move(request));
    ASHLAR_TRY_ASSIGN(const std::vector<Reply> replies,
                      link_.exchange(database.value_or(database_), std::move(requests)));
    return link_.status_of(replies.front());
  }

  // Sends all in one MULTI if that saves Raft rounds. False if they must be sent singly, also
  // because the server refuses one of them or their size.
  Result<bool> try_together(const std::vector<Request>& requests) {
    const auto is_plain = [](const Request& request) { return request.followers.empty(); };
    if (link_.kind != ServerKind::kGateway || link_.in_transaction || requests.size() == 1 ||
        std::ranges::all_of(requests, is_plain))
      return false;
    std::vector<Words> commands;
    for (const Request& request : requests) {
      commands.push_back(request.words);
      commands.insert(commands.end(), request.followers.begin(), request.followers.end());
    }
    Status sent = send(atomic_write(std::move(commands)));
    if (sent.is(StatusCode::kIoError) || sent.is(StatusCode::kUncertain) ||
        sent.is(StatusCode::kBusy) || (!sent.ok() && interrupted()))
      return sent;
    if (!sent.ok()) return false;
    committed_keys_ += requests.size();
    return true;
  }

  // Tries a command that changes nothing. Redis may lack it, and any server may deny it to the
  // user. Every other refusal by ashlar-server is a failure, such as that of an older format.
  Result<bool> probe(Words words, std::optional<bool>* is_accepted) const {
    ASHLAR_TRY_ASSIGN(const std::vector<Reply> replies,
                      link_.exchange(database_, {key_write(std::move(words))}));
    const Status status = link_.status_of(replies.front());
    const bool is_unavailable =
        link_.kind == ServerKind::kRedis
            ? status.is(StatusCode::kInvalidArgument) || status.is(StatusCode::kUnsupported)
            : client::error_kind(replies.front()) == client::ErrorKind::kNoPermission;
    if (!is_unavailable) ASHLAR_TRY(status);
    return is_accepted->emplace(status.ok());
  }

  std::vector<Words> take_part() {
    std::ranges::move(std::exchange(deadlines_, {}), std::back_inserter(part_));
    return std::exchange(part_, {});
  }

  Status enqueue(std::vector<Words> commands) {
    queue_.push_back(atomic_write(std::move(commands)));
    queued_names_.insert(name_);
    queued_bytes_ += name_.size() + std::exchange(part_bytes_, 0);
    return queued_bytes_ >= kWriterPartBytes ? commit() : Status();
  }

  Status write_part() {
    if (scratch_.empty()) scratch_ = scratch_name(name_);
    has_anchor_ = has_anchor_ || !deadlines_.empty();
    std::vector<Words> commands = take_part();
    if (has_anchor_) commands.insert(commands.begin(), {"HSET", scratch_, scratch_, ""});
    part_bytes_ = 0;
    for (Words& words : commands) words[words[0] == "XGROUP" ? 2 : 1] = scratch_;
    commands.push_back({"PEXPIRE", scratch_, kScratchLifeMs});
    return send(atomic_write(std::move(commands)));
  }

  void add_group_record(const redis::Element& element) {
    if (link_.kind == ServerKind::kRedis) {
      part_bytes_ += redis_groups_.add(name_, element, &part_);
      return;
    }
    constexpr const char* kKinds[] = {"", "GROUP", "CONSUMER", "PENDING"};
    if (part_.empty() || part_.back().front() != "ASH.XRESTORE")
      part_.push_back({"ASH.XRESTORE", name_});
    const redis::GroupRecord& record = element.group;
    for (const std::string& word :
         {std::string(kKinds[record.kind]), element.texts.front(), element.texts.back(),
          to_string(element.id), std::to_string(record.time_ms), std::to_string(record.number)}) {
      part_.back().push_back(word);
      part_bytes_ += word.size() + kWriterBytesPerText;
    }
  }

  Status add_history(const redis::StreamHistory& history, std::vector<Words>* commands) {
    // Only XADD creates a stream.
    if (size_ == 0) commands->push_back({"XADD", name_, "MAXLEN", "0", "0-1", "", ""});
    commands->push_back({"XSETID", name_, to_string(std::max(history.last_id, last_id_))});
    // Redis 7 added the counters of streams, and this command.
    if (link_.kind == ServerKind::kRedis && !accepts_counters_)
      ASHLAR_TRY(probe({"PEXPIRETIME", name_}, &accepts_counters_).status());
    if (!accepts_counters_.value_or(true)) return {};
    commands->back().insert(commands->back().end(),
                            {"ENTRIESADDED", std::to_string(std::max(history.entries_added, size_)),
                             "MAXDELETEDID", to_string(history.max_deleted_id)});
    redis_groups_.add_counters(name_, commands);
    return {};
  }

  void abandon() {
    part_.clear();
    deadlines_.clear();
    has_anchor_ = false;
    part_bytes_ = 0;
    redis_groups_ = {};
    std::string scratch = std::exchange(scratch_, {});
    if (scratch.empty()) return;
    const Status deleted = send(key_write({"DEL", scratch}));
    if (!deleted.ok() && !deleted.is(StatusCode::kInvalidArgument))
      strays_.emplace_back(database_, std::move(scratch));
  }

  const WriterLink link_;
  int database_ = 0;  // of the queue, and of the open collection
  std::optional<bool> accepts_groups_;
  std::optional<bool> accepts_deadlines_;
  std::optional<bool> accepts_counters_;

  std::string name_;
  redis::KeyType type_ = redis::KeyType::kNone;
  uint64_t expires_at_ms_ = 0;
  uint64_t size_ = 0;
  redis::StreamId last_id_;
  std::string scratch_;           // holds the parts that are written; empty if there are none
  std::vector<Words> part_;       // adds the other elements
  std::vector<Words> deadlines_;  // of the fields in part_
  // The scratch hash has a field of its own name, so that it cannot vanish with the other fields.
  bool has_anchor_ = false;
  std::size_t part_bytes_ = 0;
  RedisGroups redis_groups_;
  std::vector<std::pair<int, std::string>> strays_;  // scratch keys that could not be deleted yet

  std::vector<Request> queue_;  // one for each finished key
  std::set<std::string, std::less<>> queued_names_;
  std::size_t queued_bytes_ = 0;
  uint64_t committed_keys_ = 0;
};

// A router for each database, since one that reconnects selects only its URL's.
class DatabaseRouters {
 public:
  DatabaseRouters(client::Url url, client::ConnectionOptions options)
      : url_(std::move(url)), options_(std::move(options)) {
    options_.addresses = std::make_shared<client::AddressBook>();
  }

  Result<std::vector<Reply>> exchange(int database, std::span<const Request> requests) {
    ASHLAR_TRY_ASSIGN(client::Router* const router, open(database));
    ASHLAR_TRY_ASSIGN(std::vector<Reply> replies, router->pipeline(requests));
    // The next attempt prefers the URL's other addresses.
    if (std::ranges::count(replies, client::ErrorKind::kClusterDown, client::error_kind) > 0)
      router->avoid_server();
    return replies;
  }

 private:
  Result<client::Router*> open(int database) {
    std::unique_ptr<client::Router>& router = routers_[database];
    if (router != nullptr) return router.get();
    url_.database = database;
    ASHLAR_TRY_ASSIGN(auto opened, client::Router::open(url_, options_));
    // If MULTI were refused, the commands after it would run one by one.
    const Request probe[] = {{.words = {"MULTI"}}, {.words = {"DISCARD"}}};
    ASHLAR_TRY_ASSIGN(const std::vector<Reply> replies, opened->pipeline(probe));
    ASHLAR_TRY(remote::status_of_reply(replies.front(), url_.place()));
    router = std::move(opened);
    return router.get();
  }

  client::Url url_;
  client::ConnectionOptions options_;
  std::map<int, std::unique_ptr<client::Router>> routers_;
};

}  // namespace

std::unique_ptr<KeyWriter> make_key_writer(const client::Url& url,
                                           const client::ConnectionOptions& options,
                                           ServerKind kind) {
  const auto routers = std::make_shared<DatabaseRouters>(url, options);
  return std::make_unique<RemoteKeyWriter>(
      WriterLink{.kind = kind,
                 .exchange = std::bind_front(&DatabaseRouters::exchange, routers),
                 .status_of = [place = url.place()](const Reply& reply) {
                   return remote::status_of_reply(reply, place);
                 }});
}

Result<std::unique_ptr<KeyWriter>> RemoteBackend::open_key_writer() {
  ASHLAR_TRY_ASSIGN(const auto link, current_link());
  const auto exchange = [link](int database,
                               std::vector<Request> requests) -> Result<std::vector<Reply>> {
    std::vector<Reply> replies;
    ASHLAR_TRY(link->in_database(database, [&]() -> Status {
      ASHLAR_TRY_ASSIGN(replies, link->exchange(std::move(requests)));
      return {};
    }));
    return replies;
  };
  return {std::make_unique<RemoteKeyWriter>(
      WriterLink{link->is_gateway() ? ServerKind::kGateway : ServerKind::kAshlar, link->database(),
                 link->in_transaction(), exchange, std::bind_front(&Link::status_of, link)})};
}

}  // namespace ashlar::tools::on_server
