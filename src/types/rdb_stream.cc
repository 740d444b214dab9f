// Reads a stream in RDB: its nodes, its counters, and then each group with its pending entries and
// its consumers. A node is an id and a listpack:
//
//   live count | deleted count | field count | master fields | 0 | entry | entry | ...
//   entry:  flags | ms - id's | sequence - id's | values, or a count and pairs | element count
#include <algorithm>
#include <utility>
#include <vector>

#include "types/rdb_packed.h"
#include "types/rdb_value.h"
#include "types/stream_group.h"

namespace ashlar::redis::rdb {
namespace {

// Of one entry. A field takes two bytes in a node, but 64 in memory.
constexpr int64_t kMaximumEntryFields = int64_t{1} << 19;

// It holds the pending entries of one group in memory, because their consumers come after them.
class StreamElementReader final : public ElementReader {
 public:
  StreamElementReader(Input* input, Type type)
      : input_(*input), type_(type), nodes_left_(input->length()) {}

  bool next(Element* element) override {
    if (!history_ && next_entry(element)) return input_.ok();
    if (!history_) read_counters();
    if (next_of_group(element)) return input_.ok();
    if (groups_left_ == 0 || !input_.ok()) {
      skip_producers();
      return false;
    }
    --groups_left_;
    *element = read_group();
    return input_.ok();
  }

  void skip() override {
    keeps_texts_ = false;
    for (Element element; next(&element);) continue;
  }

  std::optional<StreamHistory> history() const override { return history_; }

 private:
  struct Delivery {
    StreamId id;
    int64_t time_ms = 0;
    int64_t count = 0;
    bool has_consumer = false;
  };

  void require(bool condition) {
    if (!condition) input_.fail("a stream is malformed");
  }
  // Each pending entry repeats two of these.
  std::string read_name() {
    std::string name = input_.string();
    name.resize(std::min(name.size(), kMaximumGroupNameBytes + 1));  // still too long to be stored
    return name;
  }
  StreamId read_id() { return {input_.length(), input_.length()}; }
  StreamId read_raw_id() { return {input_.big_endian(8), input_.big_endian(8)}; }
  int64_t read_time(int64_t lowest) {
    return std::max(static_cast<int64_t>(input_.little_endian(8)), lowest);
  }

  int64_t read_field_count(PackedReader& node) {
    const int64_t count = node.next_integer();
    if (count <= kMaximumEntryFields) return count;
    input_.fail(Status::too_large("a stream's entry has more than " +
                                  std::to_string(kMaximumEntryFields) + " fields"));
    return 0;
  }

  void open_node() {
    const std::string key = input_.string();
    require(key.size() == 2 * sizeof(uint64_t));
    Input id(key, 0);
    node_id_ = {id.big_endian(8), id.big_endian(8)};
    PackedReader& node = node_.emplace(&input_, Packing::kListpack);
    node.next_integer();
    node.next_integer();
    master_fields_.clear();
    for (int64_t left = read_field_count(node); left > 0 && input_.ok(); --left) {
      master_fields_.emplace_back(node.next());
    }
    require(node.next_integer() == 0);
  }

  // False for a deleted one.
  bool read_entry(PackedReader& node, Element* entry) {
    *entry = {};
    const int64_t flags = node.next_integer();
    entry->id.ms = node_id_.ms + static_cast<uint64_t>(node.next_integer());
    entry->id.sequence = node_id_.sequence + static_cast<uint64_t>(node.next_integer());
    const bool has_master_fields = (flags & kEntryHasMasterFields) != 0;
    const bool is_live = (flags & kEntryIsDeleted) == 0;
    const int64_t count = has_master_fields ? std::ssize(master_fields_) : read_field_count(node);
    const auto add = [&](std::string_view text) {
      if (is_live && keeps_texts_) entry->texts.emplace_back(text);
    };
    for (int64_t i = 0; i < count && input_.ok(); ++i) {
      const std::string_view field =
          has_master_fields ? master_fields_[static_cast<std::size_t>(i)] : node.next();
      if (has_master_fields && is_live) input_.expand(field.size());
      add(field);
      add(node.next());
    }
    node.next_integer();
    require(count > 0);
    return is_live;
  }

  bool next_entry(Element* entry) {
    while (input_.ok()) {
      if (!node_ || !node_->has_more()) {
        if (nodes_left_-- == 0) break;
        open_node();
      } else if (read_entry(*node_, entry)) {
        require(entry->id > std::exchange(last_id_, entry->id));
        if (entries_++ == 0) first_id_ = entry->id;
        return true;
      }
    }
    return false;
  }

