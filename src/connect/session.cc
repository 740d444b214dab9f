#include "connect/session.h"

#include <unistd.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "base/best_effort.h"
#include "base/coding.h"
#include "connect/execute.h"
#include "connect/saved_rows.h"

namespace ashlar::sharing {
namespace {

// A page ends with the row that reaches this size.
constexpr std::size_t kRowPageBytes = std::size_t{256} << 10;

}  // namespace

// A transaction, a snapshot, or with neither the database.
struct Session::Source {
  // A transaction and its cursors take turns.
  std::unique_lock<std::mutex> lock() {
    return transaction ? std::unique_lock(mutex.native()) : std::unique_lock<std::mutex>();
  }
  const Snapshot* moment() const { return snapshot ? &*snapshot : nullptr; }

  Mutex mutex;
  std::shared_ptr<EngineTransaction> transaction;
  // [TXN-10] Of the scans whose use the guest has not reported yet.
  std::map<uint64_t, std::shared_ptr<PrefetchedReads>> scans;
  std::optional<Snapshot> snapshot;
  bool may_write = false;
};

// While it exists, a cursor of the source reads ahead of its guest. `reads` may be null.
class Session::Prefetching {
 public:
  Prefetching(const Source& source, PrefetchedReads* reads)
      : state_(reads != nullptr && source.transaction ? &source.transaction->state() : nullptr) {
    if (state_ != nullptr) state_->record_through(reads);
  }
  ~Prefetching() {
    if (state_ != nullptr) state_->record_through(nullptr);
  }
  Prefetching(const Prefetching&) = delete;
  Prefetching& operator=(const Prefetching&) = delete;

 private:
  TransactionState* const state_;
};

// A source, or a cursor on it.
struct Session::Object {
  Object(std::shared_ptr<Source> its_source, bool is_its_cursor)
      : source(std::move(its_source)), is_cursor(is_its_cursor) {}
  ~Object() {
    const auto turn = source->lock();
    cursor.reset();
    if (!is_cursor && source->transaction) source->transaction->rollback();
  }

  Page read_page(int64_t rows, const Progress& call_progress) {
    const Locked lock(mutex);
    if (rows_sent == rows_read) {
      Page page = advance(rows, call_progress);
      rows_sent = rows_read;
      return page;
    }
    Result<Page> page = saved != nullptr ? saved->read(rows_sent) : mismatched_call();
    if (!page.ok()) return {.end = page.status()};
    rows_sent += count_rows(*page);
    return *std::move(page);
  }

  uint64_t save_page(const std::string& path, const Progress& goes_on) {
    const Locked lock(mutex);
    if (is_saved) return 0;
    if (saved == nullptr) saved = SavedRows::open(saved_path = path, OpenMode::kCreate);
    if (saved == nullptr) return 0;
    const uint64_t rows_before = rows_read;
    const uint64_t bytes_before = saved->appended_bytes();
    is_saved = !saved->append(rows_before, advance(INT64_MAX, goes_on)).ok() || !cursor->valid();
    return saved->appended_bytes() - bytes_before;
  }

  void discard_saved_rows() {
    const Locked lock(mutex);
    is_saved = true;
    if (saved != nullptr) ::unlink(saved_path.c_str());
  }

  // The cursor stays on the page's last row, so that a transaction has read no further.
  Page advance(int64_t rows, const Progress& call_progress) ASHLAR_REQUIRES(mutex) {
    const auto turn = source->lock();
    progress = &call_progress;
    Page page{.cursor = 1};
    if (reads != nullptr) reads->record(UINT64_MAX);  // the guest has taken all rows so far
    const Prefetching prefetching(*source, reads.get());
    for (; rows > 0 && cursor->valid() && page.rows.size() < kRowPageBytes; --rows) {
      if (std::exchange(has_started, true)) {
        cursor->next();
        if (reads != nullptr) reads->end_step();
      }
      if (!cursor->valid()) break;
      ++rows_read;
      append_prefixed(&page.rows, cursor->entry().key);
      append_prefixed(&page.rows, has_values ? cursor->entry().value : "");
      append_prefixed(&page.rows, cursor->resume_token());
    }
    if (cursor->valid()) return page;
    return {0, std::move(page.rows), cursor->status(), cursor->resume_token()};
  }

