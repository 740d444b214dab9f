// Predicts which values of an exported table an import would not restore.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "tools/import/column_survey.h"
#include "tools/output/csv_writer.h"

namespace ashlar::tools {

// Threads: one.
class RoundTripCheck {
 public:
  explicit RoundTripCheck(CsvStyle style) : style_(style) {}

  // `value` is an entry's, and may be any bytes.
  void add(std::string_view value);
  // One message for each kind of change.
  std::vector<std::string> warnings() const;

 private:
  struct Field {
    void add(std::string_view json, bool guards_formulas);

    ColumnSurvey survey;
    uint64_t documents = 0;
    unsigned types = 0;  // a bit for each ColumnType of its values
    bool has_empty_text = false;
    bool has_altered_text = false;
  };

  const CsvStyle style_;
  std::map<std::string, Field> fields_;
  uint64_t documents_ = 0;
  bool has_whole_values_ = false;
};

}  // namespace ashlar::tools
