#include "reader.h"

#include <bit>
#include <utility>

#include "ashlar/immediate.h"

namespace ashlar::node {
namespace {

// A chunk ends with the entry that reaches this size. A key or value in JavaScript may share its
// chunk's memory, so this also bounds what one retained entry keeps alive.
constexpr std::size_t kChunkBytes = std::size_t{64} << 10;

// A query for so few rows has larger chunks, so that one of them usually holds all.
constexpr uint64_t kRowsOfOnePage = 100;
constexpr std::size_t kPageBytes = std::size_t{512} << 10;

}  // namespace

napi_value Column::to_js(Js js) const {
  if (format == Format::kSkip) return js.undefined();
  const bool as_string =
      format == Format::kText && bytes.size() <= 2 * kPageBytes && is_ascii(bytes);
  return as_string ? js.ascii(bytes) : js.buffer(bytes);
}

void Chunk::add(std::string_view key, std::string_view value) {
  for (const auto& [column, item] : {std::pair(&keys, key), std::pair(&values, value)}) {
    if (column->format != Format::kSkip) column->bytes.append(item);
    ends.push_back(static_cast<uint32_t>(column->bytes.size()));
  }
}

napi_value Chunk::to_js(Js js) const {
  static_assert(std::endian::native == std::endian::little);
  napi_value positions =
      js.ascii({reinterpret_cast<const char*>(ends.data()), std::span(ends).size_bytes()});
  if (!is_last) return js.tuple({positions, keys.to_js(js), values.to_js(js)});
  return js.tuple({positions, keys.to_js(js), values.to_js(js), js.text(resume_token)});
}

Reader::Reader(const Source& source, Bounds bounds, bool reverse, bool has_limit)
    : source_(source.for_one_read()),
      bounds_(std::move(bounds)),
      reverse_(reverse),
      has_limit_(has_limit) {}

Reader::Reader(const Source& source, Query query, bool reads_rows)
    : source_(source.for_one_read()),
      query_(std::move(query)),
      is_query_(true),
      is_one_page_(reads_rows && query_.options.limit <= kRowsOfOnePage) {
  query_.options.snapshot = source_.snapshot.get();
  query_.options.progress = [this](uint64_t) { return !aborted_; };
}

bool Reader::try_snapshot() {
  Source fixed;
  if (!run_immediately([&] { fixed = source_.for_reader(); }) || !fixed.snapshot) return false;
  source_.snapshot = std::move(fixed.snapshot);
  return true;
}

void Reader::take_snapshot() {
  was_just_opened_ = is_one_page_ && pins_late_;
  if (was_just_opened_) return open();
  close();
  source_.snapshot = Source{source_.store}.for_reader().snapshot;
  query_.options.snapshot = source_.snapshot.get();
}

void Reader::pin() {
  const std::lock_guard lock(pinning_);
  if (!std::exchange(is_pinned_, true)) take_snapshot();
}

void Reader::release() {
  const std::lock_guard lock(pinning_);
  is_pinned_ = true;
  close();
  source_.snapshot.reset();
}

void Reader::seek(Bounds bounds) {
  bounds_ = std::move(bounds);
  must_open_ = true;
}

void Reader::rewind() {
  static_cast<void>(entries_.status());  // an unread refusal would be logged
  close();
  must_open_ = true;
}

void Reader::close() {
  entries_ = EntryRange();
  documents_.reset();
  has_cursor_ = false;
  is_on_taken_row_ = false;
}

void Reader::open() {
  close();
  // A range can outlast its snapshot, while a transaction may yet write to that key.
  empty_key_is_due_ = !is_query_ && bounds_.contains("") &&
                      (source_.transaction || source_.get(kStoredEmptyKey, &value_of_empty_key_));
  if (is_query_) {
    documents_ = std::make_unique<DocumentRange>(source_.visit(
        [&](auto& target) { return target.find(query_.prefix, query_.filter, query_.options); }));
  } else if (!bounds_.is_empty()) {
    const std::string to = bounds_.to.value_or("");
    const RangeOptions options{.reverse = reverse_, .snapshot = source_.snapshot.get()};
    // A transaction conflicts if an entry of a range with any limit expires.
    const uint64_t limit = has_limit_ ? INT64_MAX - 1 : UINT64_MAX;
    if (bounds_.is_pattern()) {
      entries_ = source_.transaction ? source_.transaction->prefix(bounds_.from, reverse_, limit)
                                     : source_.database().prefix(bounds_.from, options);
    } else {
      entries_ = source_.transaction ? source_.transaction->range(bounds_.from, to, reverse_, limit)
                                     : source_.database().range(bounds_.from, to, options);
    }
  }
  has_cursor_ = true;
  must_open_ = false;
}

void Reader::add_empty_key(Chunk* chunk) {
  if (!source_.transaction || source_.get(kStoredEmptyKey, &value_of_empty_key_))
    chunk->add("", value_of_empty_key_);
  empty_key_is_due_ = false;
}

Chunk Reader::read(std::size_t limit, Format keys, Format values, bool is_final, bool may_pause) {
  Chunk chunk = at_snapshot([&] { return read_pinned(limit, keys, values, may_pause); });
  if (is_final && chunk.count() >= limit) close();  // which spares release() a thread
  return chunk;
}

Chunk Reader::read_pinned(std::size_t limit, Format keys, Format values, bool may_pause) {
  if (!std::exchange(was_just_opened_, false) && (must_open_ || may_pin_)) open();
  Chunk chunk{{keys}, {values}};
  const auto is_full = [&] {
    return chunk.count() >= limit || chunk.keys.bytes.size() + chunk.values.bytes.size() >=
                                         (is_one_page_ ? kPageBytes : kChunkBytes);
  };
  if (empty_key_is_due_ && !reverse_) add_empty_key(&chunk);
  const EntryRange& range = documents_ ? *documents_ : entries_;
  // Only a reader that asks for more has reached the end, and so made a whole scan.
  const bool steps_late = source_.transaction && (!is_query_ || query_.options.limit == UINT64_MAX);
  const auto advance = [&] {
    if (!may_pause) ++range.begin();
    is_on_taken_row_ = may_pause && !range.try_advance();
    return !is_on_taken_row_;
  };
  if (is_on_taken_row_ && !advance()) return chunk;
  for (const auto position = range.begin(); position != range.end();) {
    if (is_full()) return chunk;
    const auto [key, value] = *position;
    if (key != kStoredEmptyKey) {
      chunk.add(key, value);
    } else if (is_query_) {
      chunk.add("", value);
    }
    is_on_taken_row_ = steps_late && is_full();
    if (is_on_taken_row_ || !advance()) return chunk;
  }
  // The entries before an error are delivered first.
  if (!range.status().ok() && chunk.count() > 0) return chunk;
  require(range.status());
  if (empty_key_is_due_ && (is_full() || may_pause)) return chunk;
  if (empty_key_is_due_) add_empty_key(&chunk);
  chunk.is_last = true;
  if (documents_) chunk.resume_token = documents_->resume_token();
  close();
  return chunk;
}

}  // namespace ashlar::node
