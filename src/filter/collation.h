// Strings ordered by the rules of a language (ICU).
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "ashlar/result.h"
#include "document/time_order.h"

namespace ashlar {

// The ICU locale that a user's name for a collation stands for: "nocase" ignores the case of
// letters, but not accents. Any other name is its own locale.
inline std::string locale_of_collation(std::string_view name) {
  return std::string(name == "nocase" || name == "NOCASE" ? "und-u-ks-level2" : name);
}

// kUnsupported, naming `feature`, in a build without ICU.
Status require_icu(std::string_view feature);

// Threads: any.
class Collation {
 public:
  // The rules of "nocase" and $ieq. Its sort_key() needs require_icu() to succeed.
  static const Collation& ignoring_case();

  // `locale` as ICU takes it: "de", "en-u-ks-level1".
  //   kInvalidArgument  ICU has no rules for it.
  //   kUnsupported      this build has no ICU.
  static Result<std::shared_ptr<const Collation>> open(const std::string& locale);
  ~Collation();

  // Text (UTF-8, whatever it may look like) whose bytes sort as the strings do by the rules, and
  // are equal if the rules say that the strings are.
  std::string sort_key(std::string_view text) const;
  // The same, but with TimeOrder::kInstant times sort as their instants do.
  std::string sort_key(std::string_view text, TimeOrder times) const {
    const auto time = times == TimeOrder::kInstant ? restated_time(text) : std::nullopt;
    return sort_key(time ? *time : text);
  }

  // Whether strings that are equal for ignoring_case() have equal sort keys here too.
  bool ignores_case() const { return ignores_case_; }

  // Sort keys of different versions must not be compared.
  const std::string& version() const { return version_; }

 private:
  struct Rules;
  Collation(std::unique_ptr<const Rules> rules, std::string version);

  const std::unique_ptr<const Rules> rules_;
  const std::string version_;
  bool ignores_case_ = false;
};

}  // namespace ashlar
