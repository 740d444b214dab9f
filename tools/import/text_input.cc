#include "tools/import/text_input.h"

#include <fmt/format.h>
#include <unicode/ucnv.h>

#include <algorithm>
#include <array>
#include <utility>

#include "base/try.h"
#include "tools/import/gunzip.h"
#include "tools/import/transcode.h"
#include "tools/import/wrapped_array.h"

namespace ashlar::tools {
namespace {

using namespace std::string_view_literals;

constexpr std::size_t kLongestMarkBytes = 4;

struct ByteOrderMark {
  std::string_view bytes;
  std::string_view encoding;
};

constexpr std::array<ByteOrderMark, 5> kByteOrderMarks = {{{kUtf8Mark, ""},
                                                           {"\xff\xfe\0\0"sv, "UTF-32LE"},
                                                           {"\0\0\xfe\xff"sv, "UTF-32BE"},
                                                           {"\xff\xfe", "UTF-16LE"},
                                                           {"\xfe\xff", "UTF-16BE"}}};

// Every format starts with two ASCII characters, unless a column name does not.
std::string_view unmarked_utf16(std::string_view start) {
  if (start.size() < 4) return {};
  if (start[0] != 0 && start[1] == 0 && start[2] != 0 && start[3] == 0) return "UTF-16LE";
  if (start[0] == 0 && start[1] != 0 && start[2] == 0 && start[3] != 0) return "UTF-16BE";
  return {};
}

// Consumes the byte order mark, if any. Returns nothing for UTF-8.
std::string choose_encoding(ReadBuffer& buffer, const std::string& given) {
  for (const ByteOrderMark& mark : kByteOrderMarks) {
    if (!buffer.view().starts_with(mark.bytes)) continue;
    buffer.consume(mark.bytes.size());
    return std::string(mark.encoding);
  }
  const std::string_view guess = unmarked_utf16(buffer.view());
  if (given.empty()) return std::string(guess);
  if (ucnv_compareNames(given.c_str(), "utf-16") == 0) {
    return guess.empty() ? "UTF-16LE" : std::string(guess);
  }
  return ucnv_compareNames(given.c_str(), "utf-8") == 0 ? "" : given;
}

}  // namespace

TextInput::TextInput(RawInput raw, std::string encoding)
    : raw_(std::move(raw)), encoding_(std::move(encoding)) {}

Result<std::unique_ptr<TextInput>> TextInput::open(RawInput raw, std::string encoding) {
  std::unique_ptr<TextInput> input(new TextInput(std::move(raw), std::move(encoding)));
  ASHLAR_TRY(input->start());
  return input;
}

Status TextInput::start() {
  buffer_ = std::make_unique<ReadBuffer>(raw_.read);
  ASHLAR_TRY(buffer_->fill(kLongestMarkBytes));
  if (buffer_->view().starts_with(kGzipMagic)) {
    buffer_ = std::make_unique<ReadBuffer>(gunzip(std::move(buffer_), name()));
    ASHLAR_TRY(buffer_->fill(kLongestMarkBytes));
  }
  encoding_ = choose_encoding(*buffer_, encoding_);
  if (encoding_.empty()) return {};
  ASHLAR_TRY_ASSIGN(ReadBytes text, transcode(std::move(buffer_), encoding_));
  buffer_ = std::make_unique<ReadBuffer>(std::move(text));
  return {};
}

Status TextInput::allow_rewind() {
  if (raw_.rewind) return {};
  spool_ = std::make_unique<Spool>();
  do {
    ASHLAR_TRY(spool_->append(buffer_->view()));
    buffer_->consume(buffer_->view().size());
    ASHLAR_TRY(buffer_->fill(1));
  } while (!buffer_->view().empty());
  return rewind();
}

Status TextInput::rewind() {
  if (!spool_) {
    ASHLAR_TRY(raw_.rewind());
    return start();
  }
  buffer_ = std::make_unique<ReadBuffer>(
      [this, offset = uint64_t{0}](char* to, std::size_t bytes) mutable -> Result<std::size_t> {
        bytes = std::min<uint64_t>(bytes, spool_->size() - offset);
        ASHLAR_TRY(spool_->read(offset, to, bytes));
        offset += bytes;
        return bytes;
      });
  return {};
}

void TextInput::narrow_to_array(const std::string& array_name) {
  buffer_ = std::make_unique<ReadBuffer>(only_array(std::move(buffer_), array_name, name()));
}

std::string TextInput::encoding_problem(char byte) const {
  if (!encoding_.empty()) {
    return fmt::format("the text is not valid {}; correct it, or name another --encoding",
                       encoding_);
  }
  return fmt::format(
      "the byte 0x{:02X} is not UTF-8; name the file's encoding, such as --encoding windows-1252 "
      "for a Western European file from Windows or Excel",
      static_cast<unsigned char>(byte));
}

Status TextInput::error_at(uint64_t line, std::string_view problem) const {
  return Status::invalid_argument(fmt::format("{}, line {}, {}", name(), line, problem));
}

}  // namespace ashlar::tools
