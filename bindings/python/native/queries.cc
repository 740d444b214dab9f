// The methods of Handle that query and change JSON documents.
#include "ashlar/batch_job.h"
#include "ashlar/rewrite.h"
#include "convert.h"
#include "handle.h"
#include "iterator.h"
#include "json.h"

namespace ashlar::python {
namespace {

// Converted from the tuple that _documents.py describes.
struct Query {
  Query(PyObject* self, PyObject* tuple) {
    if (!PyTuple_CheckExact(tuple)) fail(PyExc_TypeError, "a query must be a tuple");
    std::array<PyObject*, 12> members{};
    const Py_ssize_t count = std::min(Py_SIZE(tuple), std::ssize(members));
    for (Py_ssize_t i = 0; i < count; ++i) members[i] = PyTuple_GetItem(tuple, i);
    auto [keys, where, sort, fields, without, limit, skip, after, plan, collation, upsert,
          upsert_key] = members;
    if (where == nullptr) fail(PyExc_TypeError, "a query needs a prefix and a filter");
    if (!is_mapping(keys)) {
      prefix = to_string(keys);
    } else if (std::exchange(where, keys) != Py_None) {
      fail(PyExc_TypeError, "a query takes one filter, after the key prefix");
    }
    const auto is_given = [](PyObject* member) { return member != nullptr && member != Py_None; };
    if (is_given(sort)) {
      static PyObject* const name = Ref(PyUnicode_InternFromString("_order")).release();
      const Ref order(PyObject_GetAttr(self, name));
      options.sort = to_fields(call_function(order.get(), keys, sort).get());
    }
    filter = to_json_text(where, handle_of(self).codec, Purpose::kFilter);
    if (is_given(fields)) options.fields = to_paths(fields);
    if (is_given(without)) options.without = to_paths(without);
    if (is_given(limit)) options.limit = to_count(limit, "limit");
    if (is_given(skip)) options.skip = to_count(skip, "skip");
    if (is_given(after)) options.after = to_string(after);
    if (plan != nullptr) options.plan = to_string(plan);
    if (collation != nullptr) options.collation = to_string(collation);
    options.upsert = upsert == Py_True;
    if (upsert_key != nullptr) options.upsert_key = to_string(upsert_key);
    options.progress = [](uint64_t) { return keep_going(); };
  }

