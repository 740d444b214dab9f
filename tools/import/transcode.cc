#include "tools/import/transcode.h"

#include <fmt/format.h>
#include <unicode/ucnv.h>
#include <unicode/utf16.h>

#include <utility>
#include <vector>

#include "base/try.h"
#include "document/utf8.h"

namespace ashlar::tools {
namespace {

constexpr std::size_t kTranscodedBlockBytes = std::size_t{16} << 10;
// More than any converter makes of one block, so that no surrogate pair is split.
constexpr std::size_t kTranscodedBlockUnits = 4 * kTranscodedBlockBytes;

class Transcoder {
 public:
  Transcoder(std::unique_ptr<ReadBuffer> input, icu::LocalUConverterPointer converter)
      : input_(std::move(input)), converter_(std::move(converter)) {}

  Result<std::size_t> read(char* to, std::size_t bytes) {
    while (taken_ == text_.size() && !is_done_) {
      ASHLAR_TRY(input_->fill(1));
      convert_block();
    }
    const std::size_t copied = text_.copy(to, bytes, taken_);
    taken_ += copied;
    return copied;
  }

 private:
  void convert_block() {
    const std::string_view block = input_->view().substr(0, kTranscodedBlockBytes);
    const char* from = block.data();
    UChar* end = units_.data();
    UErrorCode error = U_ZERO_ERROR;
    is_done_ = block.empty();
    ucnv_toUnicode(converter_.getAlias(), &end, end + units_.size(), &from, from + block.size(),
                   nullptr, static_cast<UBool>(is_done_), &error);
    input_->consume(static_cast<std::size_t>(from - block.data()));
    text_.clear();
    taken_ = 0;
    append_units({units_.data(), end});
    if (U_FAILURE(error) && error != U_BUFFER_OVERFLOW_ERROR) text_ += '\xff';
  }

  void append_units(std::u16string_view units) {
    for (std::size_t at = 0; at < units.size();) {
      UChar32 character = 0;
      U16_NEXT(units, at, units.size(), character);
      append_utf8(static_cast<uint32_t>(character), &text_);
    }
  }

  const std::unique_ptr<ReadBuffer> input_;
  const icu::LocalUConverterPointer converter_;
  std::vector<UChar> units_ = std::vector<UChar>(kTranscodedBlockUnits);
  std::string text_;
  std::size_t taken_ = 0;  // of text_
  bool is_done_ = false;
};

}  // namespace

Result<ReadBytes> transcode(std::unique_ptr<ReadBuffer> input, const std::string& encoding) {
  UErrorCode error = U_ZERO_ERROR;
  icu::LocalUConverterPointer converter(ucnv_open(encoding.c_str(), &error));
  ucnv_setToUCallBack(converter.getAlias(), UCNV_TO_U_CALLBACK_STOP, nullptr, nullptr, nullptr,
                      &error);
  if (U_FAILURE(error)) {
    return Status::invalid_argument(fmt::format(
        "unknown --encoding '{}'; examples are utf-8, utf-16, windows-1252 and shift_jis",
        encoding));
  }
  return ReadBytes(
      [transcoder = std::make_shared<Transcoder>(std::move(input), std::move(converter))](
          char* to, std::size_t bytes) { return transcoder->read(to, bytes); });
}

}  // namespace ashlar::tools
