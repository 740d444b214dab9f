// SQLite with prepared statements. Each member of a document is a typed column, an array or object
// is one column of JSON text, and `id` is the rowid. A read copies all columns out of the row.
#include <sqlite3.h>

#include <map>
#include <nlohmann/json.hpp>
#include <variant>

#include "side.h"

namespace callbench {
namespace {

using Field = std::variant<int64_t, double, std::string>;
using Row = std::vector<Field>;
using Json = nlohmann::ordered_json;

Field field_of(const Json& value) {
  if (value.is_number_integer()) return value.get<int64_t>();
  if (value.is_boolean()) return int64_t{value.get<bool>()};
  if (value.is_number()) return value.get<double>();
  return value.is_string() ? value.get<std::string>() : value.dump();
}

class Statement {
 public:
  Statement(sqlite3* db, const std::string& sql) {
    if (sqlite3_prepare_v2(db, sql.c_str(), -1, &statement_, nullptr) != SQLITE_OK)
      fail(sql + ": " + sqlite3_errmsg(db));
  }
  ~Statement() { sqlite3_finalize(statement_); }
  Statement(const Statement&) = delete;
  Statement& operator=(const Statement&) = delete;

  // A string must live until the last step().
  Statement& bind(const Field& field, int parameter = 1) {
    if (const auto* const text = std::get_if<std::string>(&field)) {
      sqlite3_bind_text(statement_, parameter, text->data(), static_cast<int>(text->size()),
                        SQLITE_STATIC);
    } else if (const auto* const integer = std::get_if<int64_t>(&field)) {
      sqlite3_bind_int64(statement_, parameter, *integer);
    } else {
      sqlite3_bind_double(statement_, parameter, std::get<double>(field));
    }
    return *this;
  }
  // False after the last row. The statement is then ready for its next run.
  bool step() {
    const int code = sqlite3_step(statement_);
    if (code == SQLITE_ROW) return true;
    if (code != SQLITE_DONE) fail(sqlite3_errmsg(sqlite3_db_handle(statement_)));
    sqlite3_reset(statement_);
    return false;
  }
  int64_t integer(int column) { return sqlite3_column_int64(statement_, column); }
  // The fields of the row have their columns' types already.
  void read(Row* row) {
    for (int column = 0; Field& field : *row) {
      if (auto* const text = std::get_if<std::string>(&field)) {
        const auto* const bytes = sqlite3_column_text(statement_, column);
        text->assign(reinterpret_cast<const char*>(bytes),
                     static_cast<std::size_t>(sqlite3_column_bytes(statement_, column)));
      } else if (std::holds_alternative<int64_t>(field)) {
        field = integer(column);
      } else {
        field = sqlite3_column_double(statement_, column);
      }
      ++column;
    }
  }

 private:
  sqlite3_stmt* statement_ = nullptr;
};

class SqliteSide final : public Side {
 public:
  SqliteSide(const std::string& path, const Documents& documents) {
    sqlite3* db = nullptr;
    const int flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX;
    if (sqlite3_open_v2(path.c_str(), &db, flags, nullptr) != SQLITE_OK) fail(sqlite3_errmsg(db));
    db_.reset(db);
    execute("PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL");
    execute("PRAGMA mmap_size = 17179869184; PRAGMA cache_size = -262144");
    create_table(Json::parse(documents.front()));
    load(documents);
  }

  int64_t get(int64_t id) override { return sum_ids(prepared(kGet).bind(id)); }
  int64_t get_many(Ids ids) override {
    prepared("BEGIN").step();
    int64_t sum = 0;
    for (const int64_t id : ids) sum += get(id);
    prepared("COMMIT").step();
    return sum;
  }
  void set(int64_t id, int64_t visits) override {
    rows_[id][visits_] = visits;
    write(rows_[id]);
  }
  void batch(Ids ids, int64_t visits) override {
    prepared("BEGIN IMMEDIATE").step();
    for (const int64_t id : ids) set(id, visits);
    prepared("COMMIT").step();
  }
  void patch(int64_t id) override {
    prepared("UPDATE users SET visits = visits + 1 WHERE id = ?").bind(id).step();
  }
  int64_t find_one(int64_t id) override {
    return sum_ids(prepared("SELECT * FROM users WHERE email = ?").bind(email_of(id)));
  }
  int64_t page(int64_t id) override {
    static_assert(kPageRows == 20);
    return sum_ids(prepared("SELECT * FROM users WHERE city = ? ORDER BY score DESC LIMIT 20")
                       .bind(city_of(id)));
  }
  int64_t scan() override { return sum_ids(prepared("SELECT * FROM users")); }
  int64_t filter(int64_t id) override {
    return sum_ids(prepared("SELECT * FROM users WHERE age = ?").bind(age_of(id)));
  }
  int64_t count() override { return sum_columns(prepared("SELECT count(*) FROM users"), 1); }
  int64_t count_where(int64_t id) override {
    return sum_columns(prepared("SELECT count(*) FROM users WHERE city = ?").bind(city_of(id)), 1);
  }
  int64_t group() override {
    return sum_columns(prepared("SELECT count(*), sum(score), city FROM users GROUP BY city"), 2);
  }
  int64_t transaction(int64_t id) override {
    prepared("BEGIN IMMEDIATE").step();
    get(id);
    const int64_t visits = ++std::get<int64_t>(row_[visits_]);
    write(row_);
    prepared("COMMIT").step();
    return visits;
  }
  void set_synced(bool is_synced) override {
    execute(is_synced ? "PRAGMA synchronous = FULL" : "PRAGMA synchronous = NORMAL");
  }

