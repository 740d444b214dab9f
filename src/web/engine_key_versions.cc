#include "web/engine_key_versions.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/hash.h"
#include "base/value_pointer.h"
#include "table/key_records.h"
#include "types/head.h"
#include "version/file_names.h"
#include "web/engine_json.h"
#include "web/engine_picture.h"

namespace ashlar::web::key_versions {
namespace {

// Of records, and of range tombstones.
constexpr std::size_t kMostVersionsOfPlace = 20;

struct Place {
  std::string_view tier;
  std::optional<uint64_t> memtable{};
  std::optional<std::string> file{};
  std::optional<uint64_t> run{};
  std::optional<uint64_t> partition{};
  std::optional<std::string> wal{};
  std::string_view result = "absent";
};

// A record of the key, or a range tombstone that covers it.
struct Sighting {
  std::size_t place = 0;
  SequenceNumber sequence = 0;
  EntryKind kind = EntryKind::kDeleteRange;
  uint64_t expiry = 0;
  uint64_t bytes = 0;
  std::optional<std::string> type{};
  std::optional<std::string> value{};
  std::optional<std::string> value_file{};
  std::optional<uint64_t> page{};
};

Sighting sighting_of(const EntryView& entry) {
  Sighting seen{.sequence = entry.sequence, .kind = entry.kind, .expiry = entry.expires_at_ms};
  if (entry.kind != EntryKind::kSet) return seen;
  seen.bytes = entry.value.size();
  seen.type = marks_head(seen.expiry) ? "collection" : "string";
  redis::Head head;
  if (ValuePointer pointer; entry.value_is_pointer && ValuePointer::decode(entry.value, &pointer)) {
    seen.bytes = pointer.length;
    seen.value_file = file_name(FileType::kValues, pointer.file_number);
  } else if (!marks_head(seen.expiry)) {
    seen.value = display_text(entry.value);
  } else if (redis::decode_head(entry.value, &head).ok()) {
    seen.type = redis::to_string(head.type);
  }
  return seen;
}

// A record is newer than a range tombstone of its own commit.
bool is_newer(const Sighting& a, const Sighting& b) {
  return std::pair(a.sequence, a.kind != EntryKind::kDeleteRange) >
         std::pair(b.sequence, b.kind != EntryKind::kDeleteRange);
}

// The names of the WAL segments that have the positions [from, to).
std::optional<std::string> segment_names(std::vector<SegmentInfo> segments, uint64_t from,
                                         uint64_t to) {
  std::erase_if(segments, [&](const auto& each) { return each.end() <= from || each.start >= to; });
  if (segments.empty()) return std::nullopt;
  const std::string first = segment_name(segments.front().number);
  return segments.size() == 1 ? first : first + " to " + segment_name(segments.back().number);
}

std::string place_json(const Place& place) {
  JsonObject json;
  json.add("tier", place.tier);
  add_nullable(&json, "memtable", place.memtable);
  add_nullable(&json, "file", place.file);
  add_nullable(&json, "run", place.run);
  add_nullable(&json, "partition", place.partition);
  return json.finish();
}

std::string search_json(const Place& place) {
  JsonObject json;
  json.raw("place", place_json(place));
  json.add("result", place.result);
  return json.finish();
}

class Search {
 public:
  Search(const Engine& engine, std::string_view key)
      : key_(key), hash_(hash_key(key)), now_ms_(engine.now_ms()), log_(*engine.log_writer()) {
    do {  // [ENG-3]
      view_ = engine.current_view();
      visible_ = engine.last_visible();
    } while (view_ != engine.current_view());
  }

  Status run() {
    search_memtables();
    const Version& version = *view_->version;
    for (const auto& each : version.runs) {
      for (const auto& table : each->tables) {
        ASHLAR_TRY(search_table(*table, {.tier = "run", .run = each->number}));
      }
    }
    if (!version.partitions.empty()) ASHLAR_TRY(search_partition(version.partition_of(key_)));
    std::ranges::stable_sort(sightings_, is_newer);
    return {};
  }

  void hide_old_values() {
    for (std::size_t i = status() == "live" ? 1 : 0; i < sightings_.size(); ++i)
      sightings_[i].value.reset();
  }

  void add_to(JsonObject* json) const {
    json->add("sequence", visible_);
    json->add("status", status());
    json->add("truncated", is_truncated_);
    json->raw("searched", json_array(places_, search_json));
    json->raw("versions", json_array(sightings_, [this](auto& each) { return to_json(each); }));
  }

 private:
  // Adds it to the last place, of which `count` were taken so far. False once that has enough.
  bool take(Sighting seen, std::size_t count) {
    if (count == kMostVersionsOfPlace) {
      is_truncated_ = true;
      return false;
    }
    places_.back().result = "found";
    seen.place = places_.size() - 1;
    sightings_.push_back(std::move(seen));
    return true;
  }

