// Entries from a file into a database, in batches.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "tools/backend/backend.h"
#include "tools/format/json_lines.h"
#include "tools/import/entry_source.h"
#include "tools/import/key_numbers.h"
#include "tools/import/repeated_keys.h"
#include "tools/import/server_key_importer.h"

namespace ashlar::tools {

struct ImportOptions {
  uint64_t batch_entries = 1000;  // written in one step
  bool skip_bad = false;          // go on behind a bad line
  bool check_only = false;        // write nothing
  bool syncs = true;              // end with everything on stable storage
  bool in_transaction = false;    // the thread has one open
};

struct ImportReport {
  uint64_t imported = 0;  // written, and as durable as the database's setting says
  uint64_t expired = 0;   // left out: they had expired already
  uint64_t bad = 0;
  bool lacks_parts = false;  // as LeftOut::has_parts()
  uint64_t unqueryable = 0;  // imported, and JSON, but not documents to queries and indexes
  uint64_t replaced = 0;     // imported over an earlier line with the same key
  uint64_t overwritten = 0;  // imported over an older entry; counted if the source makes keys
  // One of the lines that replaced another, and its key; 0 if none is known.
  uint64_t replacing_line = 0;
  std::string replaced_key;
  // Empty if no document was numbered.
  std::string first_numbered_key;
  std::string last_numbered_key;
};

// Reads a file once. Lives on the caller's stack. Threads: one.
class Importer {
 public:
  // Called once the first entry is to be stored, so that a refused file creates no database.
  using OpenDatabase = std::function<Result<Backend*>()>;
  // Called after each batch.
  using OnProgress = std::function<void(const ImportReport& report)>;

  // `name` is the file's. `on_note` is told of skipped lines and of the first unqueryable one.
  Importer(OpenDatabase open_database, EntrySource& source, std::string name,
           const ImportOptions& options, OnNote on_note);

  // Blank lines are passed over. The first bad line ends it, unless they are skipped, with
  // "NAME, line L, column C: reason". Everything before that line is written in any case; report()
  // says how much that is.
  //   kInvalidArgument  it is no entry.
  //   kTooLarge         its key, its value or what an index makes of it is.
  //   kDuplicate        a unique index has its values already.
  Status run(const OnProgress& on_progress);
  const ImportReport& report() const { return report_; }

 private:
  Status import_all(const OnProgress& on_progress);
  Status import_entry(const SourceEntry& read);
  // Appends the next number to the prefix in `key`.
  Status number_key(std::string* key);
  Status open_database();
  // Syncs and flushes what was written, and completes the report.
  Status finish();
  // `existed`: whether the database had the key before this line's batch.
  void count_key(std::string_view key, int database, uint64_t line, bool existed);
  // Counts and reports a bad line; ok if they are skipped.
  Status refuse(uint64_t line, const Status& problem);
  // The same for a key that the database refuses, unless the source takes that over.
  Status refuse_key(redis::Key key, uint64_t line, const Status& problem);
  void warn_if_unqueryable(const JsonLine& entry);
  // Writes the batch first if the entry makes it too large.
  Status add(const JsonLine& entry);
  Status add_server_key(const JsonLine& entry);
  // Refuses the unfinished collection, at the last of its lines.
  Status abandon_collection();
  // Where keys may repeat, at most one of batch_ and server_keys_ has entries, so that lines take
  // effect in their order.
  Status write_batch();
  // `lines` has the number of each entry's line. In two parts if it is refused as a whole, and so
  // on to the entry that is at fault: what the engine and indexes add or find is not known before.
  Status write(const Batch& batch, const uint64_t* lines);
  Status overwrite(const Batch& batch, const uint64_t* lines);
  // Entries whose numbers another client has taken return to batch_ with new ones.
  Status insert_numbered(const Batch& batch, const uint64_t* lines);

  const OpenDatabase open_database_;
  Backend* db_ = nullptr;
  EntrySource& source_;
  const std::string name_;
  const ImportOptions options_;
  const OnNote on_note_;
  uint64_t most_batch_bytes_;
  uint64_t line_ = 0;  // of the entry in hand
  uint64_t added_bytes_ = 0;
  RepeatedKeys keys_;
  std::optional<KeyNumbers> numbers_;
  bool counts_overwritten_ = false;
  ImportReport report_;
  Batch batch_;
  std::vector<uint64_t> batch_lines_;
  uint64_t batch_bytes_ = 0;
  ServerKeyImporter server_keys_;
  uint64_t server_key_line_ = 0;  // the last that it was given
};

}  // namespace ashlar::tools
