// Backends that only decide where, or whether, a call runs.
#pragma once

#include <functional>
#include <optional>
#include <type_traits>
#include <utility>

#include "api/backend.h"

namespace ashlar::api {

// Passes each call of `Interface` through via() to a `Target`.
template <typename Interface, typename Target = Backend>
class Forwarder : public Interface {
 public:
  Status get(Bytes key, std::string* value) override { return look_up(&Target::get, key, value); }
  Status get_many(const std::vector<Bytes>& keys, bool is_loose, Values* values) override {
    return look_up(&Target::get_many, keys, is_loose, values);
  }
  Result<bool> exists(Bytes key) override { return look_up(&Target::exists, key); }
  Result<CollectionValue> get_collection(Bytes key) override {
    return look_up(&Target::get_collection, key);
  }
  Result<TimeLeft> ttl(Bytes key) override { return look_up(&Target::ttl, key); }
  Result<Deadline> expires_at_ms(Bytes key) override {
    return look_up(&Target::expires_at_ms, key);
  }
  Scan range(const RangeCall& call) override {
    return via_scan([&call](Target& target) { return target.range(call); });
  }
  Result<uint64_t> count_range(Bytes from, Bytes to) override {
    return look_up(&Target::count_range, from, to);
  }
  Scan query(const QueryCall& call) override {
    return via_scan([&call](Target& target) { return target.query(call); });
  }
  Result<uint64_t> count_where(const QueryCall& call) override {
    return look_up(&Target::count_where, call);
  }
  Result<Explanation> explain(const QueryCall& call) override {
    return look_up(&Target::explain, call);
  }
  Result<std::string> feed_token(Bytes prefix) override {
    return read(&Target::feed_token, prefix);
  }

  Status set(Bytes key, Bytes value, const WriteOptions& options) override {
    return forward(&options, &Target::set, key, value, options);
  }
  Status del(Bytes key, const WriteOptions& options) override {
    return forward(&options, &Target::del, key, options);
  }
  Status write(const Batch& batch, const WriteOptions& options) override {
    return forward(&options, &Target::write, batch, options);
  }
  Result<int64_t> increment(Bytes key, int64_t delta, const WriteOptions& options) override {
    return forward(&options, &Target::increment, key, delta, options);
  }
  Result<bool> compare_and_set(Bytes key, std::optional<Bytes> expected,
                               std::optional<Bytes> desired, const WriteOptions& options) override {
    return forward(&options, &Target::compare_and_set, key, expected, desired, options);
  }
  Status update(Bytes key, const Update& update, const WriteOptions& options) override {
    return forward(&options, &Target::update, key, update, options);
  }
  Status persist(Bytes key, const WriteOptions& options) override {
    return forward(&options, &Target::persist, key, options);
  }
  Status expire(Bytes key, int64_t at_ms, const WriteOptions& options) override {
    return forward(&options, &Target::expire, key, at_ms, options);
  }
  Result<Changed> change_where(const QueryCall& call) override {
    const WriteOptions options;
    return forward(&options, &Target::change_where, call);
  }

 protected:
  using Use = std::function<Status(Target&)>;
  using Open = std::function<Scan(Target&)>;

  // Returns use(target), or a failure without calling it. It may call it again after a failure.
  // `write` is null unless the call changes keys.
  virtual Status via(const WriteOptions* write, const Use& use) = 0;
  // The same for the reads of keys and documents.
  virtual Status via_read(const Use& use) { return via(nullptr, use); }
  virtual Scan via_scan(const Open& open) { return forward(nullptr, open); }

  // These invoke `call` on the target, with these arguments.
  auto forward(const WriteOptions* write, const auto& call, const auto&... arguments) {
    return through([&](const Use& use) { return via(write, use); }, call, arguments...);
  }
  auto read(const auto& call, const auto&... arguments) {
    return forward(nullptr, call, arguments...);
  }

 private:
  auto look_up(const auto& call, const auto&... arguments) {
    return through([this](const Use& use) { return via_read(use); }, call, arguments...);
  }
  template <typename Call, typename... Arguments>
  static auto through(const auto& route, const Call& call, const Arguments&... arguments)
      -> std::invoke_result_t<const Call&, Target&, const Arguments&...> {
    const auto run = [&](Target& target) { return std::invoke(call, target, arguments...); };
    using Outcome = decltype(run(std::declval<Target&>()));
    if constexpr (std::is_same_v<Outcome, Status>) {
      return route(std::cref(run));  // a reference takes no allocation
    } else {
      std::optional<Outcome> outcome;
      const auto keep = [&](Target& target) { return outcome.emplace(run(target)).status(); };
      ASHLAR_TRY(route(std::cref(keep)));
      // NOLINTNEXTLINE(bugprone-unchecked-optional-access): the route has called it
      return *std::move(outcome);
    }
  }
};

class DatabaseForwarder : public Forwarder<DatabaseBackend, DatabaseBackend> {
  using Target = DatabaseBackend;

 public:
  Result<std::shared_ptr<TransactionBackend>> begin(const TransactionOptions& options,
                                                    const Attempt& attempt) override {
    return read(&Target::begin, options, attempt);
  }
  Result<Snapshot> snapshot() override { return read(&Target::snapshot); }
  Result<Commits> commits_after(Bytes prefix, Bytes token,
                                std::chrono::milliseconds wait) override {
    return read(&Target::commits_after, prefix, token, wait);
  }
  Status create_index(Bytes name, const IndexOptions& options) override {
    return read(&Target::create_index, name, options);
  }
  Status drop_index(Bytes name) override { return read(&Target::drop_index, name); }
  Status rebuild_index(Bytes name) override { return read(&Target::rebuild_index, name); }
  Result<std::vector<IndexInfo>> indexes() override { return read(&Target::indexes); }
  Status flush() override { return read(&Target::flush); }
  Status sync() override { return read(&Target::sync); }
  Status compact() override { return read(&Target::compact); }
  Status wait_for_background() override { return read(&Target::wait_for_background); }
  Result<VerifyReport> verify(const Progress& progress) override {
    return read(&Target::verify, progress);
  }
  Result<Statistics> statistics() override { return read(&Target::statistics); }
  Result<uint64_t> approximate_size(Bytes from, Bytes to) override {
    return read(&Target::approximate_size, from, to);
  }
  Status checkpoint(Bytes destination) override { return read(&Target::checkpoint, destination); }
  Result<BackupInfo> backup(Bytes folder) override { return read(&Target::backup, folder); }
};

// Answers each call with one failure. It stands for a transaction or snapshot that could not be
// opened or may not be used.
class FailedBackend final : public Forwarder<TransactionBackend> {
 public:
  explicit FailedBackend(Status failure, bool is_open = false)
      : failure_(std::move(failure)), is_open_(is_open) {}

  const Status& failure() const { return failure_; }
  Status savepoint(Bytes /*name*/) override { return failure_; }
  Status rollback_to(Bytes /*name*/) override { return failure_; }
  Status commit(bool /*needs_disk*/) override {
    rollback();
    return failure_;
  }
  void rollback() override {
    if (is_open_) is_open_ = false;  // threads share those that were never open
  }
  bool is_open() const override { return is_open_; }

 private:
  Status via(const WriteOptions* /*write*/, const Use& /*use*/) override { return failure_; }

  const Status failure_;
  bool is_open_;
};

}  // namespace ashlar::api