  void read_counters() {
    require(input_.length() == entries_);
    StreamHistory& history = history_.emplace(StreamHistory{read_id(), {}, entries_});
    require(history.last_id >= last_id_);
    if (type_ >= Type::kStreamWithCounters) {
      read_id();  // the first one
      history.max_deleted_id = std::min(read_id(), history.last_id);
      history.entries_added = std::min<uint64_t>(input_.length(), INT64_MAX);
    }
    groups_left_ = input_.length();
  }

  // Before Redis 7, a group did not count. Its count is known only at the ends of the stream.
  int64_t entries_up_to(StreamId id) const {
    if (entries_ == 0 || id < first_id_) return 0;
    if (history_ && id == history_->last_id) return static_cast<int64_t>(entries_);
    return id == first_id_ ? 1 : -1;
  }

  Element read_group() {
    group_ = read_name();
    const StreamId last_id = read_id();
    const int64_t entries_read = type_ >= Type::kStreamWithCounters
                                     ? static_cast<int64_t>(input_.length())
                                     : entries_up_to(last_id);
    pending_.clear();
    for (uint64_t left = input_.length(); left > 0 && input_.ok(); --left) {
      const Delivery delivery{read_raw_id(), read_time(0),
                              std::max<int64_t>(static_cast<int64_t>(input_.length()), 0)};
      require(pending_.empty() || pending_.back().id < delivery.id);
      pending_.push_back(delivery);
    }
    unassigned_ = pending_.size();
    consumers_left_ = input_.length();
    expects_releases_ = type_ >= Type::kStreamWithReleases;
    return group_element(group_, last_id, std::max<int64_t>(entries_read, -1));
  }

  Element read_consumer() {
    consumer_ = read_name();
    const int64_t seen_ms = read_time(0);
    const int64_t active_ms = type_ >= Type::kStreamWithActiveTimes ? read_time(-1) : seen_ms;
    ids_left_ = input_.length();
    return consumer_element(group_, consumer_, seen_ms, active_ms);
  }

  Element read_pending() {
    const StreamId id = read_raw_id();
    const auto found = std::ranges::lower_bound(pending_, id, {}, &Delivery::id);
    require(found != pending_.end() && found->id == id && !found->has_consumer);
    if (!input_.ok()) return {};
    found->has_consumer = true;
    --unassigned_;
    return pending_element(group_, consumer_, id, found->time_ms, found->count);
  }

  bool next_of_group(Element* element) {
    if (ids_left_ == 0 && consumers_left_ == 0 && std::exchange(expects_releases_, false)) {
      consumer_.clear();  // as XPENDING shows the entries that XNACK has released
      ids_left_ = input_.length();
    }
    if (ids_left_ > 0) {
      --ids_left_;
      *element = read_pending();
    } else if (consumers_left_ > 0) {
      --consumers_left_;
      *element = read_consumer();
    } else {
      require(unassigned_ == 0);
      return false;
    }
    return true;
  }

  // What XADD with IDMP remembers, to recognise a repeated message.
  void skip_producers() {
    if (type_ < Type::kStreamWithProducers) return;
    input_.length();  // for how long
    input_.length();  // and how many
    for (uint64_t producers = input_.length(); producers > 0 && input_.ok(); --producers) {
      input_.string();
      for (uint64_t messages = input_.length(); messages > 0 && input_.ok(); --messages) {
        input_.string();
        read_id();
      }
    }
    input_.length();  // how many were added
    input_.length();  // and repeated
  }

  Input& input_;
  const Type type_;
  bool keeps_texts_ = true;

  uint64_t nodes_left_;
  std::optional<PackedReader> node_;
  StreamId node_id_;
  std::vector<std::string> master_fields_;
  StreamId first_id_;
  StreamId last_id_;
  uint64_t entries_ = 0;
  std::optional<StreamHistory> history_;  // set after the last entry

  uint64_t groups_left_ = 0;
  std::string group_;
  std::vector<Delivery> pending_;  // in the order of their ids
  uint64_t unassigned_ = 0;
  uint64_t consumers_left_ = 0;
  std::string consumer_;
  uint64_t ids_left_ = 0;
  bool expects_releases_ = false;
};

}  // namespace

std::unique_ptr<ElementReader> read_stream(Input& input, Type type) {
  return std::make_unique<StreamElementReader>(&input, type);
}

}  // namespace ashlar::redis::rdb
