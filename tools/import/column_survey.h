// Looks at all cells of a column to give it one type.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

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

// Threads: one.
class ColumnSurvey {
 public:
  // `cell` is not empty.
  void add(std::string_view cell, uint64_t line);

  bool is_empty() const { return cells_ == 0; }
  bool has_only_numbers() const { return cells_ > 0 && numbers_ == cells_; }
  // Adds what this column proves.
  void add_to(DecimalHints* hints) const;
  // `name` matters because telephone numbers and postal codes are text even if they are all digits.
  ColumnType type(std::string_view name, const DecimalHints& hints, bool allows_json) const;

  // Whether reading the column as `type` drops marks between groups of digits.
  bool is_grouped(ColumnType type) const;
  // The first cell whose value depends on the decimal mark.
  const CellExample& ambiguous_cell() const { return ambiguous_; }
  // The cell that keeps a column of mostly numbers from being numeric, if that is a surprise.
  CellExample spoiling_cell(char decimal_mark) const;
  // The first amount such as $5, 5 kg or (5), if most cells are amounts or numbers.
  CellExample amount_cell() const;

 private:
  // The column as read with one decimal mark.
  struct Reading {
    bool add(std::string_view cell, uint64_t line, char decimal_mark);
    bool fits() const { return misfit.line == 0; }

    CellExample misfit;
    bool has_fraction = false;
    bool is_grouped = false;
    bool resembles_code = false;  // grouped like 192.168.100.200 or 415 555 012
  };

  void add_other(std::string_view cell, uint64_t line);
  ColumnType number_type(const DecimalHints& hints) const;
  ColumnType settle_ambiguity(const DecimalHints& hints) const;

  uint64_t cells_ = 0;
  uint64_t numbers_ = 0;
  uint64_t booleans_ = 0;
  uint64_t containers_ = 0;
  uint64_t amounts_ = 0;
  std::size_t most_digits_ = 0;  // of a cell of digits alone
  Reading point_;
  Reading comma_;
  CellExample ambiguous_;
  CellExample other_;
  CellExample amount_;
  bool is_plainly_text_ = false;
};

}  // namespace ashlar::tools
