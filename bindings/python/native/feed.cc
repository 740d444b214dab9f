#include "feed.h"

#include "ashlar/changes.h"
#include "convert.h"
#include "iterator.h"

namespace ashlar::python {
namespace {

// Threads: one at a time, which _changes.py ensures.
class OpenFeed final : public Dependent {
 public:
  using Dependent::Dependent;
  ~OpenFeed() override {
    if (!is_inherited()) return;
    [[maybe_unused]] const ChangeFeed* const leaked = feed_.release();  // [PY-3]
  }

  // The caller is inside a Call.
  Status start(const ChangeOptions& options) {
    Result<ChangeFeed> opened = connection().database->changes(options);
    if (!opened.ok()) return opened.status();
    feed_ = std::make_unique<ChangeFeed>(*std::move(opened));
    token_ = feed_->token();
    return {};
  }

  // A commit is returned again until the caller has its token: a signal handler may raise an
  // exception before the package has delivered it.
  const std::optional<ChangeSet>& next(std::string_view after, std::chrono::milliseconds timeout) {
    require_open();
    if (last_ && after != token_) return last_;
    last_.reset();
    last_ = check(Call::run({connection()}, [&] {
      auto commit = feed_->next(timeout);
      token_ = feed_->token();
      return commit;
    }));
    return last_;
  }

  const std::string& token() const { return token_; }
  void release(Released* released) override { released->emplace_back(std::move(feed_)); }

 private:
  std::unique_ptr<ChangeFeed> feed_;
  std::string token_;
  std::optional<ChangeSet> last_;
};

// A range that owns its snapshot.
struct SnapshotRange {
  auto begin() const { return range.begin(); }
  auto end() const { return range.end(); }
  const Status& status() const { return range.status(); }
  bool try_advance() const { return range.try_advance(); }

  Snapshot snapshot;
  EntryRange range{};
};

using FeedObject = Object<std::unique_ptr<OpenFeed>>;
PyTypeObject* feed_type = nullptr;

Ref new_feed(const Handle& handle) {
  handle.open_connection();
  Ref feed = FeedObject::make(feed_type);
  FeedObject::of(feed.get()) = std::make_unique<OpenFeed>(handle.connection);
  return feed;
}

Ref open_feed(PyObject* self, PyObject* arguments) {
  PyObject *prefix, *after;
  parse(arguments, "OO", &prefix, &after);
  const ChangeOptions options{.prefix = to_string(prefix), .after = to_string(after)};
  Ref object = new_feed(handle_of(self));
  OpenFeed& feed = *FeedObject::of(object.get());
  check(Call::run({feed.connection()}, [&] { return feed.start(options); }));
  return object;
}

// Returns a cursor over a snapshot, and a feed of the commits after it.
Ref open_items_and_feed(PyObject* self, PyObject* prefix_object) {
  const std::string prefix = to_string(prefix_object);
  const Ref object = new_feed(handle_of(self));
  OpenFeed& feed = *FeedObject::of(object.get());
  const Ref cursor = make_iterator(handle_of(self), Shape::kEntries, [&](auto& /*target*/) {
    const Database& database = *feed.connection().database;
    SnapshotRange items{database.snapshot()};
    const Status started = feed.start({.prefix = prefix, .snapshot = &items.snapshot});
    items.range =
        started.ok() ? database.prefix(prefix, {.snapshot = &items.snapshot}) : EntryRange(started);
    return items;
  });
  return make_record(cursor, object);
}

Ref make_change(const Change& change) {
  return make_record(make_number(static_cast<uint64_t>(change.kind)), make_str(change.key),
                     make_bytes(change.value), make_number(change.expires_at_ms),
                     make_number(change.offset), make_number(change.size));
}

// Returns (sequence, timestamp_us, token, changes, has_more), or None after the timeout in
// milliseconds.
Ref feed_next(PyObject* self, PyObject* arguments) {
  const char* after;
  int timeout_ms;
  parse(arguments, "si", &after, &timeout_ms);
  const auto& commit = FeedObject::of(self)->next(after, std::chrono::milliseconds(timeout_ms));
  if (!commit) return Ref::none();
  return make_record(make_number(commit->sequence), make_number(commit->timestamp_us),
                     make_str(commit->token), make_list(commit->changes, make_change),
                     make_number(commit->has_more ? 1 : 0));
}

Ref feed_token(PyObject* self, PyObject*) {
  return make_str(FeedObject::of(self)->token());
}

}  // namespace

Methods feed_methods() {
  return {method<open_feed>("_changes"), method<open_items_and_feed>("_items_and_changes", METH_O)};
}

Ref make_feed_type() {
  static PyMethodDef methods[] = {
      method<feed_next>("next"), method<feed_token>("token", METH_NOARGS), {}};
  PyType_Slot slots[] = {
      {Py_tp_dealloc, reinterpret_cast<void*>(&FeedObject::destroy)},
      {Py_tp_methods, methods},
      {},
  };
  PyType_Spec spec{"ashlar._native.Feed", sizeof(FeedObject), 0,
                   Py_TPFLAGS_DEFAULT | Py_TPFLAGS_DISALLOW_INSTANTIATION, slots};
  feed_type = reinterpret_cast<PyTypeObject*>(Ref(PyType_FromSpec(&spec)).release());
  return Ref::to(reinterpret_cast<PyObject*>(feed_type));
}

}  // namespace ashlar::python