  const std::shared_ptr<Source> source;
  const bool is_cursor;
  bool has_values = true;
  std::shared_ptr<PrefetchedReads> reads;  // may be null
  std::unique_ptr<Cursor> cursor;
  const Progress* progress = nullptr;  // of the call that moves the cursor
  Mutex mutex;
  bool has_started ASHLAR_GUARDED_BY(mutex) = false;
  // The rows between these two are in `saved`.
  uint64_t rows_sent ASHLAR_GUARDED_BY(mutex) = 0;
  uint64_t rows_read ASHLAR_GUARDED_BY(mutex) = 0;
  std::unique_ptr<SavedRows> saved ASHLAR_GUARDED_BY(mutex);
  std::string saved_path ASHLAR_GUARDED_BY(mutex);
  std::atomic<bool> is_saved{false};  // nothing more will be
};

uint64_t Session::add(std::shared_ptr<Object> object, uint64_t number) {
  const Locked lock(mutex_);
  return objects_.emplace(number != 0 ? number : ++last_object_, std::move(object)).first->first;
}

std::shared_ptr<Session::Object> Session::find(uint64_t object) const {
  const Locked lock(mutex_);
  const auto found = objects_.find(object);
  return found != objects_.end() ? found->second : nullptr;
}

void Session::release(uint64_t object) {
  const std::shared_ptr<Object> destroyed_unlocked = find(object);
  if (destroyed_unlocked != nullptr) destroyed_unlocked->discard_saved_rows();
  const Locked lock(mutex_);
  objects_.erase(object);
}

bool Session::has_objects() const {
  const Locked lock(mutex_);
  return !std::ranges::all_of(objects_,
                              [](const auto& each) { return each.second->is_saved.load(); });
}

uint64_t Session::last_object() const {
  const Locked lock(mutex_);
  return last_object_;
}

uint64_t Session::save_pages(const Rendezvous& place, uint64_t session, const Progress& goes_on,
                             uint64_t last) {
  UniqueLock lock(mutex_);
  const auto objects = objects_;
  lock.unlock();
  uint64_t bytes = 0;
  for (const auto& [number, object] : objects) {
    if (number <= last && object->is_cursor && !object->source->may_write)
      bytes += object->save_page(SavedRows::path_of(place, session, number), goes_on);
  }
  return bytes;
}

Result<Answer> Session::open(const Call& call, uint64_t number) {
  auto source = std::make_shared<Source>();
  Opened opened;
  if (call.method == Method::kBegin) {
    source->transaction =
        database_.new_transaction(*call.transaction, {static_cast<int>(call.number), call.reverse});
    source->may_write = !call.transaction->read_only;
    opened.sequence = kTakesQueues;
  } else {
    opened.sequence = source->snapshot.emplace(database_.engine().take_snapshot()).sequence();
  }
  opened.object = add(std::make_shared<Object>(std::move(source), false), number);
  return Answer(opened);
}

Result<Answer> Session::scan(const std::shared_ptr<Source>& source, const Call& call,
                             uint64_t number, const Progress& progress) {
  auto object = std::make_shared<Object>(source, true);
  object->progress = &progress;
  object->has_values = call.method != Method::kKeys;
  // The cursor keeps its callback for later calls.
  QueryOptions query = call.query != nullptr ? *call.query : QueryOptions();
  query.progress = [of = object.get()](uint64_t rows) { return (*of->progress)(rows, 0); };
  Call lasting = call;
  lasting.query = &query;
  {
    const auto turn = source->lock();
    EngineTransaction* const transaction = source->transaction.get();
    HolderBackend reader = database_.at(source->moment());
    if (transaction && number != 0) {
      std::shared_ptr<PrefetchedReads>& reads = source->scans[number];
      if (reads != nullptr) return mismatched_call();
      object->reads = reads = std::make_shared<PrefetchedReads>();
    }
    const Prefetching prefetching(*source, object->reads.get());
    Scan cursor = transaction ? open_cursor(*transaction, lasting) : open_cursor(reader, lasting);
    if (object->reads != nullptr) object->reads->end_step();
    ASHLAR_TRY_ASSIGN(object->cursor, std::move(cursor));
    ASHLAR_TRY(object->cursor->status());
  }
  Page page = object->read_page(call.number, progress);
  if (page.cursor != 0) page.cursor = add(std::move(object));
  return Answer(std::move(page));
}

Result<Answer> Session::run_on(Source& source, const Call& call, uint64_t scan) {
  const auto turn = source.lock();
  if (source.transaction) {
    if (call.method == Method::kUsed) {
      if (const auto used = source.scans.extract(scan); !used.empty())
        used.mapped()->record(static_cast<uint64_t>(call.number));
      return Answer();
    }
    if (call.method != Method::kCommit) return execute(*source.transaction, call);
    for (const auto& [number, reads] : source.scans) reads->record(UINT64_MAX);
    return answer_of(database_.receipts().commit(*source.transaction, call.receipt, {}));
  }
  if (call.method == Method::kBegin || call.method == Method::kSnapshot) return open(call);
  if (is_write(call.method)) return database_.receipts().write(call);
  HolderBackend reader = database_.at(source.moment());
  return execute(reader, call);
}

Result<Answer> Session::run(const Request& request, const std::shared_ptr<Object>& object,
                            const Progress& progress) {
  Call call = request.call;
  if (object != nullptr && object->is_cursor) {
    Page page = object->read_page(call.number, progress);
    if (page.cursor == 0) {
      release(request.object);
    } else {
      page.cursor = request.object;
    }
    return Answer(std::move(page));
  }
  const std::shared_ptr<Source> source =
      object != nullptr ? object->source : std::make_shared<Source>();
  call.progress = &progress;
  QueryOptions query;
  if (call.query != nullptr) {
    query = *std::exchange(call.query, &query);
    query.progress = [&](uint64_t rows) { return progress(rows, 0); };
  }
  return is_scan(call.method) ? scan(source, call, request.scan, progress)
                              : run_on(*source, call, request.scan);
}

// [QUEUE-1]
bool Session::run_queued(std::string_view requests, const Progress& progress) {
  for (ByteReader in(requests); in.left() > 0;) {
    Request request;
    if (!decode(in.prefixed(), &request).ok() || request.object == 0) return false;
    if (request.call.method == Method::kBegin) {
      if (!open(request.call, request.object).ok()) return false;
      continue;
    }
    const std::shared_ptr<Object> object = find(request.object);
    if (object == nullptr || !run(request, object, progress).ok()) return false;
  }
  return true;
}

Reply Session::serve(const Request& request, const Progress& progress) {
  bool has_run = false;
  best_effort([&] { has_run = run_queued(request.queued, progress); });
  if (!has_run) {
    release(request.object);
    return {.kind = Reply::Kind::kRefusal};
  }
  std::shared_ptr<Object> object;
  if (request.object != 0) {
    object = find(request.object);
    if (object == nullptr) return {.kind = Reply::Kind::kRefusal};
  }
  if (request.call.method == Method::kCommit) release(request.object);
  Result<Answer> answer = run(request, object, progress);
  const uint64_t done = request.queued.empty() ? 0 : 1;
  if (!answer.ok()) {
    return {
        .status = answer.status(), .answer = std::string(answer.status().subject()), .done = done};
  }
  return {.answer = *std::move(answer), .done = done};
}

}  // namespace ashlar::sharing
