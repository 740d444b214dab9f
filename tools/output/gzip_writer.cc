#include "tools/output/gzip_writer.h"

#include <zlib.h>

#include <algorithm>
#include <new>

namespace ashlar::tools {
namespace {

constexpr std::size_t kGzipBlockBytes = std::size_t{64} << 10;

}  // namespace

GzipWriter::GzipWriter() : stream_(std::make_unique<z_stream>()), block_(kGzipBlockBytes, '\0') {
  constexpr int kGzipWindow = MAX_WBITS + 16;
  constexpr int kMemoryLevel = 8;  // zlib's default
  if (deflateInit2(stream_.get(), Z_DEFAULT_COMPRESSION, Z_DEFLATED, kGzipWindow, kMemoryLevel,
                   Z_DEFAULT_STRATEGY) != Z_OK) {
    throw std::bad_alloc();
  }
}

GzipWriter::~GzipWriter() {
  deflateEnd(stream_.get());
}

std::string_view GzipWriter::compress(std::string_view bytes, bool is_last) {
  ready_.clear();
  do {
    const std::size_t taken = std::min(bytes.size(), kGzipBlockBytes);
    stream_->next_in = reinterpret_cast<const Bytef*>(bytes.data());
    stream_->avail_in = static_cast<uInt>(taken);
    bytes.remove_prefix(taken);
    do {
      stream_->next_out = reinterpret_cast<Bytef*>(block_.data());
      stream_->avail_out = kGzipBlockBytes;
      deflate(stream_.get(), is_last && bytes.empty() ? Z_FINISH : Z_NO_FLUSH);
      ready_.append(block_, 0, kGzipBlockBytes - stream_->avail_out);
    } while (stream_->avail_out == 0);
  } while (!bytes.empty());
  return ready_;
}

}  // namespace ashlar::tools