  void open_feed() override {
    execute(
        "CREATE TRIGGER feed AFTER UPDATE ON users BEGIN "
        "INSERT INTO changes SELECT * FROM users WHERE id = NEW.id; END");
  }
  int64_t read_feed(int count) override {
    Statement& changes = prepared("SELECT * FROM changes WHERE rowid > ?").bind(changes_read_);
    changes_read_ += count;
    return sum_ids(changes);
  }
  void close_feed() override { execute("DROP TRIGGER feed"); }

 private:
  static constexpr const char* kGet = "SELECT * FROM users WHERE id = ?";

  void execute(const std::string& sql) {
    if (sqlite3_exec(db_.get(), sql.c_str(), nullptr, nullptr, nullptr) != SQLITE_OK)
      fail(sql + ": " + sqlite3_errmsg(db_.get()));
  }

  // A statement is known by the address of its text.
  Statement& prepared(const char* sql) {
    auto known = statements_.find(sql);
    if (known == statements_.end()) known = statements_.try_emplace(sql, db_.get(), sql).first;
    return known->second;
  }

  void create_table(const Json& example) {
    constexpr const char* kTypes[] = {" INTEGER", " REAL", " TEXT"};
    std::string columns;
    std::string parameters;
    std::string changes;
    for (const auto& [name, value] : example.items()) {
      if (name == "id") id_ = row_.size();
      if (name == "visits") visits_ = row_.size();
      row_.push_back(field_of(value));
      const std::string column = ",\"" + name + '"';
      columns += column + kTypes[row_.back().index()] + (name == "id" ? " PRIMARY KEY" : "");
      parameters += ",?";
      if (name != "id") changes.append(column).append(" = excluded.\"" + name + '"');
    }
    execute("CREATE TABLE users (" + columns.substr(1) + ")");
    execute("CREATE TABLE changes AS SELECT * FROM users");
    execute("CREATE UNIQUE INDEX by_email ON users (email)");
    execute("CREATE INDEX by_city ON users (city, score)");
    upsert_ = "INSERT INTO users VALUES (" + parameters.substr(1) +
              ") ON CONFLICT (id) DO UPDATE SET " + changes.substr(1);
  }

  void load(const Documents& documents) {
    execute("BEGIN");
    for (const std::string& text : documents) {
      Row& row = rows_.emplace_back();
      for (const Json& value : Json::parse(text)) row.push_back(field_of(value));
      write(row);
    }
    execute("COMMIT; ANALYZE; PRAGMA wal_checkpoint(TRUNCATE)");
  }

  void write(const Row& row) {
    Statement& upsert = prepared(upsert_.c_str());
    for (int parameter = 0; const Field& field : row) upsert.bind(field, ++parameter);
    upsert.step();
  }

  int64_t sum_ids(Statement& query) {
    int64_t sum = 0;
    while (query.step()) {
      query.read(&row_);
      sum += std::get<int64_t>(row_[id_]);
    }
    return sum;
  }

  static int64_t sum_columns(Statement& query, int columns) {
    int64_t sum = 0;
    while (query.step()) {
      for (int column = 0; column < columns; ++column) sum += query.integer(column);
    }
    return sum;
  }

  std::unique_ptr<sqlite3, int (*)(sqlite3*)> db_{nullptr, sqlite3_close};
  std::map<const char*, Statement> statements_;
  std::string upsert_;
  std::vector<Row> rows_;  // what set() writes
  Row row_;                // what was read last
  std::size_t id_ = 0;     // the numbers of these two columns
  std::size_t visits_ = 0;
  int64_t changes_read_ = 0;
};

}  // namespace

std::unique_ptr<Side> make_sqlite_side(const std::string& path, const Documents& documents) {
  return std::make_unique<SqliteSide>(path, documents);
}

}  // namespace callbench
