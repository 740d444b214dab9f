// Reads one Redis key in pages: the commands for each page, and what their replies mean. No I/O.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "tools/format/json_lines.h"
#include "tools/migrate/replies.h"

namespace ashlar::tools::migrate {

// A page of a collection, and the values of one pipeline, are meant to have about this size.
inline constexpr uint64_t kPageBytes = uint64_t{2} << 20;

// Threads: one.
class KeyPages {
 public:
  enum class Outcome : unsigned char {
    kMore,
    kComplete,
    kChanged,  // the key is gone or has another type, or its pages do not fit together
  };

  struct Page {
    Outcome outcome = Outcome::kComplete;
    std::string value{};  // of a string or a JSON document
    std::vector<redis::Element> elements{};
  };

  // `type_name` is TYPE's answer; nullopt if Ashlar lacks that type. `memory_bytes` is an estimate
  // of the key's size. With `is_whole` the first page asks for all elements, up to four million.
  static std::optional<KeyPages> of(std::string name, std::string_view type_name,
                                    std::optional<uint64_t> memory_bytes, bool is_whole);
  // For a collection of an Ashlar server. The elements come in the type's order, and the reading
  // goes on if the key changes. kChanged then means that there are no more elements.
  static KeyPages for_export(std::string name, redis::KeyType type);

  std::vector<client::Words> next_commands() const;
  // Takes a reply to each of those commands; none is an error. A member may be in several pages.
  //   kIoError  a reply has the wrong form.
  Result<Page> take(std::span<Reply> replies);
  // After the server has refused a page as too large. False if pages cannot be shorter.
  bool shorten_pages();
  // HPTTL or HPEXPIRETIME for the fields of a hash's page.
  client::Words fields_command(const char* command, const Page& page) const;

  const std::string& name() const { return name_; }
  redis::KeyType type() const { return type_; }
  // Of the elements so far. The digest does not depend on where the pages end.
  uint64_t bytes() const { return bytes_; }
  uint64_t digest() const { return digest_; }
  // Of a stream, after its last page.
  const std::optional<redis::StreamHistory>& history() const { return history_; }
  uint64_t consumer_groups() const { return consumer_groups_; }

 private:
  KeyPages() = default;

  // The number of elements by which the next page of a list overlaps the last one.
  uint64_t overlap() const { return taken_ > 0 && !is_for_export_ ? 1 : 0; }
  Status take_members(Reply& members, Page* page);
  Status take_scanned_members(Reply& reply, Page* page);
  Status take_members_by_score(Reply& reply, Page* page);
  Status take_list_elements(Reply& reply, Page* page);
  Status take_stream_entries(Reply& reply, Page* page);
  Status take_stream_info(const Reply& info, Page* page);
  // Returns the page's bytes.
  uint64_t account_for(const Page& page);
  void adapt_count(const Page& page, uint64_t bytes);

  std::string name_;
  redis::KeyType type_ = redis::KeyType::kString;
  bool is_json_ = false;
  bool is_for_export_ = false;
  uint64_t count_ = 0;                          // of elements to ask for
  uint64_t maximum_count_ = uint64_t{1} << 16;  // for the pages after the first
  std::string cursor_ = "0";                    // of a scan, or the last score
  uint64_t ties_ = 0;                           // the members so far that have the last score
  uint64_t taken_ = 0;                          // elements
  uint64_t bytes_ = 0;
  uint64_t digest_ = 0;
  std::string last_list_element_;
  redis::StreamId last_id_;
  std::optional<redis::StreamHistory> history_;
  uint64_t consumer_groups_ = 0;
};

}  // namespace ashlar::tools::migrate
