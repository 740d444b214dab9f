// A database of JSON documents, in a folder or on a server. Start here.
//
//   struct User { std::string name; int age = 0; };
//   constexpr auto u = ashlar::fields<User>;
//
//   auto db = ashlar::connect("people");
//   db.set("user:1", User{"Alice", 30});
//   std::optional<User> alice = db.get<User>("user:1");
//   for (const auto& [key, user] : db.find<User>("user:", u.age >= 18)) …
//   db.modify<User>("user:1", [](User& user) { ++user.age; });
//   db.transact([](ashlar::Tx& tx) { tx.patch("user:1", u.age += 1); });
//
// A failed call throws an ashlar::Error, and an absent value is an empty optional. The reads and
// writes are in ashlar/document_calls.h, and typed filters in ashlar/fields.h. Plain structs need
// the CMake target Ashlar::reflection. This header needs nlohmann-json; ashlar/database.h is the
// interface for bytes, and for programs without exceptions.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "ashlar/batch_job.h"
#include "ashlar/document_calls.h"
#include "ashlar/fields.h"
#include "ashlar/key.h"

namespace ashlar {

// A transaction, with the reads and writes of a Db. It sees its own writes, and rolls back unless
// it is committed. A call that throws leaves it open. See ashlar/transaction.h.
//
// Ownership: it keeps the database open until it ends.
// Threads:   one at a time.
class [[nodiscard]] Tx : public document_internal::Calls<document_internal::OnTransaction> {
 public:
  Tx(Tx&&) noexcept = default;
  Tx& operator=(Tx&& other) noexcept {
    place_.transaction = std::move(other.place_.transaction);  // ends before its database does
    place_.database = std::move(other.place_.database);
    return *this;
  }

  // It throws kConflict if another commit has changed what this one read.
  void commit() {
    const Status committed = place_.transaction.commit();
    place_.database = nullptr;
    or_throw(committed);
  }
  void rollback() {
    place_.transaction.rollback();
    place_.database = nullptr;
  }
  bool is_open() const { return place_.transaction.is_open(); }
  // The same transaction, for bytes.
  Transaction& transaction() { return place_.transaction; }

 private:
  friend class Db;

  Tx(std::shared_ptr<Database> database, Transaction begun)
      : Calls({std::move(database), std::move(begun)}) {}
};

// The reads of a Db, as of one moment. See ashlar/snapshot.h.
//
// Ownership: copies share the moment, and keep the database open.
// Threads:   any.
class DbSnapshot : public document_internal::Reads<document_internal::OnDatabase> {
 public:
  // Exactly the commits that this snapshot does not see.
  Feed changes(argument_internal::Text prefix = {}) const {
    const ChangeOptions options{.prefix = std::string(prefix), .snapshot = place_.snapshot.get()};
    return {place_.database, or_throw(place_.target().changes(options))};
  }

 private:
  friend class Db;

  explicit DbSnapshot(document_internal::OnDatabase place) : Reads(std::move(place)) {}
};

// Ownership: copies share the database. It closes with the last copy, range, snapshot, feed or open
//            transaction.
// Threads:   any, except for close().
class Db : public document_internal::Calls<document_internal::OnDatabase> {
  using Text = argument_internal::Text;
  using WriteFilter = document_internal::WriteFilter;

 public:
  // A handle without a database, to be assigned later.
  Db() : Calls({}) {}
  explicit Db(std::unique_ptr<Database> database)
      : Calls({std::shared_ptr<Database>(database.release(), Closer{})}) {}

  // --- Transactions ---

  // Runs body(Tx&), commits, and returns what the body has returned. An exception rolls back. After
  // a conflict the body runs again, up to 100 times, so it must have no other effects. Its calls on
  // this Db join the transaction, and a nested transact() is a savepoint.
  template <typename Body>
  auto transact(Body&& body, const TransactionOptions& options = {}) {
    using Value = std::remove_cvref_t<std::invoke_result_t<Body&, Tx&>>;
    if constexpr (std::is_void_v<Value>) {
      or_throw(
          database().transact([&](Transaction& each) { return attempt(each, body); }, options));
    } else {
      std::optional<Value> value;
      transact(
          [&](Tx& tx) {
            value.emplace(body(tx));
            // A body that was written for Database returns its errors.
            if constexpr (argument_internal::HasStatus<Value>) or_throw(status_of(*value));
          },
          options);
      return *std::move(value);
    }
  }
  // Returns body(), whose calls on this Db join no transaction.
  template <typename Body>
  auto outside(Body&& body) const {
    return database().outside(body);
  }
  // A transaction that the caller commits and retries. Calls on this Db do not join it.
  Tx begin(const TransactionOptions& options = {}) {
    return {place_.database, database().begin(options)};
  }
  // Until commit() or rollback(), the calls of this thread are one transaction. An exception does
  // not end it, so prefer transact().
  void begin_transaction(const TransactionOptions& options = {}) {
    or_throw(database().begin_transaction(options));
  }
  void commit() { or_throw(database().commit()); }
  void rollback() { or_throw(database().rollback()); }

