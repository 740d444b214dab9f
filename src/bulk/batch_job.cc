// The course of a job.
//
// [JOB-1] Each transaction that changes documents reads a record, changes only keys after its
//         position, and moves that position past them. What a process remembers is only a hint, so
//         an uncertain commit, a second process and a failover that loses commits are harmless.
// [JOB-2] Only a call's first step creates the record. Later steps stop if it is gone or belongs to
//         another run.
#include "ashlar/batch_job.h"

#include <algorithm>
#include <utility>

#include "api/database_internals.h"
#include "ashlar/call_scope.h"
#include "base/try.h"
#include "bulk/job_record.h"
#include "bulk/repeat_check.h"
#include "bulk/slot_batches.h"
#include "env/posix/posix_env.h"
#include "index/stored_document.h"

namespace ashlar {
namespace bulk {
namespace {

constexpr std::size_t kPageKeys = std::size_t{1} << 16;
// A page takes a transaction for each of up to 16,384 slots.
constexpr std::size_t kPageKeysBySlot = std::size_t{1} << 20;

Status require_no_transaction(const Database& database) {
  if (DatabaseInternals::bound(database) == nullptr) return {};
  return Status::invalid_argument("a change in batches cannot be part of a transaction");
}

// Deletes the job's record if `is_due` accepts it.
Status remove_record_if(Database& database, const std::string& key,
                        const std::function<bool(const JobRecord&)>& is_due) {
  return database.transact([&](Transaction& transaction) -> Status {
    ASHLAR_TRY_ASSIGN(const std::optional<JobRecord> stored, read_record(transaction, key));
    return stored && is_due(*stored) ? transaction.del(key) : Status();
  });
}

Result<uint64_t> run_job(Database& database, BatchJob& job, const BatchJobOptions& options) {
  const auto keep_going = [&] { return !options.progress || options.progress(job.info().changed); };
  while (!job.info().finished) ASHLAR_TRY(job.advance(database, keep_going));
  ASHLAR_TRY(job.complete(database));
  return job.info().changed;
}

}  // namespace
}  // namespace bulk

using bulk::JobRecord;

class BatchJob::Runner {
 public:
  Runner(std::string_view prefix, std::string_view filter, std::optional<std::string_view> update,
         std::string_view name)
      : change_(prefix, filter, update), name_(name), is_named_(!name.empty()) {}

  Status advance(Database& database, const std::function<bool()>& keep_going);
  Status complete(Database& database);
  BatchJobInfo info() const { return {name_, record_.description, changed_, is_finished_}; }

 private:
  Status prepare(const Database& database);
  Status step(Database& database, const std::function<bool()>& keep_going);
  Status open(Database& database, const std::function<bool()>& keep_going);
  template <typename Source>
  Result<JobRecord> read_own(Source& source) const;
  Status commit_batch(Database& database, const bulk::KeyPage& page);
  Status commit_slot_page(Database& database, const bulk::KeyPage& page);
  void adopt(JobRecord record);
  Status give_up(Database& database, const Status& failure);
  std::string done_text() const;

