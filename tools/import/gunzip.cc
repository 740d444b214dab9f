#include "tools/import/gunzip.h"

#include <fmt/format.h>
#include <zlib.h>

#include <algorithm>
#include <limits>
#include <new>
#include <utility>

#include "base/try.h"

namespace ashlar::tools {
namespace {

uInt zlib_size(std::size_t bytes) {
  return static_cast<uInt>(std::min<std::size_t>(bytes, std::numeric_limits<uInt>::max()));
}

class Inflater {
 public:
  Inflater(std::unique_ptr<ReadBuffer> input, std::string name)
      : input_(std::move(input)), name_(std::move(name)) {
    constexpr int kGzipWindow = MAX_WBITS + 16;
    if (inflateInit2(&stream_, kGzipWindow) != Z_OK) throw std::bad_alloc();
  }
  ~Inflater() { inflateEnd(&stream_); }
  Inflater(const Inflater&) = delete;
  Inflater& operator=(const Inflater&) = delete;

  Result<std::size_t> read(char* to, std::size_t bytes) {
    stream_.next_out = reinterpret_cast<Bytef*>(to);
    stream_.avail_out = zlib_size(bytes);
    while (stream_.avail_out == zlib_size(bytes)) {
      ASHLAR_TRY(input_->fill(1));
      if (!input_->view().empty()) {
        ASHLAR_TRY(inflate_some());
      } else if (in_member_) {
        return damage("it ends too early");
      } else {
        break;
      }
    }
    return std::size_t{zlib_size(bytes) - stream_.avail_out};
  }

 private:
  Status inflate_some() {
    const std::string_view input = input_->view();
    if (!in_member_ && input[0] == '\0') {  // padding, as gzip(1) accepts it
      input_->consume(1);
      return {};
    }
    stream_.next_in = reinterpret_cast<const Bytef*>(input.data());
    stream_.avail_in = zlib_size(input.size());
    const int code = inflate(&stream_, Z_NO_FLUSH);
    input_->consume(zlib_size(input.size()) - stream_.avail_in);
    in_member_ = code != Z_STREAM_END;
    if (code == Z_STREAM_END) inflateReset(&stream_);
    if (code == Z_OK || code == Z_STREAM_END) return {};
    return damage(stream_.msg != nullptr ? stream_.msg : zError(code));
  }

  Status damage(std::string_view reason) const {
    return Status::invalid_argument(fmt::format(
        "{}: the gzip data is damaged ({}); copy or download the file again", name_, reason));
  }

  const std::unique_ptr<ReadBuffer> input_;
  const std::string name_;
  z_stream stream_{};
  bool in_member_ = false;
};

}  // namespace

ReadBytes gunzip(std::unique_ptr<ReadBuffer> input, std::string name) {
  return [inflater = std::make_shared<Inflater>(std::move(input), std::move(name))](
             char* to, std::size_t bytes) { return inflater->read(to, bytes); };
}

}  // namespace ashlar::tools