  // --- Snapshots and changes ---

  DbSnapshot snapshot() const {
    return DbSnapshot({place_.database, std::make_shared<const Snapshot>(database().snapshot())});
  }
  // The commits from now on, or after a token. See ashlar/changes.h.
  Feed changes(const ChangeOptions& options = {}) const {
    return {place_.database, or_throw(database().changes(options))};
  }
  template <argument_internal::Textual Prefix>
  Feed changes(const Prefix& prefix) const {
    return changes({.prefix = std::string(Text(prefix))});
  }

  // --- Indexes; see ashlar/index.h ---

  void create_index(Text name, const IndexOptions& options) {
    or_throw(database().create_index(name, options));
  }
  // An index of the documents that match `where`.
  void create_index(Text name, IndexOptions options, const document_internal::Filter& where) {
    if (!options.where.empty()) throw Error(Status::invalid_argument("an index takes one filter"));
    options.where = where.text();
    create_index(name, options);
  }
  void drop_index(Text name) { or_throw(database().drop_index(name)); }
  void rebuild_index(Text name) { or_throw(database().rebuild_index(name)); }
  std::vector<IndexInfo> indexes() const { return or_throw(database().indexes()); }

  // --- Changes of any size, in many commits; see ashlar/batch_job.h ---

  uint64_t update_where_in_batches(Text prefix, const WriteFilter& filter,
                                   const document_internal::Patch& patch,
                                   const BatchJobOptions& options = {}) {
    return or_throw(
        ashlar::update_where_in_batches(database(), prefix, filter.text(), patch.text, options));
  }
  uint64_t delete_where_in_batches(Text prefix, const WriteFilter& filter,
                                   const BatchJobOptions& options = {}) {
    return or_throw(ashlar::delete_where_in_batches(database(), prefix, filter.text(), options));
  }
  std::vector<BatchJobInfo> batch_jobs() const { return or_throw(ashlar::batch_jobs(database())); }
  void remove_batch_job(Text name) { or_throw(ashlar::remove_batch_job(database(), name)); }

  // --- The rest ---

  // The same database, for bytes and maintenance: or_throw(db.database().backup("backups")).
  Database& database() const { return place_.target(); }
  // Closes the database now, and throws what the last destructor could only log. It throws kBusy,
  // and changes nothing, while anything else keeps the database open.
  void close() {
    if (place_.database.use_count() > 1) {
      throw Error(Status::busy("a copy, range, snapshot, feed or transaction uses the database"));
    }
    Status closed;
    if (auto* const closer = std::get_deleter<Closer>(place_.database)) closer->outcome = &closed;
    place_.database = nullptr;
    or_throw(closed);
  }

 private:
  struct Closer {
    void operator()(Database* database) const {
      std::unique_ptr<Database> own(database);
      if (outcome != nullptr) *outcome = Database::close(std::move(own));
    }
    Status* outcome = nullptr;
  };

  template <typename Body>
  Status attempt(Transaction& transaction, Body& body) const {
    struct Lent {
      ~Lent() { owner = std::move(tx.transaction()); }
      Transaction& owner;
      Tx tx;
    } lent{transaction, Tx(place_.database, std::move(transaction))};
    return document_internal::status_of_conflict([&] { body(lent.tx); });
  }
};

// A folder, which any number of processes may share, or the URL of a server or a cluster's
// gateways. See ashlar/connect.h.
inline Db connect(argument_internal::Text target, const ConnectOptions& options = {}) {
  return Db(or_throw(Database::connect(target, options)));
}
// A folder for this handle alone.
inline Db open(argument_internal::Text path, const Options& options = {}) {
  return Db(or_throw(Database::open(path, options)));
}
// An empty database without files, such as a test wants.
inline Db memory(const Database::MemoryOptions& options = {}) {
  return Db(or_throw(Database::memory(options)));
}

}  // namespace ashlar