  bulk::JobChange change_;
  std::string name_;
  const bool is_named_;
  std::string key_;  // of the record; empty until the arguments are checked
  const uint64_t new_run_ = real_env()->random() >> 1U;
  JobRecord record_;  // as last read or written
  bool is_open_ = false;
  bool is_finished_ = false;
  uint64_t changed_ = 0;
  std::optional<bulk::KeyPage> page_;
  std::optional<bulk::SlotBatches> slots_;  // has the page's keys, except for a copy of the last
  bulk::Attempts attempts_;
  bulk::Pacer pacer_;
  // Of the current step.
  std::size_t tried_ = 0;
  std::string failed_key_;
};

Status BatchJob::Runner::prepare(const Database& database) {
  ASHLAR_TRY(bulk::require_no_transaction(database));
  if (!key_.empty()) return {};
  ASHLAR_TRY(change_.prepare());
  ASHLAR_TRY(change_.check(database));
  if (!is_named_) name_ = std::to_string(change_.definition());
  ASHLAR_TRY(bulk::check_job_name(name_));
  key_ = bulk::job_key(name_);
  return {};
}

Status BatchJob::Runner::advance(Database& database, const std::function<bool()>& keep_going) {
  ASHLAR_TRY(prepare(database));
  bool is_stopped = false;
  const std::function<bool()> goes_on = [&] {
    is_stopped = is_stopped || (keep_going && !keep_going()) || CallScope::is_interrupted();
    return !is_stopped;
  };
  tried_ = 0;
  failed_key_.clear();
  const auto start = bulk::Clock::now();
  Status status = goes_on() ? step(database, goes_on) : Status();
  if (is_stopped) return give_up(database, Status::aborted("the job was interrupted"));
  // A batch that has conflicted has cost the other writers time too.
  if (status.ok() ? !is_finished_ : status.is(StatusCode::kConflict)) pacer_.pause(database, start);
  if (status.ok()) {
    attempts_.note_success();
    return {};
  }
  // The slots have made their own attempts.
  if (!slots_ || slots_->is_done()) status = attempts_.note_failure(database, status, tried_);
  return status.ok() ? status : give_up(database, status);
}

Status BatchJob::Runner::step(Database& database, const std::function<bool()>& keep_going) {
  if (!is_open_) return open(database, keep_going);
  const std::string slot_prefix = bulk::slot_key_prefix(name_, record_.run);
  if (record_.finished) {
    ASHLAR_TRY_ASSIGN(is_finished_, record_.by_slot
                                        ? bulk::remove_slot_records(database, slot_prefix)
                                        : Result<bool>(true));
    return {};
  }
  if (!page_) {
    const std::size_t size = record_.by_slot ? bulk::kPageKeysBySlot : bulk::kPageKeys;
    ASHLAR_TRY_ASSIGN(page_, change_.find_page(database, record_.position, size, keep_going));
    if (!record_.by_slot || page_->keys.empty()) return {};
    slots_.emplace(change_, slot_prefix, std::exchange(page_->keys, {page_->keys.back()}));
    return {};
  }
  if (!record_.by_slot) return commit_batch(database, *page_);
  if (!slots_ || slots_->is_done()) return commit_slot_page(database, *page_);
  const auto is_running = [&]() -> Result<bool> {
    ASHLAR_TRY_ASSIGN(const JobRecord stored, read_own(database));
    return !stored.finished;
  };
  return slots_->advance(database, is_running, &changed_, &failed_key_);
}

Status BatchJob::Runner::open(Database& database, const std::function<bool()>& keep_going) {
  ASHLAR_TRY_ASSIGN(const bool by_slot, bulk::needs_slot_batches(database));
  ASHLAR_TRY_ASSIGN(const std::string repeat,
                    bulk::describe_repeat(database, change_, name_, keep_going));
  if (!repeat.empty()) return Status::invalid_argument(repeat);
  Transaction transaction =
      DatabaseInternals::begin(database, {.owner = "in_batches"}, {attempts_.conflicts()});
  ASHLAR_TRY_ASSIGN(const std::optional<JobRecord> stored, bulk::read_record(transaction, key_));
  JobRecord record = stored.value_or(change_.new_record(new_run_));
  if (record.definition != change_.definition()) {
    return Status::invalid_argument("the job '" + name_ + "' is another change (" +
                                    record.description + "); remove it or choose another name");
  }
  // From then on all processes go by slot, whichever port they use.
  const bool switches = by_slot && !record.by_slot && !record.finished;
  record.by_slot = record.by_slot || switches;
  if (!stored || switches) ASHLAR_TRY(transaction.set(key_, record.to_text()));
  ASHLAR_TRY(transaction.commit());
  ASHLAR_TRY_ASSIGN(changed_, bulk::count_changed(database, name_, record));
  record_ = std::move(record);
  is_open_ = true;
  return {};
}

// [JOB-2]
template <typename Source>
Result<JobRecord> BatchJob::Runner::read_own(Source& source) const {
  ASHLAR_TRY_ASSIGN(std::optional<JobRecord> stored, bulk::read_record(source, key_));
  if (stored && stored->run == record_.run) return *std::move(stored);
  return Status::not_found("another process has completed or removed the job '" + name_ + "'");
}

void BatchJob::Runner::adopt(JobRecord record) {
  record_ = std::move(record);
  if (!record_.by_slot || record_.finished) changed_ = record_.changed;
}

// [JOB-1]
Status BatchJob::Runner::commit_batch(Database& database, const bulk::KeyPage& page) {
  Transaction transaction =
      DatabaseInternals::begin(database, {.owner = "in_batches"}, {attempts_.conflicts()});
  ASHLAR_TRY_ASSIGN(JobRecord record, read_own(transaction));
  adopt(record);
  if (record.finished || record.by_slot || record.position < page.from) {
    page_.reset();
    return {};
  }
  const bulk::Keys left = bulk::keys_after(page.keys, record.position);
  const bulk::Keys batch = left.first(tried_ = std::min(left.size(), attempts_.batch_size()));
  if (!batch.empty()) {
    failed_key_ = batch.front();
    ASHLAR_TRY_ASSIGN(const uint64_t changed, change_.apply(transaction, batch));
    record.changed += changed;
    record.position = batch.back();
  }
  const bool ends_page = batch.size() == left.size();
  record.finished = ends_page && page.is_last;
  ASHLAR_TRY(transaction.set(key_, record.to_text()));
  ASHLAR_TRY(transaction.commit());
  adopt(std::move(record));
  if (ends_page) page_.reset();
  return {};
}

Status BatchJob::Runner::commit_slot_page(Database& database, const bulk::KeyPage& page) {
  ASHLAR_TRY_ASSIGN(const uint64_t total, bulk::count_changed(database, name_, record_));
  Transaction transaction =
      DatabaseInternals::begin(database, {.owner = "in_batches"}, {attempts_.conflicts()});
  ASHLAR_TRY_ASSIGN(JobRecord record, read_own(transaction));
  if (!record.finished) {
    if (!page.keys.empty()) record.position = std::max(record.position, page.keys.back());
    record.finished = page.is_last;
    if (record.finished) record.changed = total;
    ASHLAR_TRY(transaction.set(key_, record.to_text()));
    ASHLAR_TRY(transaction.commit());
  }
  changed_ = total;
  adopt(std::move(record));
  page_.reset();
  slots_.reset();
  return {};
}

std::string BatchJob::Runner::done_text() const {
  return "the job '" + name_ + "' has " + std::string(change_.verb()) + " " +
         std::to_string(changed_) + (changed_ == 1 ? " document" : " documents");
}

Status BatchJob::Runner::give_up(Database& database, const Status& failure) {
  if (!is_open_) return failure;
  if (failure.is(StatusCode::kNotFound)) {
    return failure.with_message(std::string(failure.message()) + "; running it again starts over");
  }
  // A mistaken call should leave nothing behind. If this fails, the job is only listed.
  const auto is_unused = [&](const JobRecord& stored) {
    return stored.run == new_run_ && stored.changed == 0 && !stored.by_slot;
  };
  if (changed_ == 0 && is_unused(record_)) (void)bulk::remove_record_if(database, key_, is_unused);
  const Status outcome(failure.code(), done_text() + ", and resumes when it is run again");
  const Status placed = failed_key_.empty() ? outcome : about_document(failed_key_, outcome);
  return failure.with_message(std::string(failure.message()) +
                              (failed_key_.empty() ? "; " : "; stopped at ") +
                              std::string(placed.message()));
}

Status BatchJob::Runner::complete(Database& database) {
  if (!is_finished_) return Status::invalid_argument("the job has not finished");
  if (is_named_) return {};
  const auto is_own = [&](const JobRecord& stored) { return stored.run == record_.run; };
  while (true) {
    const Status removed = bulk::remove_record_if(database, key_, is_own);
    if (removed.ok()) return {};
    if (!CallScope::is_interrupted() && attempts_.note_failure(database, removed, 0).ok()) continue;
    return removed.with_message(std::string(removed.message()) + "; " + done_text() +
                                " and is finished: do not run it again, but remove it");
  }
}

BatchJob::BatchJob(argument_internal::Text prefix, argument_internal::Text filter,
                   argument_internal::OptionalText update, std::string_view name)
    : runner_(std::make_unique<Runner>(prefix, filter, update, name)) {}

BatchJob::~BatchJob() = default;

Status BatchJob::advance(Database& database, const std::function<bool()>& keep_going) {
  return runner_->advance(database, keep_going);
}

Status BatchJob::complete(Database& database) {
  return runner_->complete(database);
}

BatchJobInfo BatchJob::info() const {
  return runner_->info();
}

Result<uint64_t> update_where_in_batches(Database& database, argument_internal::Text prefix,
                                         argument_internal::Text filter,
                                         argument_internal::Text update,
                                         const BatchJobOptions& options) {
  BatchJob job(prefix, filter, update, options.job);
  return bulk::run_job(database, job, options);
}

Result<uint64_t> delete_where_in_batches(Database& database, argument_internal::Text prefix,
                                         argument_internal::Text filter,
                                         const BatchJobOptions& options) {
  BatchJob job(prefix, filter, std::nullopt, options.job);
  return bulk::run_job(database, job, options);
}

Result<std::vector<BatchJobInfo>> batch_jobs(const Database& database) {
  std::vector<BatchJobInfo> jobs;
  const EntryRange records = database.prefix(kJobKeyPrefix);
  for (const auto& [key, text] : records) {
    const std::string_view name = key.substr(kJobKeyPrefix.size());
    if (!bulk::check_job_name(name).ok()) continue;  // the record of a slot
    ASHLAR_TRY_ASSIGN(const JobRecord record, JobRecord::parse(key, text));
    ASHLAR_TRY_ASSIGN(const uint64_t changed, bulk::count_changed(database, name, record));
    jobs.push_back({std::string(name), record.description, changed, record.finished});
  }
  ASHLAR_TRY(records.status());
  return jobs;
}

Status remove_batch_job(Database& database, std::string_view name) {
  ASHLAR_TRY(bulk::require_no_transaction(database));
  ASHLAR_TRY(bulk::check_job_name(name));
  const std::string key = bulk::job_key(name);
  const auto found = bulk::read_record(database, key);
  if (found.status().is(StatusCode::kCorruption)) return database.del(key);
  ASHLAR_TRY_ASSIGN(const std::optional<JobRecord> record, found);
  if (!record) return Status::not_found("there is no job '" + std::string(name) + "'");
  // The job's record goes first; see SlotBatches::commit_batch().
  const auto is_same = [&](const JobRecord& stored) { return stored.run == record->run; };
  ASHLAR_TRY(bulk::remove_record_if(database, key, is_same));
  const std::string slot_prefix = bulk::slot_key_prefix(name, record->run);
  for (bool is_done = false; !is_done;) {
    ASHLAR_TRY_ASSIGN(is_done, bulk::remove_slot_records(database, slot_prefix));
  }
  return {};
}

}  // namespace ashlar
