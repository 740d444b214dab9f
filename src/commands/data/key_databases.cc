// The commands on a whole database: listing, counting and deleting its keys.
#include <algorithm>
#include <map>
#include <memory>
#include <optional>

#include "base/coding.h"
#include "base/key_prefix.h"
#include "commands/core/call.h"
#include "commands/core/session.h"
#include "commands/data/key_commands.h"
#include "commands/data/scan_cursors.h"
#include "txn/transaction_state.h"
#include "types/flush.h"
#include "types/key_counter.h"
#include "types/random_key.h"

namespace ashlar::redis::key_commands {
namespace {

// SCAN ends a page at this size, whatever its COUNT.
constexpr std::size_t kMaximumPageBytes = std::size_t{16} << 20;

// Visits the keys that the user may read. Others have no effect on a reply, not even on a cursor.
Status for_each_visible(const Call& call, const StoredRange& within, const Store::VisitKey& visit) {
  const KeyFilter filter = call.visible_keys();
  if (filter.shows_all())
    return call.store.for_each_key(call.database, within.from, within.to, visit);
  bool goes_on = true;
  const auto visit_if_shown = [&](std::string_view name) -> Result<bool> {
    if (!filter.shows(name)) return true;
    ASHLAR_TRY_ASSIGN(goes_on, visit(name));
    return goes_on;
  };
  for (const StoredRange& range : filter.ranges(within)) {
    ASHLAR_TRY(call.store.for_each_key(call.database, range.from, range.to, visit_if_shown));
    if (!goes_on) break;
  }
  return {};
}

Result<bool> is_wanted(const Call& call, const ScanArguments& filter, std::string_view name) {
  ASHLAR_TRY_ASSIGN(const bool matches, filter.matches(name, call.allowance()));
  if (!matches) return false;
  if (filter.type.empty()) return true;
  Object object;
  ASHLAR_TRY(call.store.describe({call.database, name}, &object));
  return is_word(filter.type, to_string(object.type));
}

Status keys(Call& call) {
  const ScanArguments filter{.pattern = call.args[1], .type = {}};
  const StoredRange range = names_matching(filter.pattern);
  const std::size_t start = call.reply.position();
  std::size_t count = 0;
  const auto visit = [&](std::string_view name) -> Result<bool> {
    ASHLAR_TRY_ASSIGN(const bool wanted, is_wanted(call, filter, name));
    if (!wanted) return true;
    call.reply.bulk(name);
    ++count;
    ASHLAR_TRY(call.keep_going());
    return true;
  };
  ASHLAR_TRY(for_each_visible(call, range, visit));
  call.reply.insert_array(start, count);
  return {};
}

struct Page {
  std::string frames;  // the names, as bulk strings
  std::size_t count = 0;
  std::optional<std::string> next;  // the first key after the page; nullopt at the end
  std::size_t separator_bytes = 0;  // of `next`
};

Result<Page> read_page(const Call& call, const ScanArguments& filter, std::string_view position) {
  const StoredRange range = names_matching(filter.pattern);
  const std::size_t page_bytes = std::min(kMaximumPageBytes, call.reply.remaining() / 2);
  Page page;
  Reply names(&page.frames, call.reply.protocol());
  std::string last;
  uint64_t examined = 0;
  const auto visit = [&](std::string_view name) -> Result<bool> {
    if (examined++ == filter.count || page.frames.size() > page_bytes) {
      // The shortest key that separates the two keeps the table of cursors small.
      page.separator_bytes = common_prefix_bytes(last, name, name.size()) + 1;
      page.next = name;
      return false;
    }
    last = name;
    ASHLAR_TRY_ASSIGN(const bool wanted, is_wanted(call, filter, name));
    if (wanted) names.bulk(name);
    page.count += wanted;
    return true;
  };
  const std::string_view from = std::max<std::string_view>(range.from, position);
  ASHLAR_TRY(for_each_visible(call, {std::string(from), range.to}, visit));
  return page;
}

// What a cursor stands for.
struct ScanPosition {
  static ScanPosition decode(std::string_view bytes) {
    ByteReader in(bytes);
    return {in.varint(), in.varint(), std::string(in.bytes(in.left()))};
  }
  std::string encode() const {
    std::string bytes;
    append_varint(&bytes, first_sequence);
    append_varint(&bytes, recent_pages);
    return bytes.append(key);
  }

