// A file that appears whole or not at all, or what else a path may lead to: standard output, a
// pipe, a device.
#pragma once

#include <cstdio>
#include <memory>
#include <string>
#include <string_view>

#include "ashlar/result.h"
#include "tools/output/gzip_writer.h"

namespace ashlar::tools {

// What errno says of writing to `name`: kNoSpace or kIoError.
Status write_error(std::string_view name);

// Writes to a new file, PATH.*.part, and renames it at the end; straight to what is no regular
// file, and behind what is there of one that is open already (/dev/stdout). Threads: one.
class OutputFile {
 public:
  // "-" is standard output. kIoError with the system's reason; kInvalidArgument if the path leads
  // to a file of the database in the folder `database`, or of another
  // (tools/output/database_files.h).
  static Result<std::unique_ptr<OutputFile>> open(const std::string& path,
                                                  const std::string& database);
  // Removes what was written unless finish() succeeded.
  ~OutputFile();
  OutputFile(const OutputFile&) = delete;
  OutputFile& operator=(const OutputFile&) = delete;

  bool is_terminal() const { return terminal_; }
  // Whether the path gets nothing before finish().
  bool is_staged() const { return !part_.empty(); }
  // Writes gzip. Call it before the first write().
  void compress() { gzip_ = std::make_unique<GzipWriter>(); }
  // Makes one JSON array of the lines, each of which must be a JSON value. Call it before the first
  // write().
  void make_array() { separator_ = kArrayStart; }

  // For a terminal, characters are escaped as in JSON (escape_controls()). After a failure, every
  // later write() and finish() return it too.
  Status write(std::string_view bytes);
  // Returns when the file has its name and is on stable storage.
  Status finish();

 private:
  OutputFile(std::FILE* file, std::string path, std::string part);

  static constexpr std::string_view kArrayStart = "[\n";

  Status encode(std::string_view bytes);
  Status put(std::string_view bytes);

  std::FILE* file_;
  bool terminal_;
  std::unique_ptr<GzipWriter> gzip_;
  // Of an array: what precedes the next line, and whether a line has begun.
  std::string_view separator_;
  bool is_in_line_ = false;
  Status failure_;
  std::string path_;
  std::string part_;  // what is written to until then; empty: path_ itself
};

}  // namespace ashlar::tools
