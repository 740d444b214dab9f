// Changes of documents in batches.
#include <functional>
#include <string>

#include "ashlar/batch_job.h"
#include "base/json_object.h"
#include "c/arguments.h"
#include "c/boundary.h"

namespace ashlar::c {
namespace {

BatchJobOptions job_options(const ashlar_batch_job_options* options) {
  const ashlar_batch_job_options given = or_defaults(options);
  BatchJobOptions converted{std::string(optional_text(given.job))};
  if (given.progress != nullptr)
    converted.progress = std::bind_front(given.progress, given.progress_context);
  return converted;
}

std::string job_json(const BatchJobInfo& job) {
  JsonObject json;
  json.add("name", job.name);
  json.add("description", job.description);
  json.add("changed", job.changed);
  json.add("finished", job.finished);
  return json.finish();
}

}  // namespace

#pragma GCC visibility push(default)
extern "C" {

ashlar_status ashlar_update_where_in_batches(ashlar_db* db, const void* prefix, size_t prefix_size,
                                             const char* filter, const char* update,
                                             const ashlar_batch_job_options* options,
                                             uint64_t* count) {
  return produce_optional(count, [&]() -> Result<uint64_t> {
    ASHLAR_TRY_ASSIGN(Database* const database, use(db));
    return call(std::bind_front(update_where_in_batches, std::ref(*database)),
                bytes(prefix, prefix_size, "prefix"), text(filter, "filter"),
                text(update, "update"), plain(job_options(options)));
  });
}

ashlar_status ashlar_delete_where_in_batches(ashlar_db* db, const void* prefix, size_t prefix_size,
                                             const char* filter,
                                             const ashlar_batch_job_options* options,
                                             uint64_t* count) {
  return produce_optional(count, [&]() -> Result<uint64_t> {
    ASHLAR_TRY_ASSIGN(Database* const database, use(db));
    return call(std::bind_front(delete_where_in_batches, std::ref(*database)),
                bytes(prefix, prefix_size, "prefix"), text(filter, "filter"),
                plain(job_options(options)));
  });
}

ashlar_status ashlar_batch_jobs(ashlar_db* db, char** json) {
  return produce_bytes(json, nullptr, [&]() -> Result<std::string> {
    ASHLAR_TRY_ASSIGN(const Database* const database, use(db));
    ASHLAR_TRY_ASSIGN(const auto jobs, batch_jobs(*database));
    std::string list;
    for (const BatchJobInfo& job : jobs) list.append(list.empty() ? "" : ",").append(job_json(job));
    return "[" + list + "]";
  });
}

ashlar_status ashlar_remove_batch_job(ashlar_db* db, const char* name) {
  return guarded([&]() -> Status {
    ASHLAR_TRY_ASSIGN(Database* const database, use(db));
    return call(std::bind_front(remove_batch_job, std::ref(*database)), text(name, "name"));
  });
}

}  // extern "C"
#pragma GCC visibility pop
}  // namespace ashlar::c