  void search_memtables() {
    uint64_t wal_end = log_.end();
    const std::vector<SegmentInfo> segments = log_.segments();
    for (const Memtable* const memtable : memtables_of(*view_)) {
      const uint64_t start = memtable->log_position();
      places_.push_back({.tier = "memtable",
                         .memtable = start,
                         .wal = segment_names(segments, start, std::exchange(wal_end, start))});
      search_memtable(*memtable);
    }
  }

  // Sequences in a memtable are never 0.
  void search_memtable(const Memtable& memtable) {
    const EpochGuard guard;
    EntryView entry;
    SequenceNumber newest = visible_;
    for (std::size_t count = 0; memtable.get(key_, hash_, newest, &entry); ++count) {
      if (!take(sighting_of(entry), count)) break;
      newest = entry.sequence - 1;
    }
    newest = visible_;
    for (std::size_t count = 0; (newest = memtable.range_tombstones().covering(key_, newest)) != 0;
         ++count, --newest) {
      if (!take({.sequence = newest}, count)) break;
    }
  }

  Status search_partition(std::size_t index) {
    const Partition& partition = *view_->version->partitions[index];
    for (const auto& fragment : partition.fragments) {
      ASHLAR_TRY(search_table(*fragment, {.tier = "fragment", .partition = index}));
    }
    if (partition.bottom == nullptr) return {};
    return search_table(*partition.bottom, {.tier = "bottom", .partition = index});
  }

  Status search_table(const StoredTable& table, Place place) {
    const TableSummary& summary = table.summary;
    if (key_ < summary.smallest_key || (!summary.unbounded && key_ > summary.largest_key))
      return {};
    const bool may_hold = table.reader->may_hold(key_, hash_);
    place.file = file_name(FileType::kTable, summary.file_number);
    if (!may_hold) place.result = "filtered";
    places_.push_back(std::move(place));
    search_range_tombstones(*table.reader);
    if (!may_hold) return {};
    std::size_t count = 0;
    return visit_records_of_key(table.reader->pages(), key_,
                                [&](const Record& record, uint32_t page) {
                                  Sighting seen = sighting_of(record.entry(key_));
                                  seen.page = page;
                                  return take(std::move(seen), count++);
                                });
  }

  void search_range_tombstones(const Table& table) {
    std::vector<RangeTombstoneView> covering = table.range_tombstones().views();
    std::erase_if(covering, [this](const RangeTombstoneView& tombstone) {
      return key_ < tombstone.from || !before_end(key_, tombstone.to);
    });
    std::ranges::sort(covering, std::ranges::greater(), &RangeTombstoneView::sequence);
    for (std::size_t count = 0; count < covering.size(); ++count) {
      if (!take({.sequence = covering[count].sequence}, count)) break;
    }
  }

  std::string_view status() const {
    if (sightings_.empty()) return "absent";
    if (sightings_.front().kind != EntryKind::kSet) return "deleted";
    return has_expired(sightings_.front().expiry, now_ms_) ? "expired" : "live";
  }

  std::string to_json(const Sighting& seen) const {
    const std::string_view kind = seen.kind == EntryKind::kSet      ? "set"
                                  : seen.kind == EntryKind::kDelete ? "delete"
                                                                    : "range_delete";
    const uint64_t deadline = deadline_of(seen.expiry);
    JsonObject json;
    json.add("sequence", seen.sequence);
    json.add("kind", kind);
    json.add("shadowed", &seen != &sightings_.front());
    add_nullable(&json, "type", seen.type);
    json.add("bytes", seen.bytes);
    add_nullable(&json, "value", seen.value);
    add_nullable(&json, "value_file", seen.value_file);
    add_nullable(&json, "expires_at_ms", deadline == 0 ? std::nullopt : std::optional(deadline));
    json.add("expired", has_expired(seen.expiry, now_ms_));
    add_nullable(&json, "wal", places_[seen.place].wal);
    add_nullable(&json, "page", seen.page);
    json.raw("place", place_json(places_[seen.place]));
    return json.finish();
  }

  const std::string_view key_;
  const uint64_t hash_;
  const uint64_t now_ms_;
  const LogWriter& log_;
  std::shared_ptr<const ReadView> view_;
  SequenceNumber visible_ = 0;
  std::vector<Place> places_;  // in the order of a lookup
  std::vector<Sighting> sightings_;
  bool is_truncated_ = false;
};

}  // namespace
}  // namespace ashlar::web::key_versions

namespace ashlar::web {

Status add_key_versions(const Engine& engine, std::string_view stored_key, bool shows_old_values,
                        JsonObject* json) {
  key_versions::Search search(engine, stored_key);
  ASHLAR_TRY(search.run());
  if (!shows_old_values) search.hide_old_values();
  search.add_to(json);
  return {};
}

}  // namespace ashlar::web
