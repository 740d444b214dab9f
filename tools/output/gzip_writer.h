// Compresses a stream of bytes into the gzip format (RFC 1952).
#pragma once

#include <memory>
#include <string>
#include <string_view>

struct z_stream_s;

namespace ashlar::tools {

// Threads: one.
class GzipWriter {
 public:
  // Throws std::bad_alloc.
  GzipWriter();
  ~GzipWriter();
  GzipWriter(const GzipWriter&) = delete;
  GzipWriter& operator=(const GzipWriter&) = delete;

  // Returns the compressed bytes that are ready, which are valid until the next call. `is_last`
  // ends the stream.
  std::string_view compress(std::string_view bytes, bool is_last);

 private:
  std::unique_ptr<z_stream_s> stream_;
  std::string block_;
  std::string ready_;
};

}  // namespace ashlar::tools
