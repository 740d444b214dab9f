// The addon's state in one JavaScript thread, and the form of the functions that it exports.
//
// Only the modules in lib/ call these functions, and they validate the user's arguments first.
// JavaScript refers to native objects by numbered handles, which are never reused: a call on a
// closed object finds no handle and throws. No lifetime depends on the garbage collector.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "ashlar/immediate.h"
#include "js.h"
#include "reader.h"
#include "source.h"

namespace ashlar::node {

using Handle = int64_t;

// Threads: its JavaScript thread only.
struct Addon {
  Handle add(Source source) {
    sources.emplace(++last_handle, std::move(source));
    return last_handle;
  }
  Handle add(std::shared_ptr<Reader> reader) {
    readers.emplace(++last_handle, std::move(reader));
    return last_handle;
  }
  Handle add(Feed feed) {
    feeds.emplace(++last_handle, std::move(feed));
    return last_handle;
  }

  Handle last_handle = 0;
  std::vector<std::weak_ptr<Store>> stores;  // includes those that are closing
  std::unordered_map<Handle, Source> sources;
  std::unordered_map<Handle, std::shared_ptr<Reader>> readers;
  std::unordered_map<Handle, Feed> feeds;
  std::string value;                   // reused by synchronous gets
  bool allows_immediate_calls = true;  // see lib/pacing.js
};

// The result of a call that was answered on the JavaScript thread, or nothing.
using Answer = std::optional<napi_value>;

// Whether work changes something. If not, it runs again after any refusal, since its result may be
// incomplete. Otherwise it makes one call of the library, whose success counts.
enum class Effect : unsigned char { kNone, kSome };

// One call from JavaScript. Its first argument is the handle of a source, reader or feed.
struct Call {
  Value operator[](std::size_t index) const { return {js.env, arguments[index]}; }
  Handle handle() const { return (*this)[0].integer(); }
  const Source& source() const { return find(addon.sources); }
  const std::shared_ptr<Reader>& reader() const { return find(addon.readers); }

  template <typename Map>
  const typename Map::mapped_type& find(const Map& objects) const {
    const auto position = objects.find(handle());
    if (position == objects.end()) require(Status::invalid_argument("the handle is closed"));
    return position->second;
  }

  // Closes the handle and returns its object.
  template <typename Map>
  typename Map::mapped_type take(Map& objects) const {
    typename Map::mapped_type object = find(objects);
    objects.erase(handle());
    return object;
  }

  // Runs work(source) on this thread, unless a pending call must come first or the library refuses.
  // It throws the work's other failures.
  template <typename Function>
  Answer try_now(const Source& source, Effect effect, Function&& work) const {
    Refusals& refusals = source.store->refusals;
    if (!addon.allows_immediate_calls || !source.is_idle() || refusals.skips_call()) return {};
    Reply reply;
    Status status;
    const bool is_answered =
        run_immediately([&] { status = status_of_call([&] { reply = work(source); }); }) ||
        (effect == Effect::kSome && status.ok());
    refusals.note(!is_answered);
    if (!is_answered) return {};
    require(std::move(status));
    return reply ? reply(js) : nullptr;
  }

  // These run work(source), and return its result if that is possible at once, or else a promise.
  // Work that is not short, because it has many keys, always goes to a thread.
  template <typename Function>
  napi_value read(QueueId queue, Function work, bool is_short = true) const {
    const Source& from = source();
    if (const Answer answer = is_short ? try_now(from, Effect::kNone, work) : Answer())
      return *answer;
    const Source fixed = from.for_one_read();
    return fixed.submit_read(queue, std::bind_front(std::move(work), fixed));
  }
  template <typename Function>
  napi_value write(Function work, bool is_short = true) const {
    const Source& to = source();
    to.has_written = true;
    if (const Answer answer =
            to.transaction && is_short ? try_now(to, Effect::kSome, work) : Answer())
      return *answer;
    return to.submit(kWriteQueue, std::bind_front(std::move(work), to));
  }

  Addon& addon;
  Js js;
  std::array<napi_value, 7> arguments;
};

struct Export {
  const char* name;
  napi_value (*function)(const Call&);
};

std::span<const Export> database_exports();
std::span<const Export> feed_exports();
std::span<const Export> key_exports();
std::span<const Export> key_part_exports();
std::span<const Export> query_exports();
std::span<const Export> transaction_exports();

inline Reply boolean_reply(bool value) {
  return [value](Js js) { return js.boolean(value); };
}

inline Reply count_reply(uint64_t value) {
  return [value](Js js) { return js.count(value); };
}

inline Reply text_reply(std::string value) {
  return [value = std::move(value)](Js js) { return js.text(value); };
}

// Throws an error, or replies with undefined.
inline Reply status_reply(Status status) {
  require(std::move(status));
  return {};
}

}  // namespace ashlar::node
