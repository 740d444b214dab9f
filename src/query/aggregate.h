// Counts, sums, averages, least and largest values of groups of documents.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "ashlar/query.h"
#include "document/json_path.h"
#include "document/json_value.h"
#include "document/time_order.h"

namespace ashlar {

// An Aggregate, compiled.
struct AggregateSpec {
  Aggregate::Kind kind;
  SingularPath path;
  std::string name;

  //   kInvalidArgument  its field is wrong.
  static Result<AggregateSpec> make(const Aggregate& aggregate);
};

// What is known of one aggregate of one group so far.
//
// Threads: as a plain value.
class AggregateState {
 public:
  // Takes a document into account. True if it has the new minimum or maximum.
  // For a count it may stand for several.
  bool add(const AggregateSpec& spec, const JsonValue& document, uint64_t documents = 1,
           TimeOrder times = TimeOrder::kInstant);
  void merge(const AggregateSpec& spec, const AggregateState& other);
  JsonValue result(const AggregateSpec& spec) const;

  // Writes the minimum or maximum as this equal value is written.
  void respell_extreme(const JsonValue& value);

  // For temporary files.
  void encode(std::string* out) const;
  //   kCorruption  no state.
  static Result<AggregateState> decode(std::string_view* in);

  std::size_t bytes() const { return sizeof(*this) + extreme_.size(); }

 private:
  bool add_value(const AggregateSpec& spec, const JsonValue& value, TimeOrder times);
  void add_number(const JsonValue& value);
  // The sum of the numbers divided by `parts`; the sum itself may be beyond a double.
  double share_of_sum(double parts) const;
  bool take_extreme(const AggregateSpec& spec, std::string_view key, const JsonValue& value);

  // Has room for the sum of as many integers as can be counted.
  __extension__ using WideInteger = __int128;

  uint64_t count_ = 0;        // documents, or numbers
  WideInteger integers_ = 0;  // sum of integers, whatever their kind: 1.0 is one
  double fractions_ = 0;      // sum of other numbers, but for huge ones
  double huge_ = 0;           // sum of those, scaled down so that it has room in a double
  bool has_fractions_ = false;
  std::string extreme_;  // order key of the least or largest value
  std::string extreme_text_;
};

}  // namespace ashlar
