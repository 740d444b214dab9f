#include "runner.h"

namespace ashlar::calls {
namespace {

Json must(const Status& status) {
  if (!status.ok()) throw Failed{std::string(to_string(status.code())), duplicate_index(status)};
  return nullptr;
}

template <typename T>
T must(Result<T> result) {
  must(result.status());
  return *std::move(result);
}

Json to_row(std::string_view text) {
  return Json::parse(text);
}
Json to_row(const Entry& entry) {
  return Json::array({entry.key, Json::parse(entry.value)});
}
Json to_row(const Document& found) {
  return Json::array({found.key, Json::parse(found.value)});
}

template <typename T>
Json if_found(Result<T> result) {
  return result.status().is(StatusCode::kNotFound) ? Json() : to_row(must(std::move(result)));
}

template <typename Range>
Json rows_of(const Range& range) {
  Json rows = Json::array();
  for (const auto& row : range) rows.push_back(to_row(row));
  must(range.status());
  return rows;
}

// `write` and `scan` are the last arguments of writes and scans, which differ between the targets.
template <typename Target, typename Write, typename... Scan>
std::optional<Json> run_on_keys(Target& db, const Case& c, const Write& write,
                                const Scan&... scan) {
  const std::string key = c.text("key"), prefix = c.text("prefix");
  if (c.is("set")) return must(db.set(key, c.json("value"), write));
  if (c.is("add")) return must(db.add(prefix, c.json("value"), write));
  if (c.is("insert")) return must(db.insert(key, c.json("value"), write));
  if (c.is("get")) return if_found(db.get(key));
  if (c.is("exists")) return must(db.exists(key));
  if (c.is("delete")) return must(db.del(key));
  if (c.is("delete_range")) return must(db.del_range(c.text("start"), c.text("stop")));
  if (c.is("increment")) return must(db.increment(key, c.arguments.at("amount").get<int64_t>()));
  if (c.is("compare_and_set"))
    return must(db.compare_and_set(key, c.json("expected"), c.json("desired")));
  if (c.is("persist")) return must(db.persist(key));
  if (c.is("expire")) return must(db.expire(key, std::chrono::system_clock::now() + c.ttl()));
  if (c.is("count")) return must(db.count(prefix));
  if (c.is("items")) return rows_of(db.prefix(prefix, scan...));
  if (c.is("range")) return rows_of(db.range(c.text("start"), c.text("stop"), scan...));
  if (c.is("get_path")) return if_found(db.get_path(key, c.text("path")));
  if (c.is("patch"))
    return must(
        db.update(key, Update().operators(c.json("update")).upsert(c.flag("upsert")), write));
  Json rows = Json::array();
  if (c.is("ttl")) {
    const auto left = must(db.ttl(key));
    return left ? rounded_seconds(*left) : Json();
  }
  if (c.is("keys")) {
    const KeyRange keys = db.keys(prefix, scan...);
    for (const std::string_view each : keys) rows.push_back(each);
    must(keys.status());
    return rows;
  }
  if (!c.is("get_many")) return std::nullopt;
  for (const auto& value : must(db.get_many(c.texts("keys"))))
    rows.push_back(to_row(value.value_or("null")));
  return rows;
}

template <typename Target>
std::optional<Json> run_query(Target& db, const Case& c) {
  const std::string prefix = c.text("prefix"), filter = c.filter(), field = c.text("field");
  const QueryOptions options = c.query_options();
  if (c.is("find")) return rows_of(db.find(prefix, filter, options));
  if (c.is("find_one")) return if_found(db.find_one(prefix, filter, options));
  if (c.is("count_where")) return must(db.count_where(prefix, filter, options));
  if (c.is("distinct")) return rows_of(db.distinct(prefix, field, filter, options));
  if (c.is("group")) return rows_of(db.group(prefix, {c.texts("by"), {count()}}, filter, options));
  if (c.is("explain"))
    return Json::parse(must(db.explain(prefix, filter, options)).json).at("plan");
  if (c.is("update_one")) return if_found(db.update_one(prefix, filter, c.json("update"), options));
  if (c.is("update_where")) return must(db.update_where(prefix, filter, c.json("update"), options));
  if (c.is("delete_where")) return must(db.delete_where(prefix, filter, options));
  if (!c.is("count_by")) return std::nullopt;
  Json rows = Json::array();
  for (const ValueCount& each : must(db.count_by(prefix, field, filter, options)))
    rows.push_back(Json::array({to_row(each.value), each.count}));
  return rows;
}

}  // namespace

std::optional<Json> run_in_cpp(Database& db, const Case& c, bool in_transaction) {
  if (c.is("new_id")) return new_id();
  if (c.is("words")) return words(c.text("text"));
  if (c.is("drop_index")) return must(db.drop_index(c.text("name")));
  if (c.is("rebuild_index")) return must(db.rebuild_index(c.text("name")));
  if (c.is("create_index")) return must(db.create_index(c.text("name"), c.index_options()));
  if (c.is("indexes")) {
    Json names = Json::array();
    for (const IndexInfo& index : must(db.indexes())) names.push_back(index.name);
    return names;
  }
  const bool is_query = c.arguments.contains("where");
  const RangeOptions scan{.reverse = c.flag("reverse"),
                          .limit = c.arguments.value("limit", UINT64_MAX)};
  if (!in_transaction)
    return is_query ? run_query(db, c) : run_on_keys(db, c, WriteOptions{.ttl = c.ttl()}, scan);
  Transaction tx = db.begin();
  auto result = is_query ? run_query(tx, c) : run_on_keys(tx, c, c.ttl(), scan.reverse, scan.limit);
  must(tx.commit());
  return result;
}

}  // namespace ashlar::calls
