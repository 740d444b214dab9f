// Ashlar through ashlar/c.h, which has neither get_many nor feeds. Filters are in the JSON syntax.
#include <ashlar/c.h>

#include <iterator>

#include "side.h"

namespace callbench {
namespace {

void check(ashlar_status status) {
  if (status != ASHLAR_OK) fail(std::string("ashlar: ") + ashlar_error_message());
}

// Reads the cursor to its end, and frees it.
template <typename Checksum>
int64_t sum_entries(ashlar_cursor* cursor, const Checksum& checksum) {
  int64_t sum = 0;
  ashlar_entry entry;
  ashlar_status status = ASHLAR_OK;
  while ((status = ashlar_cursor_next(cursor, &entry)) == ASHLAR_OK) sum += checksum(entry);
  if (status != ASHLAR_END) check(status);
  ashlar_cursor_free(cursor);
  return sum;
}

int64_t sum_ids(ashlar_cursor* cursor) {
  return sum_entries(cursor, [](const ashlar_entry& entry) {
    return entry.value_size == 0 ? 0 : id_of({entry.key, entry.key_size});
  });
}

class CSide final : public Side {
 public:
  CSide(const std::string& path, const Documents& documents) : documents_(documents) {
    ashlar_connect_options options{};
    options.database.durability = ASHLAR_DURABILITY_PROCESS;
    check(ashlar_connect(path.c_str(), &options, &db_));
    const ashlar_field fields[] = {{"email", false}, {"city", false}, {"score", false}};
    ashlar_index_options unique{};
    unique.unique = true;
    check(ashlar_create_index(db_, "by_email", kPrefix.data(), kPrefix.size(), fields, 1, &unique));
    check(ashlar_create_index(db_, "by_city", kPrefix.data(), kPrefix.size(), fields + 1, 2,
                              nullptr));
    for (int64_t id = 0; id < std::ssize(documents); ++id) set(id, 0);
    check(ashlar_compact(db_));
  }
  ~CSide() override { check(ashlar_close(db_)); }

  int64_t get(int64_t id) override {
    const std::string key = key_of(id);
    char* json = nullptr;
    std::size_t size = 0;
    check(ashlar_get(db_, nullptr, key.data(), key.size(), &json, &size));
    ashlar_free(json);
    return size == 0 ? 0 : id;
  }
  void set(int64_t id, int64_t visits) override {
    const std::string key = key_of(id);
    const std::string json = with_visits(documents_[id], visits);
    check(ashlar_set(db_, key.data(), key.size(), json.data(), json.size(), nullptr));
  }
  void batch(Ids ids, int64_t visits) override {
    ashlar_batch* batch = nullptr;
    check(ashlar_batch_new(&batch));
    for (const int64_t id : ids) {
      const std::string key = key_of(id);
      const std::string json = with_visits(documents_[id], visits);
      check(ashlar_batch_set(batch, key.data(), key.size(), json.data(), json.size(), 0));
    }
    check(ashlar_write(db_, batch, nullptr));
    ashlar_batch_free(batch);
  }
  void patch(int64_t id) override {
    const std::string key = key_of(id);
    const ashlar_change change{ASHLAR_CHANGE_INCREMENT, "visits", "1"};
    check(ashlar_update(db_, key.data(), key.size(), &change, 1, nullptr));
  }
  int64_t find_one(int64_t id) override {
    ashlar_query_options options{};
    options.limit = 1;
    return find(R"({"email":")" + email_of(id) + "\"}", &options);
  }
  int64_t page(int64_t id) override {
    const ashlar_field by_score{"score", true};
    ashlar_query_options options{};
    options.sort = &by_score;
    options.sort_count = 1;
    options.limit = kPageRows;
    return find(in_city(id), &options);
  }
  int64_t scan() override {
    ashlar_cursor* cursor = nullptr;
    check(ashlar_prefix(db_, nullptr, kPrefix.data(), kPrefix.size(), nullptr, &cursor));
    return sum_ids(cursor);
  }
  int64_t filter(int64_t id) override {
    return find(R"({"age":)" + std::to_string(age_of(id)) + '}', nullptr);
  }
  int64_t count() override {
    uint64_t count = 0;
    check(ashlar_count(db_, nullptr, kPrefix.data(), kPrefix.size(), &count));
    return static_cast<int64_t>(count);
  }
  int64_t count_where(int64_t id) override {
    uint64_t count = 0;
    check(ashlar_count_where(db_, nullptr, kPrefix.data(), kPrefix.size(), in_city(id).c_str(),
                             nullptr, &count));
    return static_cast<int64_t>(count);
  }
  int64_t group() override {
    const char* const by = "city";
    const ashlar_aggregate values[] = {{ASHLAR_AGGREGATE_COUNT, nullptr, nullptr},
                                       {ASHLAR_AGGREGATE_SUM, "score", nullptr}};
    const ashlar_grouping grouping{&by, 1, values, std::size(values)};
    ashlar_cursor* cursor = nullptr;
    check(ashlar_group(db_, nullptr, kPrefix.data(), kPrefix.size(), &grouping, nullptr, nullptr,
                       &cursor));
    return sum_entries(cursor, [](const ashlar_entry& entry) {
      const std::string_view json(entry.value, entry.value_size);
      return member_of(json, R"("count")") + member_of(json, R"("sum_score")");
    });
  }
  int64_t transaction(int64_t id) override {
    Visit visit{key_of(id)};
    check(ashlar_transact(db_, &transaction_options_, add_visit, &visit));
    return visit.visits;
  }
  void set_synced(bool is_synced) override {
    transaction_options_.durability =
        is_synced ? ASHLAR_DURABILITY_DISK : ASHLAR_DURABILITY_PROCESS;
  }

 private:
  struct Visit {
    std::string key;
    int64_t visits = 0;
  };

  static ashlar_status add_visit(void* context, ashlar_txn* transaction) {
    auto& [key, visits] = *static_cast<Visit*>(context);
    char* old = nullptr;
    std::size_t size = 0;
    check(ashlar_txn_get(transaction, key.data(), key.size(), &old, &size));
    visits = member_of({old, size}, R"("visits")") + 1;
    const std::string json = with_visits({old, size}, visits);
    ashlar_free(old);
    return ashlar_txn_set(transaction, key.data(), key.size(), json.data(), json.size(), 0);
  }

  static std::string in_city(int64_t id) { return R"({"city":")" + city_of(id) + "\"}"; }

  int64_t find(const std::string& filter, const ashlar_query_options* options) {
    ashlar_cursor* cursor = nullptr;
    check(ashlar_find(db_, nullptr, kPrefix.data(), kPrefix.size(), filter.c_str(), options,
                      &cursor));
    return sum_ids(cursor);
  }

  const Documents& documents_;
  ashlar_db* db_ = nullptr;
  ashlar_txn_options transaction_options_{};
};

}  // namespace

std::unique_ptr<Side> make_c_side(const std::string& path, const Documents& documents) {
  return std::make_unique<CSide>(path, documents);
}

}  // namespace callbench
