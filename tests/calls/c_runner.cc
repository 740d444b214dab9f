#include "ashlar/c.h"
#include "runner.h"

namespace ashlar::calls {
namespace {

std::string take(char* text) {
  std::string copy = text != nullptr ? text : "";
  ashlar_free(text);
  return copy;
}

Json must(ashlar_status status) {
  if (status == ASHLAR_OK) return nullptr;
  char* index = nullptr;
  ashlar_duplicate_index(&index);
  throw Failed{ashlar_status_name(status), take(index)};
}

// The result of a call that has set `*json`, or null if it has found nothing.
Json parsed(ashlar_status status, char** json) {
  if (status == ASHLAR_NOT_FOUND) return nullptr;
  must(status);
  return Json::parse(take(*json));
}

Json read_rows(ashlar_status opened, ashlar_cursor** cursor) {
  must(opened);
  const std::unique_ptr<ashlar_cursor, decltype(&ashlar_cursor_free)> owner(*cursor,
                                                                            ashlar_cursor_free);
  Json rows = Json::array();
  ashlar_entry entry{};
  ashlar_status status = ASHLAR_OK;
  while ((status = ashlar_cursor_next(*cursor, &entry)) == ASHLAR_OK) {
    const std::string_view key(entry.key, entry.key_size), text(entry.value, entry.value_size);
    const Json value = text.empty() ? Json(key) : Json::parse(text);
    rows.push_back(key.empty() || text.empty() ? value : Json::array({key, value}));
  }
  if (status != ASHLAR_END) must(status);
  return rows;
}

struct Names {
  explicit Names(std::vector<std::string> given) : texts(std::move(given)) {
    for (const std::string& text : texts) {
      plain.push_back(text.c_str());
      ordered.push_back({text.c_str(), false});
    }
  }

