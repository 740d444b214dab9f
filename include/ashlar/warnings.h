// Warnings about calls that succeed, but probably do not do what was meant.
//
//   db->find("user:", "", {.sort = {"age desc"}});
//   // ashlar: warning: 'age desc' is taken as the name of one field; write descending("age")
//
// Each goes to Options::logger once, or to standard error without one. A program that shows them
// in its own way makes its calls inside a WarningScope.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#pragma GCC visibility push(default)
namespace ashlar {

struct Warning {
  enum class Kind : unsigned char {
    kArgument,     // it is ignored, or has another meaning
    kKeys,         // a prefix or range selects other keys than it seems to
    kComparison,   // a condition cannot hold for values like the stored ones
    kTransaction,  // a transaction interferes with itself
  };

  std::string text() const { return problem + "; " + advice; }

  Kind kind = Kind::kArgument;
  std::string problem;  // the same whenever one place in a program repeats its mistake
  std::string advice;
};

// How advice spells a sort order: descending("age"), "-age", or age desc.
enum class Dialect : unsigned char { kCpp, kSigned, kWords };

// Collects the warnings of the calls that its thread makes during its life. Scopes nest, and the
// innermost counts.
class WarningScope {
 public:
  explicit WarningScope(Dialect dialect);
  ~WarningScope();
  WarningScope(const WarningScope&) = delete;
  WarningScope& operator=(const WarningScope&) = delete;

  // Null if the calling thread has none.
  static WarningScope* current();

  Dialect dialect() const { return dialect_; }
  std::vector<Warning>& warnings() { return warnings_; }

 private:
  const Dialect dialect_;
  WarningScope* const outer_;
  std::vector<Warning> warnings_;
};

// The next two are for bindings that do such work themselves.

// Warns of a key or prefix that ends with a wildcard, as in "user:*".
std::optional<Warning> check_wildcard(std::string_view prefix);
// Warns if an attempt's conflict, which has this message, may be due to one of the keys that its
// body wrote outside the transaction. An empty key stands for any.
std::optional<Warning> check_conflict(std::string_view message,
                                      const std::vector<std::string>& outside_writes);

}  // namespace ashlar
#pragma GCC visibility pop
