// Entries from JSON Lines into a database, in batches.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "ashlar/database.h"
#include "tools/io/input_file.h"
#include "tools/io/json_lines.h"
#include "tools/io/server_key_importer.h"

namespace ashlar::tools {

struct ImportOptions {
  uint64_t batch_entries = 1000;  // written in one step
  bool skip_bad = false;          // go on behind a bad line
  bool check_only = false;        // write nothing
};

struct ImportReport {
  uint64_t lines = 0;
  uint64_t imported = 0;  // written, and as durable as the database's setting says
  uint64_t expired = 0;   // left out: they had expired already
  uint64_t bad = 0;
  uint64_t unqueryable = 0;  // imported, and JSON, but not documents to queries and indexes
};

// Reads a file once. Lives on the caller's stack. Threads: one.
class Importer {
 public:
  // Told of a bad line and of the first unqueryable one, and after each batch.
  using OnBadLine = std::function<void(const std::string& message)>;
  using OnProgress = std::function<void(const ImportReport& report)>;

  // `db` may be null if options.check_only.
  Importer(Database* db, InputFile& input, const ImportOptions& options, OnBadLine on_bad_line);

  // Blank lines are passed over. The first bad line ends it, unless they are skipped, with
  // "NAME, line L, column C: reason". Everything before that line is written in any case; report()
  // says how much that is.
  //   kInvalidArgument  it is no entry.
  //   kTooLarge         its key, its value or what an index makes of it is.
  //   kDuplicate        a unique index has its values already.
  Status run(const OnProgress& on_progress);
  const ImportReport& report() const { return report_; }

 private:
  Status import_line(const std::string& line);
  // Counts and reports a bad line; ok if they are skipped.
  Status refuse(uint64_t line, const Status& problem);
  void warn_if_unqueryable(std::string_view value);
  // Writes the batch first if the entry makes it too large.
  Status add(const JsonLine& entry);
  Status add_server_key(const JsonLine& entry);
  // Refuses the unfinished collection, at the last of its lines.
  Status abandon_collection();
  // At most one of batch_ and server_keys_ has entries, so that lines take effect in their order.
  Status write_batch();
  // `lines` has the number of each entry's line. In two parts if it is refused as a whole, and so
  // on to the entry that is at fault: what the engine and indexes add or find is not known before.
  Status write(const Batch& batch, const uint64_t* lines);

  Database* const db_;
  InputFile& input_;
  const ImportOptions options_;
  const OnBadLine on_bad_line_;
  const uint64_t most_batch_bytes_;
  ImportReport report_;
  Batch batch_;
  std::vector<uint64_t> batch_lines_;
  uint64_t batch_bytes_ = 0;
  ServerKeyImporter server_keys_;
  uint64_t server_key_line_ = 0;  // the last that it was given
};

}  // namespace ashlar::tools
