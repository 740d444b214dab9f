// A file that appears whole or not at all, or what else a path may lead to: standard output, a
// pipe, a device.
#pragma once

#include <cstdio>
#include <memory>
#include <string>
#include <string_view>

#include "ashlar/result.h"

namespace ashlar::tools {

// What errno says of writing to `name`: kNoSpace or kIoError.
Status write_error(std::string_view name);

// Writes to a new file, PATH.*.part, and renames it at the end; straight to what is no regular
// file, and behind what is there of one that is open already (/dev/stdout). Threads: one.
class OutputFile {
 public:
  // "-" is standard output. kIoError with the system's reason; kInvalidArgument if the path leads
  // to a file of the database in the folder `database`, or of another (tools/io/database_files.h).
  static Result<std::unique_ptr<OutputFile>> open(const std::string& path,
                                                  const std::string& database);
  // Removes what was written unless finish() succeeded.
  ~OutputFile();
  OutputFile(const OutputFile&) = delete;
  OutputFile& operator=(const OutputFile&) = delete;

  Status write(std::string_view bytes);
  // Returns when the file has its name and is on stable storage.
  Status finish();

 private:
  OutputFile(std::FILE* file, std::string path, std::string part);

  std::FILE* file_;
  std::string path_;
  std::string part_;  // what is written to until then; empty: path_ itself
};

}  // namespace ashlar::tools
