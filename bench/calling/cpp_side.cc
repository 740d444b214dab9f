// Ashlar through ashlar/database.h. Documents are bytes, and filters are in the text syntax.
#include <ashlar/database.h>

#include <utility>

#include "side.h"

namespace callbench {
namespace {

void check(const ashlar::Status& status) {
  if (!status.ok()) fail("ashlar: " + status.to_string());
}

template <typename Value>
Value checked(ashlar::Result<Value> result) {
  check(result.status());
  return std::move(result).value();
}

int64_t sum_ids(const ashlar::EntryRange& range) {
  int64_t sum = 0;
  for (const auto& [key, json] : range) sum += json.empty() ? 0 : id_of(key);
  check(range.status());
  return sum;
}

class CppSide final : public Side {
 public:
  CppSide(const std::string& path, const Documents& documents)
      : documents_(documents),
        db_(checked(ashlar::Database::connect(
            path, {.database = {.durability = ashlar::Durability::kProcess}}))) {
    const std::string prefix(kPrefix);
    check(db_->create_index("by_email", {.prefix = prefix, .fields = {"email"}, .unique = true}));
    check(db_->create_index("by_city", {.prefix = prefix, .fields = {"city", "score"}}));
    for (int64_t id = 0; id < std::ssize(documents); ++id)
      check(db_->set(key_of(id), documents[id]));
    check(db_->compact());
  }

  int64_t get(int64_t id) override {
    check(db_->get(key_of(id), &value_));
    return value_.empty() ? 0 : id;
  }
  int64_t get_many(Ids ids) override {
    keys_.clear();
    for (const int64_t id : ids) keys_.push_back(key_of(id));
    check(db_->get_many(keys_, &values_));
    int64_t sum = 0;
    for (std::size_t at = 0; at < ids.size(); ++at) sum += values_[at] ? ids[at] : 0;
    return sum;
  }
  void set(int64_t id, int64_t visits) override {
    check(db_->set(key_of(id), with_visits(documents_[id], visits)));
  }
  void batch(Ids ids, int64_t visits) override {
    ashlar::Batch batch;
    for (const int64_t id : ids) batch.set(key_of(id), with_visits(documents_[id], visits));
    check(db_->write(batch));
  }
  void patch(int64_t id) override {
    check(db_->update(key_of(id), ashlar::Update().increment("visits")));
  }
  int64_t find_one(int64_t id) override {
    return id_of(checked(db_->find_one(kPrefix, "email = \"" + email_of(id) + '"')).key);
  }
  int64_t page(int64_t id) override {
    return sum_ids(db_->find(kPrefix, in_city(id), {.sort = {"-score"}, .limit = kPageRows}));
  }
  int64_t scan() override { return sum_ids(db_->prefix(kPrefix)); }
  int64_t filter(int64_t id) override {
    return sum_ids(db_->find(kPrefix, "age = " + std::to_string(age_of(id))));
  }
  int64_t count() override { return static_cast<int64_t>(checked(db_->count(kPrefix))); }
  int64_t count_where(int64_t id) override {
    return static_cast<int64_t>(checked(db_->count_where(kPrefix, in_city(id))));
  }
  int64_t group() override {
    const auto groups =
        db_->group(kPrefix, {.by = {"city"}, .values = {ashlar::count(), ashlar::sum("score")}});
    int64_t sum = 0;
    for (const std::string_view json : groups)
      sum += member_of(json, R"("count")") + member_of(json, R"("sum_score")");
    check(groups.status());
    return sum;
  }
  int64_t transaction(int64_t id) override {
    const std::string key = key_of(id);
    int64_t visits = 0;
    const auto visit = [&](ashlar::Transaction& transaction) {
      const std::string json = checked(transaction.get(key));
      visits = member_of(json, R"("visits")") + 1;
      return transaction.set(key, with_visits(json, visits));
    };
    check(db_->transact(visit, {.durability = durability_}));
    return visits;
  }
  void set_synced(bool is_synced) override {
    durability_ = is_synced ? ashlar::Durability::kDisk : ashlar::Durability::kProcess;
  }

  void open_feed() override { feed_ = checked(db_->changes({.prefix = std::string(kPrefix)})); }
  int64_t read_feed(int count) override {
    int64_t sum = 0;
    for (int read = 0; feed_ && read < count; ++read) {
      for (const ashlar::Change& change : checked(feed_->next()).changes) sum += id_of(change.key);
    }
    return sum;
  }
  void close_feed() override { feed_.reset(); }

 private:
  static std::string in_city(int64_t id) { return "city = \"" + city_of(id) + '"'; }

  const Documents& documents_;
  const std::unique_ptr<ashlar::Database> db_;
  ashlar::Durability durability_ = ashlar::Durability::kProcess;
  std::optional<ashlar::ChangeFeed> feed_;
  std::string value_;
  std::vector<std::string> keys_;
  std::vector<std::optional<std::string>> values_;
};

}  // namespace

std::unique_ptr<Side> make_cpp_side(const std::string& path, const Documents& documents) {
  return std::make_unique<CppSide>(path, documents);
}

}  // namespace callbench
