// update_where and delete_where for any number of documents, in many commits. See
// docs/guides/BULK_CHANGES.md.
//
//   ashlar::update_where_in_batches(*db, "user:", "", R"({"$inc": {"credit": 5}})",
//                                   {.job = "spring-bonus"});
//
// A job walks through the keys in order. Each batch is a transaction that checks the filter again,
// changes its documents, and stores the job's position under the key ashlar:job:NAME. So a document
// is changed at most once, whatever fails and however many processes run the job, and exactly once
// if it matches throughout. One that starts or stops matching meanwhile may be changed or not.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "ashlar/arguments.h"
#include "ashlar/result.h"

#pragma GCC visibility push(default)
namespace ashlar {

class Database;

struct BatchJobOptions {
  // Up to 64 letters, digits, '-', '_' and '.'. A named job is remembered after its end: running it
  // again changes nothing and returns the same number. Without a name, the same arguments resume an
  // unfinished job, and start a new one once a call has succeeded.
  std::string job{};
  // Called between batches and during searches, with the number of documents changed so far. False
  // ends the call with kAborted.
  std::function<bool(uint64_t changed)> progress{};
};

// Both return the number of documents that the job has changed, in earlier calls too. They retry
// after conflicts, and for 30 s while a holder or server fails. The message of an error has that
// number and the key at which the job has stopped; the same call resumes there. Besides the errors
// of Database::update_where:
//   kInvalidArgument  the thread has a transaction open, or the name belongs to another change.
//   kNotFound         another process has completed or removed the job meanwhile.
Result<uint64_t> update_where_in_batches(Database& database, argument_internal::Text prefix,
                                         argument_internal::Text filter,
                                         argument_internal::Text update,
                                         const BatchJobOptions& options = {});
Result<uint64_t> delete_where_in_batches(Database& database, argument_internal::Text prefix,
                                         argument_internal::Text filter,
                                         const BatchJobOptions& options = {});

struct BatchJobInfo {
  std::string name{};         // generated if the job was given none
  std::string description{};  // for people; long arguments are shortened
  uint64_t changed = 0;
  bool finished = false;
};

// The unfinished jobs, and the named ones that have finished.
Result<std::vector<BatchJobInfo>> batch_jobs(const Database& database);
// Forgets a job, and stops the processes that run it. Its changes stay. kNotFound for none.
Status remove_batch_job(Database& database, std::string_view name);

// The steps of such a call, for a caller that cannot block or use a callback:
//
//   while (!job.info().finished) if (Status status = job.advance(db); !status.ok()) return status;
//   return job.complete(db);
//
// Ownership: it holds nothing of the database between calls. After an error, make a new one.
// Threads:   one at a time.
class BatchJob {
 public:
  // Without `update` it deletes. advance() reports mistakes in the arguments.
  BatchJob(argument_internal::Text prefix, argument_internal::Text filter,
           argument_internal::OptionalText update, std::string_view name = {});
  ~BatchJob();
  BatchJob(const BatchJob&) = delete;
  BatchJob& operator=(const BatchJob&) = delete;

  // One search or batch. `keep_going` is asked before it and during a search.
  Status advance(Database& database, const std::function<bool()>& keep_going = {});
  // Forgets a finished job that has no name. Call it when the result has been passed on.
  Status complete(Database& database);
  BatchJobInfo info() const;

 private:
  class ASHLAR_HIDDEN Runner;

  std::unique_ptr<Runner> runner_;
};

}  // namespace ashlar
#pragma GCC visibility pop
