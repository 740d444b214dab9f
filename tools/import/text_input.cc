#include "tools/import/text_input.h"

#include <fmt/format.h>
#include <unicode/ucnv.h>

#include <algorithm>
#include <utility>

#include "base/try.h"
#include "tools/import/gunzip.h"
#include "tools/import/wrapped_array.h"

namespace ashlar::tools {

ReadBytes spool_reader(const Spool& spool) {
  return
      [&spool, offset = uint64_t{0}](char* to, std::size_t bytes) mutable -> Result<std::size_t> {
        bytes = std::min<uint64_t>(bytes, spool.size() - offset);
        ASHLAR_TRY(spool.read(offset, to, bytes));
        offset += bytes;
        return bytes;
      };
}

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
  if (const std::string_view marked = marked_encoding(buffer_->view()); !marked.empty())
    encoding_ = marked;
  if (is_converted()) {
    ASHLAR_TRY_ASSIGN(ReadBytes text, transcode(std::move(buffer_), encoding_));
    buffer_ = std::make_unique<ReadBuffer>(std::move(text));
    ASHLAR_TRY(buffer_->fill(kLongestMarkBytes));
  }
  if (buffer_->view().starts_with(kUtf8Mark)) buffer_->consume(kUtf8Mark.size());
  return {};
}

bool TextInput::is_converted() const {
  return has_stated_encoding() && ucnv_compareNames(encoding_.c_str(), "utf-8") != 0;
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
  buffer_ = std::make_unique<ReadBuffer>(spool_reader(*spool_));
  return {};
}

void TextInput::narrow_to_array(const std::string& array_name) {
  buffer_ = std::make_unique<ReadBuffer>(only_array(std::move(buffer_), array_name, name()));
}

std::string TextInput::encoding_problem(char byte) const {
  if (is_converted()) {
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
