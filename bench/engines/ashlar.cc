// Ashlar adapter: the public API, with one option set, the memory budget.
#include <ashlar/database.h>

#include <optional>
#include <vector>

#include "engine.h"

namespace kvb {
namespace {

void ok(const ashlar::Status& status, const char* what) {
  if (!status.ok()) die(std::string("ashlar ") + what + ": " + status.to_string());
}

enum class Gets { kCopied, kPinned };

class AshlarSession : public Session {
 public:
  AshlarSession(ashlar::Database* db, Gets gets) : db_(db), gets_(gets) {}
  void put(std::string_view key, std::string_view value) override {
    ok(db_->set(key, value), "set");
  }
  bool get(std::string_view key, std::string_view& value) override {
    if (gets_ == Gets::kPinned) return get_pinned(key, value);
    const ashlar::Status status = db_->get(key, &buffer_);
    if (status.is(ashlar::StatusCode::kNotFound)) return false;
    ok(status, "get");
    value = buffer_;
    return true;
  }
  void get_many(const std::string_view* keys, std::size_t n, VisitValue visit, void* ctx) override {
    keys_.assign(keys, keys + n);
    ok(db_->get_many(keys_, &values_), "get_many");
    for (std::size_t i = 0; i < n; ++i) {
      const std::string_view value = values_[i] ? *values_[i] : std::string_view();
      visit(ctx, i, values_[i] ? &value : nullptr);
    }
  }
  void del(std::string_view key) override { ok(db_->del(key), "del"); }
  void write_batch(const BatchOp* ops, std::size_t n) override {
    batch_.clear();
    for (std::size_t i = 0; i < n; ++i) {
      if (ops[i].erase) {
        batch_.del(ops[i].key);
      } else {
        batch_.set(ops[i].key, ops[i].value);
      }
    }
    ok(db_->write(batch_), "write");
  }
  std::size_t scan(std::string_view from, std::size_t n, Visit visit, void* ctx) override {
    const auto range = db_->range(from, {}, {.limit = n});
    std::size_t visited = 0;
    for (const auto& [key, value] : range) {
      ++visited;
      if (!visit(ctx, key, value)) break;
    }
    ok(range.status(), "range");
    return visited;
  }

 private:
  bool get_pinned(std::string_view key, std::string_view& value) {
    auto pinned = db_->get_pinned(key);
    if (pinned.status().is(ashlar::StatusCode::kNotFound)) return false;
    ok(pinned.status(), "get_pinned");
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
  void open(const OpenOptions& o) override {
    ashlar::Options options;
    options.memory_budget = o.cache_bytes;
    options.compression = compression_;
    options.durability = o.durability == Durability::power ? ashlar::Durability::kDisk
                                                           : ashlar::Durability::kProcess;
    auto opened = ashlar::Database::open(o.dir, options);
    ok(opened.status(), "open");
    db_ = std::move(opened).value();
  }
  void close() override { db_.reset(); }
  std::unique_ptr<Session> session() override {
    return std::make_unique<AshlarSession>(db_.get(), gets_);
  }
  void settle(bool compact) override {
    if (compact) {
      ok(db_->compact(), "compact");
    } else {
      ok(db_->flush(), "flush");
      ok(db_->wait_for_background(), "wait");
    }
  }
  std::string stats() override { return db_->statistics().to_json(); }

 private:
  const ashlar::Compression compression_;
  const Gets gets_;
  std::unique_ptr<ashlar::Database> db_;
};

KVB_ENGINE("ashlar", std::make_unique<AshlarEngine>(ashlar::Compression::kNone));
KVB_ENGINE("ashlar-lz4", std::make_unique<AshlarEngine>(ashlar::Compression::kLz4));
KVB_ENGINE("ashlar-pinned",
           std::make_unique<AshlarEngine>(ashlar::Compression::kNone, Gets::kPinned));

}  // namespace
}  // namespace kvb