  uint64_t first_sequence = 0;  // the last commit before the scan
  uint64_t recent_pages = 0;    // pages in a row that stopped at a key that was written since
  std::string key{};
};

// Writers may add keys ahead of a scan as fast as it advances. Its pages therefore grow while they
// stop at recently written keys, until it has overtaken the writers.
Status scan(const Call& call, ScanCursors& cursors) {
  ASHLAR_TRY_ASSIGN(ScanArguments asked, scan_arguments(call.args.subspan(1), true));
  const std::string saved = cursors.position_of(asked.cursor);
  ScanPosition position = saved.empty() ? ScanPosition{call.store.transaction().sequence()}
                                        : ScanPosition::decode(saved);
  asked.count = std::min<uint64_t>(asked.count, UINT32_MAX) * (1 + position.recent_pages);
  ASHLAR_TRY_ASSIGN(const Page page, read_page(call, asked, position.key));
  uint64_t cursor = 0;
  if (page.next) {
    const bool is_recent =
        call.store.may_be_newer({call.database, *page.next}, position.first_sequence);
    position.recent_pages = is_recent ? position.recent_pages + 1 : 0;
    position.key = page.next->substr(0, page.separator_bytes);
    cursor = cursors.add(asked.cursor, position.encode());
  } else {
    cursors.finish(asked.cursor);
  }
  call.reply.array(2);
  call.reply.bulk(std::to_string(cursor));
  call.reply.array(page.count);
  call.reply.raw(page.frames);
  return {};
}

// Reservoir sampling.
Result<std::optional<std::string>> random_visible_key(const Call& call) {
  std::optional<std::string> chosen;
  uint64_t count = 0;
  ASHLAR_TRY(for_each_visible(call, {}, [&](std::string_view name) -> Result<bool> {
    if (random_number() % ++count == 0) chosen = name;
    return true;
  }));
  return chosen;
}

Result<uint64_t> count_visible_keys(const Call& call) {
  uint64_t count = 0;
  ASHLAR_TRY(for_each_visible(call, {}, [&](std::string_view) -> Result<bool> {
    ++count;
    return true;
  }));
  return count;
}

Status randomkey(Call& call) {
  ASHLAR_TRY_ASSIGN(
      const std::optional<std::string> name,
      call.store.is_whole() && call.visible_keys().shows_all()
          ? random_key(call.store, call.database, [&] { return call.session.random(); })
          : random_visible_key(call));
  name ? call.reply.bulk(*name) : call.reply.null();
  return {};
}

// A KeyCounter for each open database: a cluster's node has several, whose sequences can be equal.
//
// Threads: any.
class KeyCounters {
 public:
  std::shared_ptr<KeyCounter> of(const Engine& engine) {
    const Locked lock(mutex_);
    std::erase_if(entries_, [](const auto& entry) { return entry.second.view.expired(); });
    Entry& entry = entries_[&engine];
    if (entry.counter == nullptr) entry.counter = std::make_shared<KeyCounter>();
    entry.view = engine.current_view();
    return entry.counter;
  }

 private:
  struct Entry {
    // While it exists, no other engine can have the same address.
    std::weak_ptr<const ReadView> view;
    std::shared_ptr<KeyCounter> counter;
  };

  Mutex mutex_;
  std::map<const Engine*, Entry> entries_ ASHLAR_GUARDED_BY(mutex_);
};

Status dbsize(const Call& call, KeyCounter& counter) {
  const bool validates_reads =
      call.session.transaction != nullptr || call.store.transaction().records_reads();
  ASHLAR_TRY_ASSIGN(const uint64_t count,
                    call.store.is_whole() && call.visible_keys().shows_all()
                        ? counter.count(call.store, call.database, validates_reads)
                        : count_visible_keys(call));
  call.reply.integer(static_cast<int64_t>(count));
  return {};
}

// SYNC and ASYNC mean the same here.
template <bool kAll>
Status flush(Call& call) {
  const Arguments mode = call.args.subspan(1);
  if (mode.size() > 1 ||
      (mode.size() == 1 && !is_word(mode[0], "sync") && !is_word(mode[0], "async"))) {
    return syntax_error();
  }
  call.reply.ok();
  call.effects.has_flush = true;
  return kAll ? flush_all_databases(call.store) : flush_database(call.store, call.database);
}

}  // namespace

void add_database_commands(CommandTable* table) {
  const auto scan_with_cursors = [cursors = std::make_shared<ScanCursors>()](Call& call) {
    return scan(call, *cursors);
  };
  const auto dbsize_with_counter = [counters = std::make_shared<KeyCounters>()](Call& call) {
    return dbsize(call, *counters->of(call.store.transaction().engine()));
  };
  table->add("generic", {
                            {"keys", 2, kRead | kUnordered, "@keyspace @dangerous", kNoKeys, keys,
                             "Returns all keys that match a pattern.",
                             cluster_role(ClusterRole::kListKeys, RequestPolicy::kAllShards)},
                            {"scan", -2, kRead | kNondeterministic, "@keyspace", kNoKeys,
                             scan_with_cursors, "Returns the next page of keys.",
                             cluster_role(ClusterRole::kScanKeys, RequestPolicy::kSpecial)},
                            {"randomkey", 1, kRead | kNondeterministic, "@keyspace", kNoKeys,
                             randomkey, "Returns a random key.",
                             cluster_role(ClusterRole::kRandomKey, RequestPolicy::kAllShards)},
                        });
  table->add(
      "server",
      {
          {"dbsize", 1, kRead, "@keyspace @fast", kNoKeys, dbsize_with_counter,
           "Counts the keys of the database.",
           cluster_role(ClusterRole::kCountKeys, RequestPolicy::kAllShards, ResponsePolicy::kSum)},
          {"flushdb", -1, kWrite | kSlow, "@keyspace @dangerous", all_keys(use::kRemove),
           flush<false>, "Deletes all keys of the database.",
           cluster_role(ClusterRole::kFlushKeys, RequestPolicy::kAllShards,
                        ResponsePolicy::kAllSucceeded)},
          {"flushall", -1, kWrite | kSlow, "@keyspace @dangerous", all_keys(use::kRemove),
           flush<true>, "Deletes all keys of all databases.",
           cluster_role(ClusterRole::kFlushKeys, RequestPolicy::kAllShards,
                        ResponsePolicy::kAllSucceeded)},
      });
}

}  // namespace ashlar::redis::key_commands
