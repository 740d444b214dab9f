// Small calls that save an application work of its own: new keys, ids and words.
#ifndef ASHLAR_WITHOUT_ICU
#include <unicode/normalizer2.h>
#include <unicode/uchar.h>
#include <unicode/uscript.h>
#endif

#include <algorithm>
#include <atomic>
#include <new>
#include <utility>

#include "ashlar/database.h"
#include "ashlar/error.h"
#include "base/try.h"
#include "document/utf8.h"
#include "env/posix/posix_env.h"
#include "query/upsert.h"

namespace ashlar {
namespace {

template <typename Target, typename Options>
Result<std::string> add_to(Target& target, std::string_view prefix, std::string_view value,
                           const Options& options) {
  std::string key = std::string(prefix) + new_id();
  ASHLAR_TRY(target.set(key, value, options));
  return key;
}

// A key that holds a collection is not new either.
Result<bool> inserted(Result<bool> swapped) {
  return swapped.status().is(StatusCode::kWrongType) ? false : std::move(swapped);
}

#ifndef ASHLAR_WITHOUT_ICU
// These scripts have no spaces between words.
bool is_word_by_itself(UChar32 character) {
  UErrorCode ignored = U_ZERO_ERROR;
  const UScriptCode script = uscript_getScript(character, &ignored);
  return script == USCRIPT_HAN || script == USCRIPT_HIRAGANA || script == USCRIPT_KATAKANA ||
         script == USCRIPT_THAI || script == USCRIPT_LAO || script == USCRIPT_KHMER ||
         script == USCRIPT_MYANMAR;
}

// Letters such as the long vowel mark of kana, which Unicode assigns to no script.
bool is_japanese_sign(UChar32 character) {
  return character >= u'\u3000' && character <= u'\u30ff';
}

// The kind of compatibility form that a number or symbol is, such as U_DT_FRACTION for ½. It is
// U_DT_NONE for letters and ordinary digits, whatever their width or font.
int32_t form_of(UChar32 character) {
  if ((U_GET_GC_MASK(character) & (U_GC_NO_MASK | U_GC_NL_MASK | U_GC_S_MASK)) == 0)
    return U_DT_NONE;
  return u_getIntPropertyValue(character, UCHAR_DECOMPOSITION_TYPE);
}

// Whether folding would wrongly join two neighbours, as it makes 11⁄2 of 1½ and 102 of 10².
bool must_stay_apart(UChar32 left, UChar32 right) {
  const int32_t left_form = form_of(left), right_form = form_of(right);
  if (left_form == U_DT_NONE && right_form == U_DT_NONE) return false;
  // The digits of an exponent or index form one number, and so do Roman numerals and circled
  // letters.
  if (left_form == right_form) {
    return u_charType(left) != u_charType(right) ||
           (left_form != U_DT_SUPER && left_form != U_DT_SUB && !u_isUAlphabetic(left));
  }
  // H₂O and 5㎏ are also written H2O and 5kg.
  if (left_form == U_DT_SUB || right_form == U_DT_SUB) return !u_isalpha(left) && !u_isalpha(right);
  return !u_isdigit(left) || right_form != U_DT_SQUARE;
}

icu::UnicodeString with_spaces_around_forms(const icu::UnicodeString& text) {
  icu::UnicodeString spaced;
  UChar32 previous = u' ';
  for (int32_t at = 0; at < text.length(); at = text.moveIndex32(at, 1)) {
    const UChar32 character = text.char32At(at);
    if (must_stay_apart(std::exchange(previous, character), character)) spaced.append(u' ');
    spaced.append(character);
  }
  return spaced;
}

icu::UnicodeString without_case_and_accents(std::string_view text) {
  // These letters have no decomposition.
  constexpr std::u16string_view kStroked = u"øłđħı", kPlain = u"oldhi";
  UErrorCode error = U_ZERO_ERROR;
  const icu::Normalizer2* const folding = icu::Normalizer2::getNFKCCasefoldInstance(error);
  const icu::Normalizer2* const decomposing = icu::Normalizer2::getNFDInstance(error);
  if (U_FAILURE(error)) throw std::bad_alloc();  // nothing else can go wrong for ICU
  auto given = icu::UnicodeString::fromUTF8(std::string(text.substr(0, INT32_MAX / 32)));
  // Folding would turn these signs for trade marks into letters of the word before them.
  for (const char32_t sign : std::u32string_view(U"™℠🅪🅫🅬"))
    given.findAndReplace(icu::UnicodeString(static_cast<UChar32>(sign)), u' ');
  const icu::UnicodeString parts =
      decomposing->normalize(folding->normalize(with_spaces_around_forms(given), error), error);
  icu::UnicodeString plain;
  for (int32_t at = 0; at < parts.length(); ++at) {
    const std::size_t stroked = kStroked.find(parts[at]);
    if (ublock_getCode(parts[at]) != UBLOCK_COMBINING_DIACRITICAL_MARKS)
      plain.append(stroked == kStroked.npos ? parts[at] : kPlain[stroked]);
  }
  return folding->normalize(plain, error);
}
#endif

}  // namespace

std::string new_id() {
  static std::atomic<uint64_t> last_us{0};
  const uint64_t now_us = real_env()->wall_clock_us();
  uint64_t last = last_us.load();
  while (!last_us.compare_exchange_weak(last, std::max(now_us, last + 1))) continue;
  return format_id(std::max(now_us, last + 1), real_env()->random());
}

#ifdef ASHLAR_WITHOUT_ICU
std::vector<std::string> words(std::string_view /*text*/) {
  throw Error(Status::unsupported("words() needs ICU, which this build of Ashlar has left out"));
}
#else
std::vector<std::string> words(std::string_view text) {
  const icu::UnicodeString folded = without_case_and_accents(text);
  std::vector<std::string> found;
  bool is_in_word = false;
  bool follows_sign = false;
  for (int32_t at = 0; at < folded.length(); at = folded.moveIndex32(at, 1)) {
    const UChar32 character = folded.char32At(at);
    const uint32_t category = U_GET_GC_MASK(character);
    const bool is_part =
        (category & (U_GC_L_MASK | U_GC_N_MASK | (is_in_word ? U_GC_M_MASK : 0))) != 0;
    const bool is_alone = is_word_by_itself(character);
    const bool is_sign = (category & U_GC_M_MASK) != 0 ? follows_sign : is_japanese_sign(character);
    if (is_part && (is_alone || !is_in_word || is_sign != follows_sign)) found.emplace_back();
    follows_sign = is_sign;
    if (is_part) append_utf8(static_cast<uint32_t>(character), &found.back());
    is_in_word = is_part && !is_alone;
  }
  return found;
}
#endif

Result<std::string> Database::add(Text prefix, Text value, const WriteOptions& options) {
  return add_to(*this, prefix, value, options);
}

Result<bool> Database::insert(Text key, Text value, const WriteOptions& options) {
  return inserted(compare_and_set(key, std::nullopt, value, options));
}

Result<std::string> Transaction::add(Text prefix, Text value, std::chrono::milliseconds ttl) {
  return add_to(*this, prefix, value, ttl);
}

Result<bool> Transaction::insert(Text key, Text value, std::chrono::milliseconds ttl) {
  return inserted(compare_and_set(key, std::nullopt, value, ttl));
}

}  // namespace ashlar
