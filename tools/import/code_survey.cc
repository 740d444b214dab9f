#include "tools/import/code_survey.h"

#include <algorithm>
#include <cctype>
#include <string>

#include "base/ascii.h"
#include "tools/import/cell_text.h"
#include "tools/import/document_keys.h"

namespace ashlar::tools {
namespace {

constexpr std::size_t kFewestTelephoneDigits = 7;
// A double holds every integer of so many digits.
constexpr std::size_t kExactDigits = 15;

bool names_code(std::string_view name, std::size_t digits) {
  std::string letters;
  for (const char byte : name) {
    if (std::isalpha(static_cast<unsigned char>(byte)) != 0) letters += to_lower(byte);
  }
  for (const std::string_view suffix : {"number", "nummer", "code", "no", "nr"}) {
    if (letters.ends_with(suffix)) letters.resize(letters.size() - suffix.size());
  }
  if (ends_with_any(letters, {"zip", "postal", "plz", "postleitzahl"})) return true;
  if (letters == "post" && name.size() > letters.size()) return true;
  // `letters` has no accented letters, so teléfono has become telfo.
  const bool is_telephone = letters == "tel" || letters == "cell" || letters.starts_with("phone") ||
                            letters.starts_with("telephone") || letters.starts_with("telefo") ||
                            letters.starts_with("telfo") ||
                            ends_with_any(letters, {"phone", "telefon", "mobile", "mobil", "handy",
                                                    "celular", "msisdn", "whatsapp", "fax"});
  return is_telephone && digits >= kFewestTelephoneDigits;
}

bool names_identifier(std::string_view name) {
  return name == "id" || name == "key" || ends_with_any(name, {"_id", " id", "Id", "ID"});
}

}  // namespace

void CodeSurvey::add(const CellNumber& number) {
  const bool is_integer = number.fraction.empty() && number.exponent.empty() && number.unit.empty();
  minimum_digits_ = std::min(minimum_digits_, number.digits);
  maximum_digits_ = std::max(maximum_digits_, number.digits);
  if (number.has_plus || (is_integer && (number.group_mark.empty() || number.group_mark == " "))) {
    telephone_digits_ = std::max(telephone_digits_, number.digits + number.fraction.size());
  }
  if (number.has_plus) plus_digits_ = std::max(plus_digits_, number.digits);
  has_unsigned_ = has_unsigned_ || !number.has_plus;
  has_negative_ = has_negative_ || number.is_negative;
  has_fraction_ = has_fraction_ || !is_integer;
  has_inexact_ = has_inexact_ || (number.digits > kExactDigits && number.group_mark.empty() &&
                                  number.integer.find_last_not_of('0') >= kExactDigits);
}

CodeSurvey::Verdict CodeSurvey::verdict(std::string_view column_name) const {
  if (names_code(column_name, telephone_digits_)) return Verdict::kCodes;
  // The version 1.10 is not 1.1.
  if (has_fraction_ &&
      has_listed_word(column_name, " firmware release version ", /*only_last=*/true))
    return Verdict::kCodes;
  if (has_fraction_) return Verdict::kQuantities;
  if (maximum_digits_ > kExactDigits &&
      (names_identifier(column_name) || has_inexact_ || common_digits() != 0))
    return Verdict::kCodes;
  if (plus_digits_ == 0 || has_negative_) return Verdict::kQuantities;
  if (minimum_digits_ >= kFewestTelephoneDigits) return Verdict::kCodes;
  // +1 and +49 alone may be calling codes.
  return has_unsigned_ && plus_digits_ < kFewestTelephoneDigits ? Verdict::kQuantities
                                                                : Verdict::kPlusSigns;
}

}  // namespace ashlar::tools
