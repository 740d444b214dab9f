// How a query is to be run: a tree of steps, each taking rows from those below it.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/recycled.h"
#include "index/index_reader.h"
#include "query/field_bounds.h"
#include "query/query_spec.h"
#include "query/value_set.h"

namespace ashlar {

// A part of one index, and what is known of it.
struct IndexAccess {
  std::shared_ptr<const Index> index;
  std::vector<IndexBounds> bounds;  // ascending, none within another; of values' bytes
  // How many fields at the front have one value only.
  std::size_t fixed_fields = 0;
  // What the bounds are made of: the values of the fields at the front that have bounds.
  std::vector<ValueSet> bounded_values;
  // Exactly the documents that match the filter have entries within the bounds.
  bool exact = false;
  // Entries come in the order of the documents' keys: all of them have the same values.
  bool in_key_order = false;
  // By field: whether documents may have several values in it.
  std::vector<bool> many_values;
  // Of the entries. It may say kRestated for kStandard where that makes no difference.
  StoredTimes times = StoredTimes::kRestated;
  // From this field on, the entries may order times otherwise than the query does.
  std::size_t ordered_fields = SIZE_MAX;
  // The bounds are wider than release 0.6.0 made them, or may become so.
  bool is_widened = false;
  double entries = 0;  // estimated, unless they are known
  // All entries within the bounds, ascending, if they are known to be few.
  struct KnownEntry {
    std::string values;
    std::string key;  // of the document, as stored
  };
  std::optional<std::vector<KnownEntry>> known_entries;
  // What the filter says of entries besides the bounds. Only single-valued fields are tested, so
  // the entries of a document pass or fail together.
  struct FieldTest {
    std::size_t field;
    std::vector<IndexBounds> bounds;  // of the values' bytes from that field on
  };
  std::vector<FieldTest> field_tests;  // by ascending field
  FilterNodePtr entry_filter;          // conditions that no bounds express; may be null

  bool tests_entries() const { return !field_tests.empty() || entry_filter != nullptr; }
  bool has_bounds() const { return !bounded_values.empty(); }
  // What the bounds mean, for people; empty: all of the index.
  std::string condition() const;
  bool may_repeat() const;
};

using IndexAccesses = std::vector<std::shared_ptr<const IndexAccess>>;

// Whether the values of an entry lie within one of the ascending bounds.
bool is_within(const std::vector<IndexBounds>& all, std::string_view values);

// How the entries of a part of an index are to be read for the order of a query.
struct IndexOrder {
  bool reverse = false;
  // The order begins behind so many fields: entries that differ in these come from several bounds,
  // which are read side by side. 0: bounds follow one another.
  std::size_t merged_fields = 0;
  // The index's fields [first_field, end_field) make the order. Entries that are equal in them tie.
  std::size_t first_field = 0;
  std::size_t end_field = 0;
  std::size_t sort_fields = 0;  // how many of the query's they are
  // Ties need reordering to come by ascending key. It is off after a token of release 0.4.0 or
  // earlier, whose pages have shown them as the index has them.
  bool orders_ties = false;
};

struct PlanNode final : Recycled<PlanNode> {
  enum class Kind : unsigned char {
    kScan,       // all documents with the prefix, by key
    kKeyList,    // the keys that the filter lists, ascending; rows have no document
    kIndexScan,  // a part of an index; rows have an order, and no document
    kByKey,      // sorts rows by key and drops repeated ones
    kIntersect,  // keys that all children have; children are sorted by key
    kUnion,      // keys that a child has; the same
    kFetch,      // the documents of rows
    kCovered,    // documents made of an index's entries: those of their fields that the query reads
    kFilter,
    kSort,
    kLimit,     // skip and limit
    kFallback,  // below a scan that was given up: the matches that replace its remaining rows
  };
  // What happened.
  struct Actual {
    uint64_t rows = 0;
    uint64_t entries = 0;    // of indexes, read
    uint64_t documents = 0;  // read
    uint64_t time_ns = 0;    // with all below it
    uint64_t spilled_bytes = 0;
  };

  Kind kind = Kind::kScan;
  // Of kIndexScan, and of the kFetch, kCovered and kSort that rely on it; else null.
  std::shared_ptr<const IndexAccess> access;
  IndexOrder order;  // of the same
  // Of kIndexScan as a plan's root: one entry for each value of the first field, the first of them.
  bool skips_values = false;
  // Of kIndexScan: one entry for each value of the first field that is not fixed, with Row::count.
  bool counts_values = false;
  // Of a kScan or kIndexScan: unions of index parts, each of which holds all matches too.
  std::vector<IndexAccesses> fallbacks;
  double estimated_rows = 0;
  Actual actual;
  std::vector<std::unique_ptr<PlanNode>> children;
};

// How the rows of a plan follow one another; a resume token is good for plans of the same order.
enum class RowOrder : unsigned char {
  kSorted,   // by the sort key, then the document's key
  kByKey,    // by the document's key; the query asks for no order
  kByIndex,  // as an index has them
};

struct Plan {
  std::unique_ptr<PlanNode> root;
  // As QueryOptions::plan takes it.
  std::string name;
  double cost = 0;  // microseconds, roughly
  RowOrder order = RowOrder::kByKey;
  uint64_t index = 0;  // Index::order_number(), if it is an index's, with the marks of ResumePoint
  bool covered = false;
};

// Plan::name for a scan of the index.
inline std::string plan_name(const Index& index) {
  return "index " + index.name();
}

// Whether what led to the node's rows says all that the filter does, so that each of them matches.
bool are_matches(const PlanNode& node);

std::unique_ptr<PlanNode> make_plan_node(PlanNode::Kind kind, double estimated_rows,
                                         std::unique_ptr<PlanNode> child = nullptr);
std::unique_ptr<PlanNode> make_index_scan_node(std::shared_ptr<const IndexAccess> access,
                                               IndexOrder order = {});
// The documents in the kIntersect or kUnion of the parts, by key.
std::unique_ptr<PlanNode> make_merged_fetch_node(PlanNode::Kind kind, const IndexAccesses& parts,
                                                 double estimated_rows);

// Bytes that sort as the rows of an index scan come, or the other way round if it runs backwards
// and does not order ties. `scan` is null for rows that are ordered by `values` and key.
Result<std::string> position_of_row(std::string_view values, std::string_view key,
                                    const PlanNode* scan);

}  // namespace ashlar
