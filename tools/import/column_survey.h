// Looks at all cells of a column to give it one type.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "tools/import/code_survey.h"

namespace ashlar::tools {

enum class ColumnType : unsigned char {
  kText,
  kBoolean,
  kJson,         // objects and arrays
  kPointNumber,  // with a decimal point, or no mark at all
  kCommaNumber,
  kAmbiguous,  // all numbers are like 1.234 or 1,234, and nothing tells which mark is decimal
};

struct CellExample {
  uint64_t line = 0;  // 0: there is none
  std::string text;   // for a message
};

// What is known of a table's decimal mark apart from the column in question.
struct DecimalHints {
  char given = 0;
  char delimiter = ',';
  bool has_points = false;  // another column can only be read with decimal points
  bool has_commas = false;
};

// 12 kg, $12, 12%, (12) or 12-.
bool is_amount(std::string_view cell);
// NA, N/A, NULL and the like. They are null in a column that is not text.
bool is_missing_marker(std::string_view cell);

// Threads: one.
class ColumnSurvey {
 public:
  ColumnSurvey() = default;
  // `is_numeric`: the user has said that the column holds numbers.
  explicit ColumnSurvey(bool is_numeric) : is_numeric_(is_numeric) {}

  // `cell` is not empty.
  void add(std::string_view cell, uint64_t line);

  bool is_empty() const { return cells_ == 0 && marker_.line == 0; }
  bool is_numeric() const { return is_numeric_; }
  bool has_only_numbers() const { return cells_ > 0 && numbers_ == cells_; }
  // Adds what this column proves.
  void add_to(DecimalHints* hints) const;
  // `name` matters because telephone numbers and postal codes are text even if they are all digits.
  ColumnType type(std::string_view name, const DecimalHints& hints, bool allows_json) const;

  // Whether reading the column as `type` drops marks between groups of digits.
  bool is_grouped(ColumnType type) const;
  // The first cell whose value depends on the decimal mark.
  const CellExample& ambiguous_cell() const { return ambiguous_; }
  // The first cell for which is_missing_marker() holds.
  const CellExample& marker_cell() const { return marker_; }
  // The first cell that keeps the column from being numeric.
  CellExample spoiling_cell(char decimal_mark) const;
  // What may be wrong with type() and how to override it, as the rest of a sentence about the
  // column. Empty if there is no doubt.
  std::string doubt(std::string_view name, ColumnType type, const DecimalHints& hints) const;

 private:
  // The column as read with one decimal mark.
  struct Reading {
    void add(const std::optional<CellNumber>& number, std::string_view cell, uint64_t line);
    bool fits() const { return misfit.line == 0; }

    CellExample misfit;
    bool has_fraction = false;
    bool is_grouped = false;
    bool resembles_code = false;  // grouped like 192.168.100.200 or 415 555 012
  };

  void add_other(std::string_view cell, uint64_t line);
  ColumnType number_type(const DecimalHints& hints) const;
  ColumnType settle_ambiguity(const DecimalHints& hints) const;
  bool resembles_numbers() const;
  std::string doubt_about_text(std::string_view name, const DecimalHints& hints) const;
  std::string doubt_about_marks(ColumnType type, const DecimalHints& hints) const;

  bool is_numeric_ = false;
  uint64_t cells_ = 0;  // without the markers
  uint64_t numbers_ = 0;
  uint64_t booleans_ = 0;
  uint64_t containers_ = 0;
  uint64_t amounts_ = 0;
  CodeSurvey codes_;
  std::vector<std::size_t> word_hashes_;  // of the first distinct cells that are not numbers
  CellExample marker_;
  Reading point_;
  Reading comma_;
  CellExample ambiguous_;
  CellExample other_;
  CellExample amount_;
  bool is_plainly_text_ = false;
};

}  // namespace ashlar::tools
