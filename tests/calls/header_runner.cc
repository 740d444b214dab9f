// The calls of ashlar/ashlar.h.
#include "ashlar/ashlar.h"
#include "runner.h"

namespace ashlar::calls::header {
namespace {

Json shown(const Json& value) {
  return value;
}
Json shown(const std::string& key) {
  return key;
}
Json shown(const Keyed<Json>& row) {
  return Json::array({row.key, row.value});
}
template <typename T>
Json shown(const std::optional<T>& value) {
  return value ? shown(*value) : Json();
}

Json list_of(const auto& rows) {
  Json list = Json::array();
  for (const auto& row : rows) list.push_back(shown(row));
  return list;
}

// One body serves a database and a transaction, since they have the same calls and options.
std::optional<Json> run_on_keys(auto& db, const Case& c) {
  const std::string key = c.text("key"), prefix = c.text("prefix");
  const Json& given = c.arguments;
  const WriteOptions write{.ttl = c.ttl()};
  const RangeOptions scan{.reverse = c.flag("reverse"), .limit = given.value("limit", UINT64_MAX)};
  if (c.is("add")) return db.add(prefix, given.at("value"), write);
  if (c.is("insert")) return db.insert(key, given.at("value"), write);
  if (c.is("get")) return shown(db.get(key));
  if (c.is("get_many")) return list_of(db.get_many(c.texts("keys")));
  if (c.is("get_path")) return shown(db.get_path(key, c.text("path")));
  if (c.is("exists")) return db.exists(key);
  if (c.is("increment")) return db.increment(key, given.at("amount").get<int64_t>());
  if (c.is("compare_and_set"))
    return db.compare_and_set(key, given.at("expected"), given.at("desired"));
  if (c.is("count")) return db.count(prefix);
  if (c.is("keys")) return list_of(db.keys(prefix, scan));
  if (c.is("items")) return list_of(db.prefix(prefix, scan));
  if (c.is("range")) return list_of(db.range(c.text("start"), c.text("stop"), scan));
  if (c.is("ttl")) {
    const auto left = db.ttl(key);
    return left ? rounded_seconds(*left) : Json();
  }
  if (c.is("set")) {
    db.set(key, given.at("value"), write);
  } else if (c.is("delete")) {
    db.del(key);
  } else if (c.is("delete_range")) {
    db.del_range(c.text("start"), c.text("stop"));
  } else if (c.is("persist")) {
    db.persist(key);
  } else if (c.is("expire")) {
    db.expire(key, c.ttl());
  } else if (c.is("patch")) {
    db.patch(key, given.at("update"), {.upsert = c.flag("upsert"), .ttl = c.ttl()});
  } else {
    return std::nullopt;
  }
  return Json();
}

std::optional<Json> run_query(auto& db, const Case& c, const auto& filter) {
  const std::string prefix = c.text("prefix"), field = c.text("field");
  const Json update = c.arguments.value("update", Json());
  const QueryOptions options = c.query_options();
  if (c.is("find")) return list_of(db.find(prefix, filter, options));
  if (c.is("find_one")) return shown(db.find_one(prefix, filter, options));
  if (c.is("count_where")) return db.count_where(prefix, filter, options);
  if (c.is("count_by")) return db.count_by(prefix, field, filter, options);
  if (c.is("distinct")) return list_of(db.distinct(prefix, field, filter, options));
  if (c.is("group")) return list_of(db.group(prefix, {c.texts("by"), {count()}}, filter, options));
  if (c.is("explain")) return Json::parse(db.explain(prefix, filter, options).json).at("plan");
  if (c.is("update_one")) return shown(db.update_one(prefix, filter, update, options));
  if (c.is("update_where")) return db.update_where(prefix, filter, update, options);
  if (c.is("delete_where")) return db.delete_where(prefix, filter, options);
  return std::nullopt;
}

std::optional<Json> run_on_documents(auto& db, const Case& c) {
  if (!c.arguments.contains("where")) return run_on_keys(db, c);
  const Json& where = c.arguments.at("where");
  return where.is_string() ? run_query(db, c, c.filter()) : run_query(db, c, where);
}

std::optional<Json> run(Db& db, const Case& c, bool in_transaction) {
  if (c.is("new_id") || c.is("words") || c.is("indexes"))
    return run_in_cpp(db.database(), c, false);
  if (c.is("create_index")) {
    db.create_index(c.text("name"), c.index_options());
  } else if (c.is("drop_index")) {
    db.drop_index(c.text("name"));
  } else if (c.is("rebuild_index")) {
    db.rebuild_index(c.text("name"));
  } else {
    return in_transaction ? db.transact([&](Tx& tx) { return run_on_documents(tx, c); })
                          : run_on_documents(db, c);
  }
  return Json();
}

}  // namespace

std::optional<Json> run_in_header(Db& db, const Case& given, bool in_transaction) try {
  return run(db, given, in_transaction);
} catch (const Error& error) {
  throw Failed{std::string(to_string(error.code())), error.index()};
}

}  // namespace ashlar::calls::header
