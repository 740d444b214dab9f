// Ashlar adapter: the public API, with one option set, the memory budget.
#include <ashlar/database.h>

#include <optional>
#include <vector>

#include "harness/engine.h"

namespace kvb {
namespace {

void check(const ashlar::Status& status, const char* what) {
  if (!status.ok()) die(std::string("ashlar ") + what + ": " + status.to_string());
}

enum class Gets { kCopied, kPinned };

class AshlarSession : public Session {
 public:
  AshlarSession(ashlar::Database* db, Gets gets) : db_(db), gets_(gets) {}
  void put(std::string_view key, std::string_view value) override {
    check(db_->set(key, value), "set");
  }
  bool get(std::string_view key, std::string_view& value) override {
    if (gets_ == Gets::kPinned) return get_pinned(key, value);
    const ashlar::Status status = db_->get(key, &buffer_);
    if (status.is(ashlar::StatusCode::kNotFound)) return false;
    check(status, "get");
    value = buffer_;
    return true;
  }
  void get_many(std::span<const std::string_view> keys, VisitValue visit, void* context) override {
    keys_.assign(keys.begin(), keys.end());
    check(db_->get_many(keys_, &values_), "get_many");
    for (std::size_t i = 0; i < keys.size(); ++i) {
      const std::string_view value = values_[i] ? *values_[i] : std::string_view();
      visit(context, i, values_[i] ? &value : nullptr);
    }
  }
  void del(std::string_view key) override { check(db_->del(key), "del"); }
  void put_batch(std::span<const Entry> entries) override {
    batch_.clear();
    for (const auto& [key, value] : entries) batch_.set(key, value);
    check(db_->write(batch_), "write");
  }
  void scan(std::string_view from, std::size_t limit, Visit visit, void* context) override {
    const auto range = db_->range(from, {}, {.limit = limit});
    for (const auto& [key, value] : range) visit(context, key, value);
    check(range.status(), "range");
  }

 private:
  bool get_pinned(std::string_view key, std::string_view& value) {
    auto pinned = db_->get_pinned(key);
    if (pinned.status().is(ashlar::StatusCode::kNotFound)) return false;
    check(pinned.status(), "get_pinned");
    value = pinned_ = std::move(pinned).value();
    return true;
  }

  ashlar::Database* const db_;
  const Gets gets_;
  ashlar::PinnedValue pinned_;
  ashlar::Batch batch_;
  std::string buffer_;
  std::vector<std::string_view> keys_;
  std::vector<std::optional<std::string>> values_;
};

class AshlarEngine : public Engine {
 public:
  explicit AshlarEngine(ashlar::Compression compression, Gets gets = Gets::kCopied)
      : compression_(compression), gets_(gets) {}
  void open(const OpenOptions& wanted) override {
    ashlar::Options options;
    options.memory_budget = wanted.cache_bytes;
    options.compression = compression_;
    options.durability = wanted.durability == Durability::kDisk ? ashlar::Durability::kDisk
                                                                : ashlar::Durability::kProcess;
    auto opened = ashlar::Database::open(wanted.folder, options);
    check(opened.status(), "open");
    db_ = std::move(opened).value();
  }
  void close() override { db_.reset(); }
  std::unique_ptr<Session> session() override {
    return std::make_unique<AshlarSession>(db_.get(), gets_);
  }
  void settle(bool compact) override {
    if (compact) {
      check(db_->compact(), "compact");
    } else {
      check(db_->flush(), "flush");
      check(db_->wait_for_background(), "wait");
    }
  }
  std::string stats() override { return db_->statistics().to_json(); }

 private:
  const ashlar::Compression compression_;
  const Gets gets_;
  std::unique_ptr<ashlar::Database> db_;
};

const Registered<AshlarEngine> kAshlar("ashlar", ashlar::Compression::kNone);
const Registered<AshlarEngine> kAshlarLz4("ashlar-lz4", ashlar::Compression::kLz4);
const Registered<AshlarEngine> kAshlarPinned("ashlar-pinned", ashlar::Compression::kNone,
                                             Gets::kPinned);

}  // namespace
}  // namespace kvb
