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

#include "client/connection.h"
#include "tools/migrate/key_pages.h"
#include "tools/migrate/left_out.h"
#include "tools/migrate/page_queue.h"
#include "tools/migrate/survey.h"

namespace ashlar::tools::migrate {

// A key that was read to its end.
struct CopiedKey {
  std::string name;
  redis::KeyType type = redis::KeyType::kString;
  std::optional<uint64_t> expires_at_ms;  // by this machine's clock
  std::string value;
  PageQueue pages;
  std::optional<redis::StreamHistory> history;
};

// Each batch of SCAN takes a pipeline for types and sizes, and one for every kPageBytes of values.
// A key that needs more pages is then read by itself. One that changes meanwhile starts over.
//
// Threads: one.
class KeyReader {
 public:
  // Called before each pipeline. An error ends the reading.
  using OnStep = std::function<Status()>;

  KeyReader(std::unique_ptr<client::Connection> connection, const KeySpace& space, OnStep on_step,
            LeftOut* left_out);

  // Null at the end. As with SCAN, a key may come more than once.
  Result<std::unique_ptr<CopiedKey>> next();

 private:
  struct NamedKey {
    std::string name;
    int attempts = 0;
  };

  struct Reading {
    KeyPages pages;
    int attempts = 0;
    uint64_t estimated_bytes = 0;
    std::unique_ptr<CopiedKey> copy{};  // null before the first page, and once it is given up
    bool has_more = true;
    uint64_t expiring_fields = 0;
  };

  Result<std::vector<Reply>> pipeline(const std::vector<client::Words>& commands);
  Status scan();
  Status describe_named_keys();
  Status read_first_pages();
  // The next page of each.
  Status read_pages(std::span<Reading> readings);
  // The last reply is PTTL's. Gives up the reading if the key has changed or is refused.
  Result<KeyPages::Page> take_page(Reading& reading, std::span<Reply> replies,
                                   int64_t expiry_time_ms);
  Status count_expiring_fields(std::span<Reading> readings, std::span<const KeyPages::Page> pages);
  Result<std::unique_ptr<CopiedKey>> finish(Reading reading);
  void start_over(const Reading& reading);
  // Leaves the key out, or fails if the error concerns the whole server.
  Status handle_refusal(const std::string& name, std::string_view command, const Reply& error);

  const std::unique_ptr<client::Connection> connection_;
  const int database_;
  const OnStep on_step_;
  LeftOut* const left_out_;
  // These commands are not sent again once the server has refused them.
  bool asks_memory_ = true;
  bool asks_expiry_time_ = true;
  bool asks_field_expiry_;
  std::optional<std::string> cursor_ = "0";  // nullopt at the end
  // When the last pipeline was sent and answered.
  int64_t sent_at_ms_ = 0;
  int64_t answered_at_ms_ = 0;
  // A key passes through these in turn.
  std::vector<NamedKey> named_;
  std::deque<Reading> described_;
  std::deque<Reading> begun_;
};

}  // namespace ashlar::tools::migrate