  std::vector<std::string> texts;
  std::vector<const char*> plain;
  std::vector<ashlar_field> ordered;
};

std::optional<Json> run_on_key(ashlar_db* db, const Case& c) {
  const std::string text = c.text("key");
  const char* const key = text.data();
  const std::size_t size = text.size();
  const ashlar_write_options write{.durability = 0, .ttl_ms = c.ttl().count()};
  char* json = nullptr;
  std::size_t json_size = 0;
  bool answer = false;
  int64_t number = 0;
  if (c.is("set"))
    return must(ashlar_set(db, key, size, c.json("value").data(), c.json("value").size(), &write));
  if (c.is("get")) return parsed(ashlar_get(db, nullptr, key, size, &json, &json_size), &json);
  if (c.is("get_path"))
    return parsed(ashlar_get_path(db, nullptr, key, size, c.text("path").c_str(), &json), &json);
  if (c.is("delete")) return must(ashlar_delete(db, key, size, nullptr));
  if (c.is("persist")) return must(ashlar_persist(db, key, size, nullptr));
  if (c.is("expire")) {
    const auto at = std::chrono::system_clock::now().time_since_epoch() + c.ttl();
    return must(ashlar_expire_at(db, key, size, at / std::chrono::milliseconds(1), nullptr));
  }
  if (c.is("patch")) {
    const std::string update = c.json("update");
    const ashlar_change changes[] = {{ASHLAR_CHANGE_OPERATORS, nullptr, update.c_str()},
                                     {ASHLAR_CHANGE_UPSERT, nullptr, nullptr}};
    return must(ashlar_update(db, key, size, changes, c.flag("upsert") ? 2 : 1, &write));
  }
  if (c.is("ttl")) {
    must(ashlar_ttl(db, nullptr, key, size, &number));
    return number == ASHLAR_NO_TTL ? Json() : rounded_seconds(std::chrono::milliseconds(number));
  }
  if (c.is("increment")) {
    must(ashlar_increment(db, key, size, c.arguments.at("amount"), nullptr, &number));
    return number;
  }
  if (c.is("exists")) {
    must(ashlar_exists(db, nullptr, key, size, &answer));
    return answer;
  }
  if (!c.is("compare_and_set")) return std::nullopt;
  const std::string expected = c.json("expected"), desired = c.json("desired");
  must(ashlar_compare_and_set(db, key, size, expected.data(), expected.size(), desired.data(),
                              desired.size(), nullptr, &answer));
  return answer;
}

std::optional<Json> run_query(ashlar_db* db, const Case& c) {
  const std::string text = c.text("prefix"), where = c.filter();
  const char *const prefix = text.data(), *const filter = where.c_str();
  const std::size_t size = text.size();
  const Names sort(c.texts("sort")), fields(c.texts("fields")), without(c.texts("without")),
      by(c.texts("by"));
  ashlar_query_options options{};
  options.sort = sort.ordered.data();
  options.sort_count = sort.ordered.size();
  options.limit = c.arguments.value("limit", 0U);
  options.skip = c.arguments.value("skip", 0U);
  const char* const no_field = nullptr;
  if (c.arguments.contains("fields"))
    options.fields = fields.plain.empty() ? &no_field : fields.plain.data();
  options.field_count = fields.plain.size();
  options.without = without.plain.data();
  options.without_count = without.plain.size();
  const ashlar_aggregate counting{ASHLAR_AGGREGATE_COUNT, nullptr, nullptr};
  const ashlar_grouping grouping{by.plain.data(), by.plain.size(), &counting, 1};
  ashlar_cursor* rows = nullptr;
  char *json = nullptr, *key = nullptr;
  std::size_t key_size = 0;
  uint64_t count = 0;
  if (c.is("find"))
    return read_rows(ashlar_find(db, nullptr, prefix, size, filter, &options, &rows), &rows);
  if (c.is("distinct"))
    return read_rows(ashlar_distinct(db, nullptr, prefix, size, c.text("field").c_str(), filter,
                                     &options, &rows),
                     &rows);
  if (c.is("group"))
    return read_rows(ashlar_group(db, nullptr, prefix, size, &grouping, filter, &options, &rows),
                     &rows);
  if (c.is("explain"))
    return parsed(ashlar_explain(db, nullptr, prefix, size, filter, &options, &json), &json)
        .at("plan");
  if (c.is("update_one")) {
    const Json value = parsed(ashlar_update_one(db, prefix, size, filter, c.json("update").c_str(),
                                                &options, &key, &key_size, &json),
                              &json);
    return value.is_null() ? value : Json::array({take(key), value});
  }
  if (c.is("count_where")) {
    must(ashlar_count_where(db, nullptr, prefix, size, filter, &options, &count));
  } else if (c.is("update_where")) {
    must(ashlar_update_where(db, prefix, size, filter, c.json("update").c_str(), &options, &count));
  } else if (c.is("delete_where")) {
    must(ashlar_delete_where(db, prefix, size, filter, &options, &count));
  } else {
    return std::nullopt;
  }
  return count;
}

std::optional<Json> run_other(ashlar_db* db, const Case& c) {
  const std::string prefix = c.text("prefix"), from = c.text("start"), to = c.text("stop"),
                    name = c.text("name");
  const ashlar_range_options scan{c.flag("reverse"), c.arguments.value("limit", 0U)};
  ashlar_cursor* rows = nullptr;
  char* json = nullptr;
  if (c.is("keys"))
    return read_rows(ashlar_keys(db, nullptr, prefix.data(), prefix.size(), &scan, &rows), &rows);
  if (c.is("items"))
    return read_rows(ashlar_prefix(db, nullptr, prefix.data(), prefix.size(), &scan, &rows), &rows);
  if (c.is("range"))
    return read_rows(
        ashlar_range(db, nullptr, from.data(), from.size(), to.data(), to.size(), &scan, &rows),
        &rows);
  if (c.is("delete_range"))
    return must(ashlar_delete_range(db, from.data(), from.size(), to.data(), to.size(), nullptr));
  if (c.is("words")) return parsed(ashlar_words(c.text("text").c_str(), &json), &json);
  if (c.is("drop_index")) return must(ashlar_drop_index(db, name.c_str()));
  if (c.is("rebuild_index")) return must(ashlar_rebuild_index(db, name.c_str()));
  if (c.is("new_id")) {
    must(ashlar_new_id(&json));
    return take(json);
  }
  if (c.is("count")) {
    uint64_t count = 0;
    must(ashlar_count(db, nullptr, prefix.data(), prefix.size(), &count));
    return count;
  }
  if (c.is("indexes")) {
    Json names = Json::array();
    for (const Json& index : parsed(ashlar_indexes(db, &json), &json))
      names.push_back(index.at("name"));
    return names;
  }
  if (!c.is("create_index") || c.flag("exist_ok")) return std::nullopt;
  const Names fields(c.texts("fields"));
  const std::string collation = c.text("collation");
  const ashlar_index_options options{c.flag("unique"), false, false, nullptr, collation.c_str()};
  return must(ashlar_create_index(db, name.c_str(), prefix.data(), prefix.size(),
                                  fields.ordered.data(), fields.ordered.size(), &options));
}

}  // namespace

std::optional<Json> run_in_c(const std::string& target, const std::string& how, const Case& c) {
  static const std::unique_ptr<ashlar_db, decltype(&ashlar_close)> db(
      [&] {
        ashlar_db* opened = nullptr;
        if (how == "open") must(ashlar_open(target.c_str(), nullptr, &opened));
        if (how == "connect") must(ashlar_connect(target.c_str(), nullptr, &opened));
        if (how == "memory") must(ashlar_memory(nullptr, &opened));
        return opened;
      }(),
      ashlar_close);
  if (c.arguments.contains("where")) return run_query(db.get(), c);
  return c.arguments.contains("key") ? run_on_key(db.get(), c) : run_other(db.get(), c);
}

}  // namespace ashlar::calls
