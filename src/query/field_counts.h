// How many documents have each field of a query, and with which types. explain() shows this, so
// that a misspelt field or an operand of the wrong type can be found.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "ashlar/status.h"
#include "document/json_value.h"
#include "index/read_moment.h"
#include "query/query_spec.h"

namespace ashlar {

// Threads: one at a time.
class FieldCounts {
 public:
  // For the first 100 fields of the filter and sort.
  explicit FieldCounts(const QuerySpec& spec);

  uint64_t documents() const { return documents_; }
  // `document` has the parts that the query reads.
  void add(const JsonValue& document);
  // Counts the first documents under the prefix instead of those so far: at most 1,000 keys, and
  // 8 MiB. Errors of reading.
  Status sample(const QuerySpec& spec, ReadMoment& moment);

  // Adds a section to the text, and members to the JSON object, unless the query has no fields.
  void describe(std::string* text, JsonValue::Object* json) const;

 private:
  struct Field {
    SingularPath path;
    uint64_t documents = 0;
    std::map<std::string, uint64_t> types{};  // a document counts once for each
  };

  void add_field(const SingularPath& path);
  // `array` is the normalized path of the `any` around the filter, or "$".
  void add_fields(const FilterNode& filter, const std::string& array);

  std::vector<Field> fields_;
  uint64_t documents_ = 0;
  bool is_sample_ = false;
};

}  // namespace ashlar
