// A step of a running query.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_set>

#include "ashlar/result.h"
#include "document/json_parts.h"
#include "document/json_value.h"
#include "index/read_moment.h"
#include "query/plan.h"
#include "query/query_spec.h"

namespace ashlar {

// What goes from step to step.
struct Row {
  std::string key;  // user's
  // Where the row stands in its source's order, the key aside: an index's values, as bytes; behind
  // sorting, the sort key; else empty.
  std::string order;
  std::string text;  // of the document, once it has been read
  // What of the document has been parsed.
  enum class Parsed : unsigned char { kNothing, kWantedParts };
  Parsed parsed = Parsed::kNothing;
  JsonValue document;  // that much of it
  uint64_t count = 1;  // of the documents that it stands for; see PlanNode::counts_values

  // Makes it the row of a document that has not been read.
  void begin(std::string_view new_key, std::string_view new_order);

  // Faster than std::swap(). Documents that are not parsed stay where they are.
  void swap(Row& other) noexcept;

  // Parses the parts of the document that the query reads, unless a step already has. False if it
  // is not a document. Errors of parse_document().
  Result<bool> parse_parts(const WantedParts& wanted);
};

class FieldCounts;
struct RunContext;

// Threads: one at a time.
class RowSource {
 public:
  virtual ~RowSource() = default;
  // False at the end. `*row` may be anything before.
  virtual Result<bool> next(Row* row) = 0;
  // Passes up to so many rows of the result, and returns how many there were. Steps override it
  // where that needs no document.
  virtual Result<uint64_t> skip(uint64_t rows, const RunContext& context);
};

// What all steps of a run share.
//
// Ownership: refers to what the run owns.
struct RunContext {
  ReadMoment& moment;
  const QuerySpec& spec;
  WantedParts wanted{};               // what steps read of documents: for filter, sort and grouping
  RowOrder order = RowOrder::kByKey;  // Plan::order
  bool is_timed = false;
  ExpiringReads* expiring_reads = nullptr;  // QueryMoment::expiring_reads
  uint64_t scan = 0;                        // its number there
  mutable uint64_t looked_at = 0;           // documents and entries that scans have met
  mutable uint64_t fetched = 0;             // documents read by key
  const RunContext* outer = nullptr;        // of a fallback: the query's, which counts its rows
  FieldCounts* field_counts = nullptr;      // if not null, it gets each document that is examined
  mutable std::unordered_set<std::string> shown{};  // keys that a write could bring up again

  // To be called for each of them: tells the caller now and then. kAborted if he has enough.
  Status count_row(uint64_t rows = 1) const;
  // [TXN-6] For each row of the result, and each one that is skipped.
  void note_row(const Row& row) const;
};

// The step for a node and those below it, which count in PlanNode::actual. The node must outlive
// it.
std::unique_ptr<RowSource> make_source(PlanNode& node, const RunContext& context);

// --- One file each -----------------------------------------------------------------------------
std::unique_ptr<RowSource> make_scan(PlanNode& node, const RunContext& context);
std::unique_ptr<RowSource> make_index_scan(PlanNode& node, const RunContext& context);
// Some of the node's bounds, one after the other.
std::unique_ptr<RowSource> make_bounded_scan(PlanNode& node, const RunContext& context,
                                             const std::vector<IndexBounds>& bounds);
// The rows of `scan`, which is the node's step, until one of the node's fallbacks is cheaper.
std::unique_ptr<RowSource> make_fallback(PlanNode& node, const RunContext& context,
                                         std::unique_ptr<RowSource> scan);
std::unique_ptr<RowSource> make_key_list(const RunContext& context);
std::unique_ptr<RowSource> make_by_key(PlanNode& node, const RunContext& context);
std::unique_ptr<RowSource> make_intersection(PlanNode& node, const RunContext& context);
std::unique_ptr<RowSource> make_union(PlanNode& node, const RunContext& context);
std::unique_ptr<RowSource> make_fetch(PlanNode& node, const RunContext& context);
std::unique_ptr<RowSource> make_covered(PlanNode& node, const RunContext& context);
std::unique_ptr<RowSource> make_filter(PlanNode& node, const RunContext& context);
std::unique_ptr<RowSource> make_sort(PlanNode& node, const RunContext& context);
std::unique_ptr<RowSource> make_limit(PlanNode& node, const RunContext& context);

}  // namespace ashlar
