#include "tools/import/transcode.h"

#include <fmt/format.h>
#include <unicode/ucnv.h>
#include <unicode/ucnv_cb.h>

#include <algorithm>
#include <array>
#include <utility>

#include "base/try.h"

namespace ashlar::tools {
namespace {

constexpr std::size_t kPivotUnits = 1024;
// ICU counts in 32 bits.
constexpr std::size_t kMaximumConvertedBytes = std::size_t{1} << 20;

// Replaces an invalid sequence by a lone surrogate, for which the UTF-8 converter writes its
// substitution byte.
void replace_invalid_sequence(const void* /*context*/, UConverterToUnicodeArgs* arguments,
                              const char* /*bytes*/, int32_t /*length*/,
                              UConverterCallbackReason reason, UErrorCode* error) {
  constexpr UChar kLoneSurrogate = 0xdc00;
  if (reason > UCNV_IRREGULAR) return;  // the converter is being reset or closed
  *error = U_ZERO_ERROR;
  ucnv_cbToUWriteUChars(arguments, &kLoneSurrogate, 1, 0, error);
}

// Holds the state of ucnv_convertEx() between reads. It points into itself, and cannot be moved.
class Transcoder {
 public:
  Transcoder(std::unique_ptr<ReadBuffer> input, icu::LocalUConverterPointer from,
             icu::LocalUConverterPointer to)
      : input_(std::move(input)), from_(std::move(from)), to_(std::move(to)) {}

  Result<std::size_t> read(char* text, std::size_t bytes) {
    char* end = text;
    for (bool is_last = false; end == text && !is_last;) {
      if (!holds_output_) ASHLAR_TRY(input_->fill(1));
      const std::string_view block = input_->view().substr(0, kMaximumConvertedBytes);
      const char* next = block.data();
      is_last = block.empty() && input_->has_ended();
      UErrorCode error = U_ZERO_ERROR;
      ucnv_convertEx(to_.getAlias(), from_.getAlias(), &end,
                     text + std::min(bytes, kMaximumConvertedBytes), &next, next + block.size(),
                     pivot_.data(), &pivot_read_, &pivot_written_, pivot_.data() + pivot_.size(),
                     /*reset=*/0, static_cast<UBool>(is_last), &error);
      input_->consume(static_cast<std::size_t>(next - block.data()));
      holds_output_ = error == U_BUFFER_OVERFLOW_ERROR;
      if (U_FAILURE(error) && !holds_output_)
        return Status::io_error(fmt::format("ICU cannot convert the text: {}", u_errorName(error)));
    }
    return static_cast<std::size_t>(end - text);
  }

 private:
  const std::unique_ptr<ReadBuffer> input_;
  const icu::LocalUConverterPointer from_;
  const icu::LocalUConverterPointer to_;
  std::array<UChar, kPivotUnits> pivot_{};
  UChar* pivot_read_ = pivot_.data();
  UChar* pivot_written_ = pivot_.data();
  bool holds_output_ = false;  // so the next read must not wait for a pipe
};

}  // namespace

std::string_view marked_encoding(std::string_view text) {
  const std::string_view start = text.substr(0, kLongestMarkBytes);
  UErrorCode error = U_ZERO_ERROR;
  const char* const name = ucnv_detectUnicodeSignature(
      start.data(), static_cast<int32_t>(start.size()), nullptr, &error);
  return name != nullptr ? name : "";
}

Result<ReadBytes> transcode(std::unique_ptr<ReadBuffer> input, const std::string& encoding) {
  UErrorCode error = U_ZERO_ERROR;
  icu::LocalUConverterPointer from(ucnv_open(encoding.c_str(), &error));
  icu::LocalUConverterPointer to(ucnv_open("UTF-8", &error));
  ucnv_setToUCallBack(from.getAlias(), replace_invalid_sequence, nullptr, nullptr, nullptr, &error);
  ucnv_setSubstChars(to.getAlias(), "\xff", 1, &error);
  if (U_FAILURE(error)) {
    return Status::invalid_argument(fmt::format(
        "unknown --encoding '{}'; examples are utf-8, utf-16le, windows-1252 and shift_jis",
        encoding));
  }
  // ICU would assume big-endian, and misread the files of Windows.
  if (const UConverterType type = ucnv_getType(from.getAlias());
      type == UCNV_UTF16 || type == UCNV_UTF32) {
    return Status::invalid_argument(
        fmt::format("the file has no byte order mark; give --encoding utf-{0}le or --encoding "
                    "utf-{0}be",
                    type == UCNV_UTF16 ? 16 : 32));
  }
  return ReadBytes(
      [transcoder = std::make_shared<Transcoder>(std::move(input), std::move(from), std::move(to))](
          char* text, std::size_t bytes) { return transcoder->read(text, bytes); });
}

}  // namespace ashlar::tools
