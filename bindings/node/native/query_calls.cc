// Exported functions for range scans, queries and indexes.
#include <functional>
#include <utility>

#include "addon.h"
#include "keys.h"

namespace ashlar::node {
namespace {

// A snapshot that must wait is taken in the background, before any later write of this handle.
napi_value add_reader(const Call& call, const std::shared_ptr<Reader>& reader,
                      bool is_synchronous) {
  if (is_synchronous) {
    reader->pin();
  } else if (reader->pins_late()) {
    call.source().submit_read(kGetQueue, [reader] {
      reader->pin();
      return Reply();
    });
  }
  return call.js.count(call.addon.add(reader));
}

// (source, from, to, reverse, synchronous, hasLimit) -> handle
napi_value open_range(const Call& call) {
  return add_reader(call,
                    std::make_shared<Reader>(call.source(), Bounds::of(call[1], call[2]),
                                             call[3].boolean(), call[5].boolean()),
                    call[4].boolean());
}

// What a query is opened for. lib/query.js has the same numbers.
enum class Use : unsigned char { kRows, kResult, kChange };

std::vector<IndexField> fields_of(const Value& list) {
  std::vector<IndexField> fields;
  for (const Value& field : list.elements()) {
    if (field.is_string()) {
      fields.push_back(signed_field(field.bytes()));
    } else {
      fields.emplace_back(field["path"].bytes()).descending = field["descending"].boolean();
    }
  }
  return fields;
}

// The arguments (source, prefix, filter, limit, sort, other options). The last two may be
// undefined.
Query query_of(const Call& call) {
  Query query{call[1].bytes(), call[2].bytes(), {}};
  QueryOptions& options = query.options;
  options.limit = static_cast<uint64_t>(call[3].integer());
  if (!call[4].is_undefined()) options.sort = fields_of(call[4]);
  const Value given = call[5];
  if (given.is_undefined()) return query;
  options.skip = static_cast<uint64_t>(given["skip"].integer());
  if (!given["fields"].is_undefined()) options.fields = given["fields"].byte_strings();
  options.without = given["without"].byte_strings();
  options.after = given["after"].bytes();
  options.plan = given["plan"].bytes();
  options.collation = given["collation"].bytes();
  options.upsert = given["upsert"].boolean();
  options.upsert_key = given["upsertKey"].bytes();
  return query;
}

// (source, ...query, Use) -> handle
napi_value open_query(const Call& call) {
  const auto use = static_cast<Use>(call[6].integer());
  const auto reader = std::make_shared<Reader>(call.source(), query_of(call), use == Use::kRows);
  if (use != Use::kChange) return add_reader(call, reader, false);
  call.source().has_written = true;
  return call.js.count(call.addon.add(reader));
}

// Replies with [key, value], each as text if it is UTF-8, or with undefined for kNotFound.
Reply document_reply(Result<Document> result) {
  if (!found(result.status())) return {};
  return [document = *std::move(result)](Js js) {
    const std::string_view key = document.key;
    return js.tuple(
        {js.value(key == kStoredEmptyKey ? "" : key, true), js.value(document.value, true)});
  };
}

// (source, ...query)
napi_value find_first(const Call& call) {
  return call.read(kSlowQueue, [query = query_of(call)](const Source& source) mutable {
    query.options.snapshot = source.snapshot.get();
    return document_reply(source.visit(
        [&](auto& target) { return target.find_one(query.prefix, query.filter, query.options); }));
  });
}

// The read that (reader, limit, key format, value format, isFinal) asks for.
auto chunk_read(const Call& call) {
  return [reader = call.reader(), limit = static_cast<std::size_t>(call[1].integer()),
          keys = static_cast<Format>(call[2].integer()),
          values = static_cast<Format>(call[3].integer()),
          is_final = call[4].boolean()](bool may_pause = false) -> Reply {
    Chunk chunk = reader->read(limit, keys, values, is_final, may_pause);
    if (chunk.count() == 0 && !chunk.is_last && may_pause) return {};
    return [chunk = std::move(chunk)](Js js) { return chunk.to_js(js); };
  };
}

napi_value read_chunk(const Call& call) {
  Reader& reader = *call.reader();
  const auto read = chunk_read(call);
  if (reader.is_at_start()) {
    const auto work = [&](const Source&) { return read(); };
    if (const Answer answer = call.try_now(reader.source(), Effect::kNone, work)) return *answer;
    reader.rewind();
  } else if (reader.can_pause()) {
    const auto work = [&](const Source&) { return read(true); };
    const Answer answer = call.try_now(reader.source(), Effect::kSome, work);
    if (answer && *answer != nullptr) return *answer;
  }
  return reader.source().submit(kSlowQueue, read);
}

napi_value read_chunk_now(const Call& call) {
  call.reader()->source().require_idle();
  return chunk_read(call)()(call.js);
}

// (reader, from, to)
napi_value seek_reader(const Call& call) {
  call.reader()->seek(Bounds::of(call[1], call[2]));
  return nullptr;
}

// (reader)
napi_value abort_reader(const Call& call) {
  if (call.addon.readers.contains(call.handle())) call.reader()->abort();
  return nullptr;
}

// (reader, synchronous). Destroying a cursor may remove files, so by default the pool does it.
napi_value release_reader(const Call& call) {
  if (!call.addon.readers.contains(call.handle())) return nullptr;  // the database has closed
  const std::shared_ptr<Reader> reader = call.take(call.addon.readers);
  if (!reader->needs_release() || (call[1].boolean() && reader->source().is_idle())) return nullptr;
  return reader->source().submit(kSlowQueue, [reader] {
    reader->release();
    return Reply();
  });
}

// Runs `function(database or transaction, query)` for the query of the call's reader.
template <typename Function>
napi_value run_query(const Call& call, QueueId queue, Function function) {
  const std::shared_ptr<Reader>& reader = call.reader();
  const bool writes = queue == kWriteQueue;
  const auto work = [reader, writes, function = std::move(function)] {
    const auto run = [&] {
      Query query = reader->query();
      // A write applies to the newest state.
      if (writes) query.options.snapshot = nullptr;
      return reader->source().visit([&](auto& target) { return function(target, query); });
    };
    return writes ? run() : reader->at_snapshot(run);
  };
  if (!reader->pins_late() && (!writes || reader->source().transaction)) {
    const Answer answer = call.try_now(reader->source(), writes ? Effect::kSome : Effect::kNone,
                                       [&](const Source&) { return work(); });
    if (answer) return *answer;
  }
  return reader->source().submit(queue, work);
}

Reply json_array_reply(const JsonRange& range) {
  std::string json = "[";
  for (const std::string_view element : range)
    json.append(json.size() > 1 ? "," : "").append(element);
  require(range.status());
  return text_reply(json + "]");
}

// (reader)
napi_value count_documents(const Call& call) {
  return run_query(call, kSlowQueue, [](auto& target, const Query& query) {
    return count_reply(require(target.count_where(query.prefix, query.filter, query.options)));
  });
}

// (reader, field) -> JSON
napi_value distinct_values(const Call& call) {
  return run_query(call, kSlowQueue, [field = call[1].bytes()](auto& target, const Query& query) {
    return json_array_reply(target.distinct(query.prefix, field, query.filter, query.options));
  });
}

// (reader, field) -> JSON of pairs
napi_value count_values(const Call& call) {
  return run_query(call, kSlowQueue, [field = call[1].bytes()](auto& target, const Query& query) {
    std::string json = "[";
    for (const auto& [value, count] :
         require(target.count_by(query.prefix, field, query.filter, query.options)))
      json.append(json.size() > 1 ? ",[" : "[").append(value + "," + std::to_string(count) + "]");
    return text_reply(json + "]");
  });
}

// (reader, {by, values}) -> JSON
napi_value group_documents(const Call& call) {
  Grouping grouping{.by = call[1]["by"].byte_strings()};
  for (const Value& value : call[1]["values"].elements()) {
    grouping.values.push_back({static_cast<Aggregate::Kind>(value["kind"].integer()),
                               value["field"].bytes(), value["name"].bytes()});
  }
  return run_query(call, kSlowQueue, [grouping](auto& target, const Query& query) {
    return json_array_reply(target.group(query.prefix, grouping, query.filter, query.options));
  });
}

// (reader)
napi_value explain_query(const Call& call) {
  return run_query(call, kSlowQueue, [](auto& target, const Query& query) -> Reply {
    return [plan = require(target.explain(query.prefix, query.filter, query.options))](Js js) {
      return js.object({{"text", js.text(plan.text)}, {"json", js.text(plan.json)}});
    };
  });
}

// (reader, update)
napi_value update_documents(const Call& call) {
  return run_query(call, kWriteQueue, [update = call[1].bytes()](auto& target, const Query& query) {
    return count_reply(
        require(target.update_where(query.prefix, query.filter, update, query.options)));
  });
}

// (reader, update)
napi_value update_first(const Call& call) {
  return run_query(call, kWriteQueue, [update = call[1].bytes()](auto& target, const Query& query) {
    return document_reply(target.update_one(query.prefix, query.filter, update, query.options));
  });
}

// ()
napi_value make_id(const Call& call) {
  return call.js.ascii(new_id());
}

// (text)
napi_value split_words(const Call& call) {
  return call.js.array(words(call[0].bytes()),
                       [&](const std::string& word) { return call.js.text(word); });
}

// (reader)
napi_value delete_documents(const Call& call) {
  return run_query(call, kWriteQueue, [](auto& target, const Query& query) {
    return count_reply(require(target.delete_where(query.prefix, query.filter, query.options)));
  });
}

// (reader, update or undefined, name)
napi_value start_batch_job(const Call& call) {
  Reader& reader = *call.reader();
  if (reader.source().transaction)
    require(Status::invalid_argument("a change in batches cannot be part of a transaction"));
  reader.release();  // a snapshot would keep every old version until the end
  reader.job = std::make_unique<BatchJob>(
      reader.query().prefix, reader.query().filter,
      call[1].is_undefined() ? std::nullopt : std::optional(call[1].bytes()), call[2].bytes());
  // The job sees the handle's earlier writes. Its steps do not hold back the later ones.
  return reader.source().submit(kWriteQueue, [] { return Reply(); });
}

napi_value job_to_js(Js js, const BatchJobInfo& job) {
  return js.object({{"name", js.text(job.name)},
                    {"description", js.text(job.description)},
                    {"changed", js.count(job.changed)},
                    {"finished", js.boolean(job.finished)}});
}

// (reader). The step after the one that has finished the job completes it.
napi_value advance_batch_job(const Call& call) {
  return call.reader()->source().submit(kSlowQueue, [reader = call.reader()]() -> Reply {
    BatchJob& job = *reader->job;
    Database& database = reader->source().database();
    const auto keep_going = [&] { return reader->query().options.progress(0); };
    require(job.info().finished ? job.complete(database) : job.advance(database, keep_going));
    return [info = job.info()](Js js) { return job_to_js(js, info); };
  });
}

// (database)
napi_value list_batch_jobs(const Call& call) {
  const Source& source = call.source();
  return source.submit(kSlowQueue, [source]() -> Reply {
    return [jobs = require(batch_jobs(source.database()))](Js js) {
      return js.array(jobs, [&](const BatchJobInfo& job) { return job_to_js(js, job); });
    };
  });
}

// (source, prefix)
napi_value count_keys(const Call& call) {
  return call.read(kSlowQueue, [prefix = call[1].bytes()](const Source& source) {
    return count_reply(require(source.transaction
                                   ? source.transaction->count(prefix)
                                   : source.database().count(prefix, source.read_options())));
  });
}

// (database, name, options)
napi_value create_index(const Call& call) {
  const Value given = call[2];
  const IndexOptions options{.prefix = given["prefix"].bytes(),
                             .fields = fields_of(given["fields"]),
                             .unique = given["unique"].boolean(),
                             .sparse = given["sparse"].boolean(),
                             .where = given["where"].bytes(),
                             .collation = given["collation"].bytes(),
                             .wait = given["wait"].boolean(),
                             .exist_ok = given["ifNotExists"].boolean()};
  const Source& source = call.source();
  return source.submit(kSlowQueue, [source, name = call[1].bytes(), options] {
    return status_reply(source.database().create_index(name, options));
  });
}

// (database, name)
template <auto Function>
napi_value call_with_name(const Call& call) {
  const Source& source = call.source();
  return source.submit(kSlowQueue, [source, name = call[1].bytes()] {
    return status_reply(std::invoke(Function, source.database(), name));
  });
}

napi_value index_to_js(Js js, const IndexInfo& index) {
  const auto field_to_js = [&](const IndexField& field) {
    return js.object({{"path", js.text(field.path)}, {"descending", js.boolean(field.descending)}});
  };
  return js.object({{"name", js.text(index.name)},
                    {"prefix", js.text(index.options.prefix)},
                    {"fields", js.array(index.options.fields, field_to_js)},
                    {"unique", js.boolean(index.options.unique)},
                    {"sparse", js.boolean(index.options.sparse)},
                    {"where", js.text(index.options.where)},
                    {"collation", js.text(index.options.collation)},
                    {"state", js.text(to_string(index.state))},
                    {"documentsDone", js.count(index.documents_done)},
                    {"documentsTotal", js.count(index.documents_total)},
                    {"entries", js.count(index.entries)},
                    {"message", js.text(index.message)}});
}

// (database)
napi_value list_indexes(const Call& call) {
  const Source& source = call.source();
  return source.submit(kSlowQueue, [source]() -> Reply {
    return [indexes = require(source.database().indexes())](Js js) {
      return js.array(indexes, [&](const IndexInfo& index) { return index_to_js(js, index); });
    };
  });
}

}  // namespace

std::span<const Export> query_exports() {
  static constexpr Export kExports[] = {
      {"openRange", open_range},
      {"openQuery", open_query},
      {"findOne", find_first},
      {"read", read_chunk},
      {"readSync", read_chunk_now},
      {"seek", seek_reader},
      {"abort", abort_reader},
      {"releaseReader", release_reader},
      {"count", count_keys},
      {"countWhere", count_documents},
      {"distinct", distinct_values},
      {"group", group_documents},
      {"explain", explain_query},
      {"updateWhere", update_documents},
      {"updateOne", update_first},
      {"countBy", count_values},
      {"newId", make_id},
      {"words", split_words},
      {"deleteWhere", delete_documents},
      {"startBatchJob", start_batch_job},
      {"advanceBatchJob", advance_batch_job},
      {"batchJobs", list_batch_jobs},
      {"removeBatchJob", call_with_name<remove_batch_job>},
      {"createIndex", create_index},
      {"dropIndex", call_with_name<&Database::drop_index>},
      {"rebuildIndex", call_with_name<&Database::rebuild_index>},
      {"indexes", list_indexes},
  };
  return kExports;
}

}  // namespace ashlar::node
