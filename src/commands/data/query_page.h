// One page of a range or query. Its reply is [token or null, [element, …]].
#pragma once

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>
#include <vector>

#include "commands/core/call.h"
#include "commands/data/query_clauses.h"
#include "txn/expiring_reads.h"

namespace ashlar::redis::query_commands {

// [TXN-6] Records that a scan has returned the key of this name.
void note_row(const Call& call, uint64_t scan, std::string_view name);

// A full page has a token even if nothing follows: finding that out could take a long scan, and
// would add keys to what a transaction has read.
class Page {
 public:
  // Without LIMIT, a page ends at whichever of these it reaches first. SCAN keeps the limit of
  // bytes.
  static constexpr uint64_t kDefaultRows = 1000;
  static constexpr std::size_t kDefaultBytes = std::size_t{1} << 20;

  Page(const Call& call, const Clauses& clauses)
      : call_(call),
        clauses_(clauses),
        most_rows_(clauses.has_limit() ? clauses.query.limit : kDefaultRows),
        most_bytes_(clauses.has_limit() && clauses.scan == 0 ? SIZE_MAX : kDefaultBytes) {}

  uint64_t most_rows() const { return most_rows_; }
  bool is_full() const { return rows_ >= most_rows_ || frames_.size() >= most_bytes_; }

  Status add_row(std::initializer_list<std::string_view> elements) {
    const std::size_t before = frames_.size();
    for (const std::string_view element : elements) writer_.bulk(element);
    ++rows_;
    elements_ += elements.size();
    // The frames are held twice when they are copied to the reply.
    ASHLAR_TRY(call_.allowance().charge(2 * (frames_.size() - before)));
    return call_.keep_going();
  }
  Status add_entry(std::string_view key, std::string_view value, bool keys_only,
                   std::string_view token = {}) {
    if (call_.store.expiring_reads().wants_rows()) keys_.emplace_back(key);
    if (!token.empty()) return keys_only ? add_row({key, token}) : add_row({key, value, token});
    return keys_only ? add_row({key}) : add_row({key, value});
  }

  // `token` is empty after the last page. A `last_token` becomes a third element.
  Status finish(std::string_view token = {}, std::string_view last_token = {}) const {
    if (call_.store.expiring_reads().wants_rows()) note_rows(token.empty());
    call_.reply.array(last_token.empty() ? 2 : 3);
    token.empty() ? call_.reply.null() : call_.reply.bulk(token);
    call_.reply.array(elements_);
    call_.reply.raw(frames_);
    if (!last_token.empty()) call_.reply.bulk(last_token);
    return {};
  }

 private:
  void note_rows(bool is_last) const;

  const Call& call_;
  const Clauses& clauses_;
  std::vector<std::string> keys_;  // for note_rows()
  const uint64_t most_rows_;
  const std::size_t most_bytes_;
  std::string frames_;
  Reply writer_{&frames_, Protocol::kResp2};
  uint64_t rows_ = 0;
  std::size_t elements_ = 0;
};

}  // namespace ashlar::redis::query_commands
