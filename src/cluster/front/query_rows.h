// The rows of a range or query from all of its shards, in one order.
//
// A shard answers `ASH.PART ROWS count bytes after plan COMMAND…` with a batch:
//
//   [[position, token, first, second, …], has_more, plan, order, is_descending]
//
// Positions sort as the rows do, and a token resumes after its row on any shard. `plan` names the
// index whose order the rows follow, if any. Batches with equal `order` can be merged; it also
// tells how they order times.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/front/fan_out.h"
#include "cluster/span/row_merger.h"

namespace ashlar::cluster {

// It holds one batch of each shard, and asks for the next one when that is used up.
//
// Threads: those of the FanOut.
class QueryRows {
 public:
  // Valid until the next call of peek().
  struct Row {
    std::string_view position;
    std::string_view token;
    std::string_view first;   // a key, a distinct value, or a group's values as a JSON array
    std::string_view second;  // a value, a document, or a group's encoded aggregates
  };
  struct Request {
    Words command;  // as a client would send it; its SKIP, LIMIT and AFTER are ignored
    SlotRange slots;
    std::string after;
    uint64_t rows = 0;  // that the caller expects to take
    // Each batch makes the shard run the whole query, so it should have all rows that may be
    // needed.
    bool is_costly = false;
    bool is_collated = false;  // the positions hold sort keys of ICU
  };

  QueryRows(const ClusterView* view, const redis::Call* call, Request request);
  QueryRows(const QueryRows&) = delete;
  QueryRows& operator=(const QueryRows&) = delete;
  ~QueryRows() { clear(); }

  // Fetches the first batches.
  Status start();
  // Whether the batches hold all remaining rows.
  bool is_complete() const;
  // nullopt at the end. Rows of different shards may have the same position.
  Result<std::optional<Row>> peek();
  // Passes the row that peek() has returned.
  void pop() { rows_.pop(); }

 private:
  struct Batch {
    static constexpr std::size_t kRowItems = 4;
    enum Item : unsigned char { kRows, kHasMore, kPlan, kOrder, kIsDescending, kItems };

    const redis::ReplyValue& item(Item which) const { return answer.reply.items[which]; }
    std::size_t size() const { return item(kRows).items.size() / kRowItems; }
    Row row(std::size_t number) const;
    std::string_view position(std::size_t number) const { return row(number).position; }
    bool is_descending() const { return item(kIsDescending).number != 0; }

    FanOut::Answer answer;
    std::size_t next = 0;
  };

  Status fetch(SlotRange slots, const std::string& after, std::vector<Batch>* batches) const;
  Status restart(std::string plan);
  Status check_collations() const;
  bool have_one_order() const;
  Result<std::vector<Batch>> fetch_next(const std::vector<Batch>& used) const;
  void clear();

  const FanOut fan_out_;
  const Request request_;
  uint64_t batch_rows_ = 0;
  std::size_t batch_bytes_ = 0;
  std::string plan_;  // replaces the command's, unless it is empty
  RowMerger<Batch> rows_;
};

// The call's query as its shards get it, with kSortGuard if it needs that.
Words command_for_shards(const redis::Call& call, const QueryOptions& options);

// skip + limit, within the range of a command's integers.
uint64_t rows_to_read(uint64_t skip, uint64_t limit);

}  // namespace ashlar::cluster
