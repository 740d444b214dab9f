// Looks at all cells of a column to give it one type. No other code decides a column's type.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tools/import/cell_date.h"
#include "tools/import/code_survey.h"

namespace ashlar::tools {

struct CellExample {
  uint64_t line = 0;  // 0: there is none
  std::string text;   // for a message
};

struct ColumnType {
  enum class Kind : unsigned char { kText, kBoolean, kJson, kNumber, kDate };

  Kind kind = Kind::kText;
  char decimal_mark = '.';
  DateOrder date_order = DateOrder::kYearFirst;
  std::string details{};  // for the user, if the cells are not stored as they are written
  // If the type is unclear: the cell that shows it, and the rest of a sentence about that cell.
  CellExample unclear_cell{};
  std::string problem{};
};

// What is known of a table apart from the column in question.
struct TableHints {
  char given_mark = 0;
  std::optional<DateOrder> given_order;
  char delimiter = ',';
  bool allows_json = false;
  // Whether some column can only be read in this way.
  bool has_points = false;
  bool has_commas = false;
  bool has_day_first = false;
  bool has_month_first = false;
  bool has_bare_numbers = false;  // without quotes
};

// NA, NULL, -, #DIV/0! and the like. They are null in a column that is not text.
bool is_missing_marker(std::string_view cell);
std::optional<bool> read_cell_boolean(std::string_view cell);

// Threads: one.
class ColumnSurvey {
 public:
  enum class Stated : unsigned char { kNothing, kText, kNumeric };

  explicit ColumnSurvey(Stated stated = Stated::kNothing)
      : stated_(stated), is_plainly_text_(stated == Stated::kText) {}

  // `cell` is not empty. If it is the sum of the cells above, returns how many of those are not
  // zero, but at most 2 unless it is larger than each. Otherwise returns 0.
  uint64_t add(std::string_view cell, bool is_quoted, uint64_t line);

  bool is_empty() const { return !has_cells_; }
  bool has_only_numbers() const { return cells_ > 0 && numbers_ == cells_; }
  bool has_only_dates() const { return cells_ > 0 && dates_ == cells_; }
  bool has_only_integers() const { return has_only_numbers() && !has_fractions_; }
  // Whether some cell may be the sum of the others.
  bool may_have_total() const;
  // Whether all values are in quotes, even one that needs none.
  bool is_quoted() const { return has_needless_quotes_ && !has_bare_cell_; }
  // The first cell for which is_missing_marker() holds.
  const CellExample& marker_cell() const { return marker_; }

  // Adds what this column proves.
  void add_to(TableHints* hints) const;
  // `name` matters because telephone numbers and postal codes are text even if they are all digits.
  ColumnType type(std::string_view name, bool is_key, const TableHints& hints) const;

 private:
  // The column as read with one decimal mark.
  struct Reading {
    uint64_t add(const CellNumber& number, double value);
    bool fits() const { return misfit.line == 0; }

    CellExample misfit;
    bool has_fraction = false;
    bool is_grouped = false;
    bool resembles_code = false;  // grouped like 192.168.100.200 or 415 555 012
    double sum = 0;
    double largest = 0;
    uint64_t terms = 0;
  };

  uint64_t add_number(const std::optional<CellNumber>& with_point,
                      const std::optional<CellNumber>& with_comma, std::string_view cell,
                      uint64_t line);
  bool add_date(std::string_view cell, uint64_t line);
  void add_other(std::string_view cell, uint64_t line);
  bool fits(DateOrder order) const;
  ColumnType mixed_type(bool is_label) const;
  ColumnType date_type(const TableHints& hints) const;
  ColumnType number_type(const TableHints& hints) const;
  ColumnType quantity_type(std::string_view name, bool is_label, const TableHints& hints) const;
  // 0 if nothing tells.
  char settle_mark(const TableHints& hints) const;

  Stated stated_;
  bool is_plainly_text_;
  bool has_cells_ = false;
  bool has_bare_cell_ = false;
  bool has_needless_quotes_ = false;
  uint64_t cells_ = 0;  // without the markers
  uint64_t numbers_ = 0;
  uint64_t dates_ = 0;
  uint64_t booleans_ = 0;
  uint64_t containers_ = 0;
  CellExample marker_;

  CodeSurvey codes_;
  Reading point_;
  Reading comma_;
  CellExample first_number_;
  CellExample ambiguous_number_;  // the first whose value depends on the decimal mark
  CellExample other_unit_;
  CellExample rounded_;    // the first like 4.00638E+12
  std::string_view unit_;  // static text
  bool has_fractions_ = false;
  bool has_currency_ = false;

  std::array<CellExample, 3> date_misfits_;  // by DateOrder
  CellExample local_date_;                   // the first that is not ISO 8601
  CellExample ambiguous_date_;
  CellExample unclear_century_;
  CellExample unclear_birth_;
  CellExample zone_name_;
  uint64_t first_parts_ = 0;  // a bit for each number below 64 that starts a date like 25/01/31
  uint64_t last_parts_ = 0;

  CellExample not_number_;
  CellExample not_date_;
  std::vector<std::size_t> word_hashes_;  // of the first distinct cells that are not numbers
  uint64_t wide_numbers_ = 0;             // in full-width digits
  uint64_t code_words_ = 0;               // such as 12b and C-85
  uint64_t versions_ = 0;
  bool has_leading_zeros_ = false;
  bool starts_with_remark_ = false;  // the first word is like "about 20"
};

}  // namespace ashlar::tools
