// Ashlar through ashlar/ashlar.h, with plain structs and typed filters.
#include <ashlar/ashlar.h>

#include "side.h"

namespace callbench {
namespace {

struct Flat {
  int64_t id = 0;
  std::string email, city;
  int64_t score = 0, age = 0, visits = 0;
  std::string name;
  bool active = false;
  std::string bio;
};

struct Nested : Flat {
  struct Address {
    std::string street, country;
    struct Position {
      double latitude = 0, longitude = 0;
    } position;
  } address;
  std::vector<std::string> tags;
  struct Order {
    int64_t number = 0;
    std::string note;
    struct Line {
      std::string product;
      int quantity = 0;
      double price = 0;
    };
    std::vector<Line> lines;
  };
  std::vector<Order> orders;
};

template <typename User>
class StructSide final : public Side {
  static constexpr auto u = ashlar::fields<Flat>;

 public:
  StructSide(const std::string& path, const Documents& documents)
      : db_(ashlar::connect(path, {.database = {.durability = ashlar::Durability::kProcess}})) {
    const std::string prefix(kPrefix);
    db_.create_index("by_email", {.prefix = prefix, .fields = {u.email}, .unique = true});
    db_.create_index("by_city", {.prefix = prefix, .fields = {u.city, u.score}});
    for (const std::string& text : documents) {
      const User& user = users_.emplace_back(ashlar::json_internal::value_of<User>("", text));
      db_.set(key_of(user.id), user);
    }
    ashlar::or_throw(db_.database().compact());
  }

  int64_t get(int64_t id) override { return db_.get<User>(key_of(id)).value().id; }
  int64_t get_many(Ids ids) override {
    int64_t sum = 0;
    for (const auto& user : db_.get_many<User>(ids | std::views::transform(key_of)))
      sum += user.value().id;
    return sum;
  }
  void set(int64_t id, int64_t visits) override { db_.set(key_of(id), visited(id, visits)); }
  void batch(Ids ids, int64_t visits) override {
    ashlar::DbBatch batch;
    for (const int64_t id : ids) batch.set(key_of(id), visited(id, visits));
    db_.write(batch);
  }
  void patch(int64_t id) override { db_.patch(key_of(id), u.visits += 1); }
  int64_t find_one(int64_t id) override {
    return db_.find_one<User>(kPrefix, u.email == email_of(id)).value().value.id;
  }
  int64_t page(int64_t id) override {
    return sum_ids(
        db_.find<User>(kPrefix, u.city == city_of(id), {.sort = {-u.score}, .limit = kPageRows}));
  }
  int64_t scan() override { return sum_ids(db_.prefix<User>(kPrefix)); }
  int64_t filter(int64_t id) override {
    return sum_ids(db_.find<User>(kPrefix, u.age == age_of(id)));
  }
  int64_t count() override { return static_cast<int64_t>(db_.count(kPrefix)); }
  int64_t count_where(int64_t id) override {
    return static_cast<int64_t>(db_.count_where(kPrefix, u.city == city_of(id)));
  }
  int64_t group() override {
    struct Group {
      int64_t count = 0, sum_score = 0;
    };
    int64_t sum = 0;
    for (const Group& each : db_.group<Group>(
             kPrefix, {.by = {u.city}, .values = {ashlar::count(), ashlar::sum(u.score)}}))
      sum += each.count + each.sum_score;
    return sum;
  }
  int64_t transaction(int64_t id) override {
    const auto visit = [](User& user) { ++user.visits; };
    return db_.modify<User>(key_of(id), visit, {.durability = durability_}).visits;
  }
  void set_synced(bool is_synced) override {
    durability_ = is_synced ? ashlar::Durability::kDisk : ashlar::Durability::kProcess;
  }

  void open_feed() override { feed_ = db_.changes(kPrefix); }
  int64_t read_feed(int count) override {
    int64_t sum = 0;
    for (int read = 0; read < count; ++read) {
      for (const ashlar::Change& change : feed_.value().next().value().changes)
        sum += ashlar::document_of<User>(change).id;
    }
    return sum;
  }
  void close_feed() override { feed_.reset(); }

 private:
  const User& visited(int64_t id, int64_t visits) {
    users_[id].visits = visits;
    return users_[id];
  }
  static int64_t sum_ids(const ashlar::Rows<ashlar::Keyed<User>>& rows) {
    int64_t sum = 0;
    for (const auto& [key, user] : rows) sum += user.id;
    return sum;
  }

  ashlar::Db db_;
  std::vector<User> users_;
  ashlar::Durability durability_ = ashlar::Durability::kProcess;
  std::optional<ashlar::Feed> feed_;
};

}  // namespace

std::unique_ptr<Side> make_struct_side(const std::string& path, const Documents& documents) {
  if (documents.front().contains(R"("orders")"))
    return std::make_unique<StructSide<Nested>>(path, documents);
  return std::make_unique<StructSide<Flat>>(path, documents);
}

}  // namespace callbench
