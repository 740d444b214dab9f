// Reads all keys of one database of one Redis, with read commands only.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "tools/import/left_out.h"
#include "tools/migrate/key_pages.h"
#include "tools/migrate/page_queue.h"
#include "tools/migrate/source_node.h"

namespace ashlar::tools::migrate {

// A key that was read to its end.
struct CopiedKey {
  bool has_elements() const { return !pages.empty() || (groups && !groups->empty()); }
  // Removes a page. The group records of a stream come before or after all of its entries.
  Result<std::vector<redis::Element>> pop(bool has_groups_first = false) {
    return groups && !groups->empty() && (has_groups_first || pages.empty()) ? groups->pop()
                                                                             : pages.pop();
  }

  std::string name;
  redis::KeyType type = redis::KeyType::kString;
  std::optional<uint64_t> expires_at_ms;  // by this machine's clock
  std::string value;
  PageQueue pages;
  std::unique_ptr<PageQueue> groups;  // the group records of a stream; null if it has none
  std::optional<redis::StreamHistory> history;
};

// Each batch of SCAN takes a pipeline for types and sizes, and one for every kPageBytes of values.
// A key that needs more pages is then read by itself.
//
// A copy is a value that the key had at one moment. It counts as such if one command returned it,
// if WATCH saw no change between its pages, or if two readings in a row are equal. Otherwise the
// key starts over, with one command if its size allows. A caller that learns of each change, and
// then reads the key again, can do without that check: see Postpone.
//
// Threads: one.
class KeyReader {
 public:
  // Called before each pipeline. An error ends the reading.
  using OnStep = std::function<Status()>;
  // Called before each further page of a key, with an estimate of the key's bytes. True ends the
  // reading, and the key is neither returned nor left out. If there is such a function, pages are
  // joined although the key may have changed between them.
  using Postpone = std::function<bool(redis::Key key, redis::KeyType type, uint64_t bytes)>;

  KeyReader(SourceNode* node, OnStep on_step, LeftOut* left_out);

  // From now on next() does not scan, and reads only the keys that were named here.
  void ask_for(std::span<const std::string> names, Postpone postpone);
  // Null at the end. As with SCAN, a key may come more than once.
  Result<std::unique_ptr<CopiedKey>> next();

 private:
  // What the earlier readings of a key have shown.
  struct Attempts {
    int count = 0;
    uint64_t bytes = 0;                // the most that one has read
    std::optional<uint64_t> digest{};  // of the last one
  };

  struct NamedKey {
    std::string name;
    Attempts attempts{};
  };

  struct Reading {
    KeyPages pages;
    KeyPages rewound;  // `pages` before the first page
    Attempts attempts;
    uint64_t estimated_bytes = 0;
    std::unique_ptr<CopiedKey> copy{};  // null before the first page, and once it is given up
    bool has_more = true;
  };

  Result<std::vector<Reply>> pipeline(const std::vector<client::Request>& requests);
  Status scan();
  Status describe_named_keys();
  void plan_reading(const NamedKey& key, std::string_view type, std::optional<uint64_t> bytes);
  Status read_first_pages();
  // The next page of each.
  Status read_pages(std::span<Reading> readings);
  // The last reply is PTTL's. Gives up the reading if the key has changed or is refused.
  Result<KeyPages::Page> take_page(Reading& reading, std::span<Reply> replies,
                                   const Reply& expiry_time);
  Status read_field_deadlines(std::span<Reading> readings, std::span<KeyPages::Page> pages);
  // The replies are those of HPEXPIRETIME and HPTTL.
  void take_field_deadlines(Reading& reading, std::span<redis::Element> fields, const Reply& times,
                            const Reply& lifetimes);
  Status read_watched(Reading& reading);
  Status read_unless_postponed(Reading& reading);
  // Notes it if the source refuses to show them.
  Status copy_groups(CopiedKey& stream, uint64_t count);
  Result<std::unique_ptr<CopiedKey>> finish(Reading reading);
  void start_over(const Reading& reading, std::optional<uint64_t> digest = {});
  Status handle_read_error(Reading& reading, const Reply& error);
  // Leaves the key out, or fails if the error concerns the whole server.
  Status handle_refusal(const std::string& name, std::string_view command, const Reply& error);

  SourceNode& node_;
  const int database_;
  const OnStep on_step_;
  LeftOut* const left_out_;
  bool scans_ = true;
  Postpone postpone_;
  // These commands are not sent again once the server has refused them.
  bool asks_memory_ = true;
  bool asks_expiry_time_ = true;
  bool asks_field_expiry_ = true;
  // When the last pipeline was sent and answered.
  int64_t sent_at_ms_ = 0;
  int64_t answered_at_ms_ = 0;
  // A key passes through these in turn.
  std::vector<NamedKey> named_;
  std::deque<Reading> described_;
  std::deque<Reading> begun_;
};

}  // namespace ashlar::tools::migrate