  std::string prefix;
  std::string filter;
  QueryOptions options;
};

std::string to_update(PyObject* self, PyObject* update) {
  return to_json_text(update, handle_of(self).codec, Purpose::kUpdate);
}

// `tuples` holds (Aggregate::Kind, field).
std::vector<Aggregate> to_aggregates(PyObject* tuples) {
  std::vector<Aggregate> aggregates;
  for (Py_ssize_t i = 0; i < PyTuple_Size(tuples); ++i) {
    unsigned char kind;
    PyObject* field;
    parse(PyTuple_GetItem(tuples, i), "bO", &kind, &field);
    aggregates.push_back({static_cast<Aggregate::Kind>(kind), to_string(field)});
  }
  return aggregates;
}

template <typename Work>
Ref run_for_count(PyObject* self, Access access, Work&& work) {
  return Ref(PyLong_FromUnsignedLongLong(check(run(handle_of(self).scope(access), work))));
}

Ref find(PyObject* self, PyObject* tuple) {
  const Query query(self, tuple);
  return make_iterator(handle_of(self), Shape::kDocuments, [&](auto& in) {
    return in.find(query.prefix, query.filter, query.options);
  });
}

// Returns (key, value) or None.
Ref make_document(PyObject* self, Result<Document> found) {
  if (found.status().is(StatusCode::kNotFound)) return Ref::none();
  const auto [key, value] = check(std::move(found));
  return make_record(make_str(key), make_value(value, key, handle_of(self).codec));
}

Ref find_one(PyObject* self, PyObject* tuple) {
  const Query query(self, tuple);
  return make_document(self, run(handle_of(self).scope(), [&](auto& in) {
                         return in.find_one(query.prefix, query.filter, query.options);
                       }));
}

Ref update_one(PyObject* self, PyObject* arguments) {
  PyObject *tuple, *update_object;
  parse(arguments, "OO", &tuple, &update_object);
  const Query query(self, tuple);
  const std::string update = to_update(self, update_object);
  return make_document(self, run(handle_of(self).scope(Access::kWrite), [&](auto& in) {
                         return in.update_one(query.prefix, query.filter, update, query.options);
                       }));
}

// Returns a list of (value, count).
Ref count_by(PyObject* self, PyObject* arguments) {
  PyObject *tuple, *field_object;
  parse(arguments, "OO", &tuple, &field_object);
  const Query query(self, tuple);
  const std::string field = to_string(field_object);
  const auto counts = check(run(handle_of(self).scope(), [&](auto& in) {
    return in.count_by(query.prefix, field, query.filter, query.options);
  }));
  return make_list(counts, [&](const ValueCount& each) {
    return make_record(make_value(each.value, {}, handle_of(self).codec), make_number(each.count));
  });
}

Ref count_where(PyObject* self, PyObject* tuple) {
  const Query query(self, tuple);
  return run_for_count(self, Access::kRead, [&](auto& in) {
    return in.count_where(query.prefix, query.filter, query.options);
  });
}

Ref delete_where(PyObject* self, PyObject* tuple) {
  const Query query(self, tuple);
  return run_for_count(self, Access::kWrite, [&](auto& in) {
    return in.delete_where(query.prefix, query.filter, query.options);
  });
}

Ref update_where(PyObject* self, PyObject* arguments) {
  PyObject *tuple, *update_object;
  parse(arguments, "OO", &tuple, &update_object);
  const Query query(self, tuple);
  const std::string update = to_update(self, update_object);
  return run_for_count(self, Access::kWrite, [&](auto& in) {
    return in.update_where(query.prefix, query.filter, update, query.options);
  });
}

// `progress` runs between the job's steps, because of [PY-1].
Ref change_in_batches(PyObject* self, PyObject* arguments) {
  PyObject *tuple, *update, *name, *progress;
  int deletes;
  parse(arguments, "OpOOO", &tuple, &deletes, &update, &name, &progress);
  const Query query(self, tuple);
  BatchJob job(query.prefix, query.filter,
               deletes ? std::nullopt : std::optional(to_update(self, update)), to_string(name));
  const auto run_step = [&](const auto& step) {
    const Scope scope = handle_of(self).scope();
    if (scope.transaction)
      fail("InvalidArgumentError",
           "a change in batches cannot be part of a transaction; call it on db.outside()");
    check(Call::run(scope, [&] { return step(*scope.connection.database); }));
  };
  for (uint64_t reported = 0; !job.info().finished;) {
    run_step([&](Database& database) { return job.advance(database, keep_going); });
    const uint64_t changed = job.info().changed;
    if (progress == Py_None || std::exchange(reported, changed) == changed) continue;
    const Ref ignored(PyObject_CallFunctionObjArgs(progress, make_number(changed).get(), nullptr));
  }
  run_step([&](Database& database) { return job.complete(database); });
  return make_number(job.info().changed);
}

Ref distinct(PyObject* self, PyObject* arguments) {
  PyObject *tuple, *field_object;
  parse(arguments, "OO", &tuple, &field_object);
  const Query query(self, tuple);
  const std::string field = to_string(field_object);
  return make_iterator(handle_of(self), Shape::kValues, [&](auto& in) {
    return in.distinct(query.prefix, field, query.filter, query.options);
  });
}

Ref group(PyObject* self, PyObject* arguments) {
  PyObject *tuple, *by, *aggregates;
  parse(arguments, "OOO!", &tuple, &by, &PyTuple_Type, &aggregates);
  const Query query(self, tuple);
  const Grouping grouping{to_strings(by), to_aggregates(aggregates)};
  return make_iterator(handle_of(self), Shape::kValues, [&](auto& in) {
    return in.group(query.prefix, grouping, query.filter, query.options);
  });
}

Ref explain(PyObject* self, PyObject* tuple) {
  const Query query(self, tuple);
  const Explanation plan = check(run(handle_of(self).scope(), [&](auto& in) {
    return in.explain(query.prefix, query.filter, query.options);
  }));
  return Ref(PyTuple_Pack(2, make_str(plan.text).get(), decode_json(plan.json).get()));
}

Ref get_path(PyObject* self, PyObject* arguments) {
  PyObject *key_object, *path_object, *otherwise;
  parse(arguments, "OOO", &key_object, &path_object, &otherwise);
  const std::string key = to_string(key_object), path = to_string(path_object);
  auto json =
      run_briefly(handle_of(self).scope(), [&](auto& in) { return in.get_path(key, path); });
  if (json.status().is(StatusCode::kNotFound)) return Ref::to(otherwise);
  return make_value(check(std::move(json)), key, handle_of(self).codec);
}

Ref patch(PyObject* self, PyObject* arguments) {
  PyObject *key_object, *json, *ttl;
  int upsert;
  parse(arguments, "OOpO", &key_object, &json, &upsert, &ttl);
  const WriteOptions options{.ttl = to_ttl(ttl)};
  const std::string key = to_string(key_object);
  Update update;
  update.operators(to_update(self, json)).upsert(upsert != 0);
  check(handle_of(self).write_briefly(
      [&](auto& in) { return in.update(key, update, options_for(in, options)); }));
  return Ref::none();
}

// Takes a key and the three texts of rewritten_document().
Ref rewrite(PyObject* self, PyObject* arguments) {
  PyObject *key_object, *stored, *before, *after;
  parse(arguments, "OSSS", &key_object, &stored, &before, &after);
  const std::string key = to_string(key_object);
  Update update;
  update.set("$", check(rewritten_document(view_of_bytes(stored), view_of_bytes(before),
                                           view_of_bytes(after))));
  check(handle_of(self).write_briefly([&](auto& in) { return in.update(key, update); }));
  return Ref::none();
}

Ref make_id(PyObject* /*module*/, PyObject* /*none*/) {
  return make_str(new_id());
}

// Takes a key, its JSON text, a decode hook and the type that replaces float.
Ref decode_text(PyObject* /*module*/, PyObject* arguments) {
  PyObject *key, *text, *hook, *decimal_type;
  parse(arguments, "OSOO", &key, &text, &hook, &decimal_type);
  return decode_json(
      view_of_bytes(text), Bytes::of_key(key).view(),
      {.decode_hook = Ref::to_optional(hook), .decimal_type = Ref::to_optional(decimal_type)});
}

Ref split_words(PyObject* /*module*/, PyObject* text) {
  return make_list(words(to_string(text)), make_str);
}

}  // namespace

Methods query_functions() {
  return {
      method<make_id>(
          "new_id", METH_NOARGS,
          "new_id()\n--\n\nReturn 24 hexadecimal digits that sort by the time of the call."),
      method<decode_text>("decode"),
      method<split_words>(
          "words", METH_O,
          "words(text, /)\n--\n\nReturn the words of the text, in lower case and without accents."),
  };
}

Methods query_methods() {
  return {
      method<find>("_find", METH_O),
      method<find_one>("_find_one", METH_O),
      method<update_one>("_update_one"),
      method<count_by>("_count_by"),
      method<count_where>("_count_where", METH_O),
      method<delete_where>("_delete_where", METH_O),
      method<update_where>("_update_where"),
      method<change_in_batches>("_change_in_batches"),
      method<distinct>("_distinct"),
      method<group>("_group"),
      method<explain>("_explain", METH_O),
      method<get_path>("_get_path"),
      method<patch>("_patch"),
      method<rewrite>("_rewrite"),
  };
}

}  // namespace ashlar::python
