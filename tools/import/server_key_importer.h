// The lines of an import that hold collections, keys of other databases, or the empty key.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tools/backend/backend.h"
#include "tools/format/json_lines.h"
#include "tools/import/left_out.h"

namespace ashlar::tools {

using OnStored = std::function<void(const redis::Element& element)>;

// Adds an element to the open collection, and names in `left_out` what the writer cannot take.
// `on_stored` gets the element as it is added, unless it is a group record.
Status write_element(KeyWriter& writer, redis::Key key, const redis::Element& element,
                     LeftOut* left_out, const OnStored& on_stored = {});

// Joins the lines of a collection. A key is replaced only when its last line has been added.
//
// Threads: one.
class ServerKeyImporter {
 public:
  // Until it has a database, the lines are only checked.
  void write_to(Backend* db) { db_ = db; }

  // Whether add() can keep the line in memory until its collection is complete. Such a line needs
  // no database yet, so a file that starts with an incomplete collection creates none.
  bool can_hold(const JsonLine& line) const;

  // Whether the last line had "more".
  bool is_unfinished() const { return open_.has_value(); }
  bool is_continued_by(const JsonLine& line) const;
  // Forgets the unfinished collection, and returns the kInvalidArgument that says so.
  Status abandon();

  // kInvalidArgument if the line cannot follow those before it. Call it before add().
  Status check(const JsonLine& line) const;
  // `has_expired` counts only in a key's first line. After an error the collection is abandoned.
  //   kTooLarge  the line's content does not fit into a commit.
  Status add(const JsonLine& line, bool has_expired);
  // Stores a function library, or names it in left_out(). No collection may be unfinished.
  Status add_library(std::string_view code);

  // The keys that are not committed yet.
  uint64_t pending_keys() const { return writer_ ? writer_->pending_keys() : checked_keys_; }
  // Commits, and adds to the counts what was stored and what had expired since the last call.
  Status commit(uint64_t* imported, uint64_t* expired);
  // What the database could not take of the keys that were stored.
  const LeftOut& left_out() const { return left_out_; }

 private:
  struct OpenCollection {
    int database = 0;
    std::string key;
    redis::KeyType type = redis::KeyType::kNone;
    std::optional<uint64_t> expires_at_ms;
    bool has_expired = false;
    uint64_t elements = 0;
    redis::StreamId last_id{};
    std::optional<std::string> group{};  // of the last group record
  };

  // Moves past the elements of a stream. kInvalidArgument if they are out of order.
  static Status follow_stream(const CollectionPart& part, OpenCollection* open);
  Status open_writer();
  Status write_or_hold(const JsonLine& line);
  Status write(const JsonLine& line);

  Backend* db_ = nullptr;
  std::unique_ptr<KeyWriter> writer_;  // opened by the first line that needs it
  std::optional<OpenCollection> open_;
  std::vector<JsonLine> held_;  // the lines of open_ that came before the database
  uint64_t held_bytes_ = 0;
  LeftOut left_out_;
  uint64_t checked_keys_ = 0;
  uint64_t expired_keys_ = 0;
  uint64_t reported_keys_ = 0;  // of the writer's committed ones
};

}  // namespace ashlar::tools
