#include "connect/session.h"

#include <unistd.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "base/coding.h"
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

  Mutex mutex;
  std::optional<Transaction> transaction;
  std::optional<Snapshot> snapshot;
  bool may_write = false;
};

// A source, or a cursor on it.
struct Session::Object {
  Object(std::shared_ptr<Source> its_source, bool is_its_cursor)
      : source(std::move(its_source)), is_cursor(is_its_cursor) {}
  ~Object() {
    const auto turn = source->lock();
    cursor.reset();
    std::optional<Transaction>& transaction = source->transaction;
    if (!is_cursor && transaction) transaction->rollback();
  }

  rpc::Page read_page(int64_t rows, const Progress& call_progress) {
    const Locked lock(mutex);
    if (rows_sent == rows_read) {
      rpc::Page page = advance(rows, call_progress);
      rows_sent = rows_read;
      return page;
    }
    Result<rpc::Page> page = saved != nullptr ? saved->read(rows_sent) : rpc::mismatched_call();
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
  rpc::Page advance(int64_t rows, const Progress& call_progress) ASHLAR_REQUIRES(mutex) {
    const auto turn = source->lock();
    progress = &call_progress;
    rpc::Page page{.cursor = 1};
    for (; rows > 0 && cursor->valid() && page.rows.size() < kRowPageBytes; --rows) {
      if (std::exchange(has_started, true)) cursor->next();
      if (!cursor->valid()) break;
      ++rows_read;
      append_prefixed(&page.rows, cursor->entry().key);
      append_prefixed(&page.rows, cursor->entry().value);
      append_prefixed(&page.rows, cursor->resume_token());
    }
    if (cursor->valid()) return page;
    return {0, std::move(page.rows), cursor->status(), cursor->resume_token()};
  }

  const std::shared_ptr<Source> source;
  const bool is_cursor;
  std::unique_ptr<DocumentCursor> cursor;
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

uint64_t Session::add(std::shared_ptr<Object> object) {
  const Locked lock(mutex_);
  objects_.emplace(++last_object_, std::move(object));
  return last_object_;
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

Result<Answer> Session::open(const Call& call) {
  auto source = std::make_shared<Source>();
  rpc::Opened opened;
  if (call.method == Method::kBegin) {
    source->transaction = database_.begin_after(static_cast<int>(call.number), *call.transaction);
    source->may_write = !call.transaction->read_only;
    opened.sequence = 1;  // tells the guest that kBegin has seen to the write turn
  } else {
    opened.sequence = source->snapshot.emplace(database_.snapshot()).sequence();
  }
  opened.object = add(std::make_shared<Object>(std::move(source), false));
  return Answer(opened);
}

Result<Answer> Session::scan(const std::shared_ptr<Source>& source, const Call& call,
                             const Progress& progress) {
  auto object = std::make_shared<Object>(source, true);
  object->progress = &progress;
  // The cursor keeps its callback for later calls.
  QueryOptions query = call.query != nullptr ? *call.query : QueryOptions();
  query.progress = [of = object.get()](uint64_t rows) { return (*of->progress)(rows, 0); };
  Call lasting = call;
  lasting.query = &query;
  {
    const auto turn = source->lock();
    std::optional<Transaction>& transaction = source->transaction;
    ASHLAR_TRY_ASSIGN(object->cursor, transaction ? open_cursor(*transaction, lasting)
                                                  : open_cursor(database_, lasting));
  }
  rpc::Page page = object->read_page(call.number, progress);
  if (page.cursor != 0) page.cursor = add(std::move(object));
  return Answer(std::move(page));
}

Result<Answer> Session::run_on(Source& source, const Call& call) {
  const auto turn = source.lock();
  if (source.transaction) {
    if (call.method != Method::kCommit) return execute(*source.transaction, call);
    return answer_of(receipts_.commit(*source.transaction, call.receipt, {}));
  }
  if (call.method == Method::kBegin || call.method == Method::kSnapshot) return open(call);
  // A guest makes its copies itself, with its own permissions.
  if (call.method == Method::kCheckpoint || call.method == Method::kBackup)
    return rpc::mismatched_call();
  return is_write(call.method) ? receipts_.write(call)
                               : execute_on_holder(database_, receipts_, call);
}

Result<Answer> Session::run(const Request& request, const std::shared_ptr<Object>& object,
                            const Progress& progress) {
  Call call = request.call;
  if (object != nullptr && object->is_cursor) {
    rpc::Page page = object->read_page(call.number, progress);
    if (page.cursor == 0) {
      release(request.object);
    } else {
      page.cursor = request.object;
    }
    return Answer(std::move(page));
  }
  const std::shared_ptr<Source> source =
      object != nullptr ? object->source : std::make_shared<Source>();
  if (const std::optional<Snapshot>& snapshot = source->snapshot) call.snapshot = &*snapshot;
  call.progress = &progress;
  QueryOptions query;
  if (call.query != nullptr) {
    query = *std::exchange(call.query, &query);
    query.snapshot = call.snapshot;
    query.progress = [&](uint64_t rows) { return progress(rows, 0); };
  }
  return is_scan(call.method) ? scan(source, call, progress) : run_on(*source, call);
}

Reply Session::serve(const Request& request, const Progress& progress) {
  const InnerCalls of_guest;
  std::shared_ptr<Object> object;
  if (request.object != 0) {
    object = find(request.object);
    if (object == nullptr) return {.kind = Reply::Kind::kRefusal};
  }
  if (request.call.method == Method::kCommit) release(request.object);
  Result<Answer> answer = run(request, object, progress);
  if (!answer.ok()) return {.status = std::move(answer).status()};
  return {.answer = *std::move(answer)};
}

Result<Answer> execute_on_holder(Database& database, ReceiptStore& receipts, const Call& call) {
  if (call.method == Method::kFindReceipt) return receipts.find(call.receipt);
  // After its first feed, a server's folder can no longer be raised automatically.
  if (call.method == Method::kFeedToken || call.method == Method::kChanges) {
    ASHLAR_TRY(receipts.enable().status());
  }
  return execute(database, call);
}

}  // namespace ashlar::sharing
