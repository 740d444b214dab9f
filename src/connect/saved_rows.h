// The rest of a guest's range or query, which a closing holder leaves in the folder.
#pragma once

#include <memory>
#include <string>

#include "connect/call.h"
#include "connect/rendezvous.h"
#include "env/env.h"

namespace ashlar::sharing {

// A record is the number of rows before its page and the page's length, in eight bytes each, and
// then the page as it would be sent. The file is never synced: it is of no use after its guest.
//
// Threads: one at a time.
class SavedRows {
 public:
  static std::string path_of(const Rendezvous& place, uint64_t session, uint64_t cursor);
  // Removes the files of guests that have ended.
  static void remove_orphans(const Rendezvous& place);
  // Null if the file cannot be opened.
  static std::unique_ptr<SavedRows> open(const std::string& path, OpenMode mode);
  explicit SavedRows(std::unique_ptr<File> file) : file_(std::move(file)) {}

  Status append(uint64_t rows_before, Page page);
  uint64_t appended_bytes() const { return end_; }
  // Reads forward only. kAborted unless a page begins exactly there, so no row is missed.
  Result<Page> read(uint64_t rows_before);

 private:
  Result<Page> find(uint64_t rows_before);

  const std::unique_ptr<File> file_;
  uint64_t next_ = 0;
  uint64_t end_ = 0;
};

uint64_t count_rows(const Page& page);

}  // namespace ashlar::sharing
