// Writes a sorted stream of entries to new tables, and their large values to value files.
#pragma once

#include <memory>
#include <vector>

#include "compaction/job_context.h"
#include "table/table_builder.h"
#include "table/values/value_file.h"

namespace ashlar {

// Unless finish() succeeded and publish() was called by then, the files are removed with the
// object.
//
// Threads: one at a time.
class OutputWriter {
 public:
  struct Output {
    TableSummary summary;
    HugeBuffer image;
    std::size_t tag;  // as given to begin_table()
  };

  // `image_pages`: of tables that are kept in memory; values lie in quick ones.
  // `values`: how they are compressed.
  // `scattered_values`: neighbours of them, in key order, lie in other files.
  OutputWriter(const JobContext& context, PageSize image_pages, Compression values,
               bool scattered_values = false)
      : context_(context),
        image_pages_(image_pages),
        value_compression_(values),
        scattered_values_(scattered_values) {}
  ~OutputWriter();

  PageSize image_pages() const { return image_pages_; }

  // `cache`, unless null, is offered the large values that are added. Not for merges: they have
  // just read each value, which looks as if somebody had asked for it.
  void offer_values_to(ValueCache* cache) { value_cache_ = cache; }

  // Starts a table; `tag` tells the caller later which one it was.
  Status begin_table(std::size_t tag, Compression compression);
  bool table_open() const { return builder_ != nullptr; }
  uint64_t table_bytes() const { return builder_ ? builder_->data_bytes() : 0; }
  // Whether the open table is to be cut before the next key.
  bool wants_cut() const {
    return builder_ && (builder_->is_full() || builder_->data_bytes() >= context_.table_bytes);
  }
  // Of the entries in the open table, which there must be; empty if it has none. Changes with
  // every entry.
  std::string_view last_key() const { return builder_->last_key(); }

  // A value that is large by the context moves to a value file.
  Status add(const EntryView& entry) {
    const bool is_large = entry.value.size() >= context_.large_value_bytes &&
                          entry.kind == EntryKind::kSet && !entry.value_is_pointer;
    return is_large ? add_large(entry) : builder_->add(entry);
  }
  // As add(), for a value that lies where `pointer` says already.
  Status add_pointed(const EntryView& entry, const ValuePointer& pointer);
  // A value file that exists already becomes one of the outputs, in memory as `image` if that is
  // not empty.
  void take_value_file(const ValueFileSummary& summary, HugeBuffer image);
  Status add_range_tombstone(const RangeTombstoneView& tombstone);
  // Ends the open table; one that holds nothing is dropped.
  Status end_table();

  // Ends what is open; all of it, and the folder's entries, are on stable storage then.
  Status finish();
  // Gives up the value files that nothing in the outputs points into. Behind finish().
  void drop_unused_value_files();
  // Opens the files and applies the edit, in which the caller has placed them: the files belong to
  // the database then, or may.
  Status publish(VersionEdit edit);

  const std::vector<Output>& outputs() const { return outputs_; }
  const std::vector<ValueFileSummary>& value_files() const { return value_files_; }
  uint64_t bytes_written() const { return bytes_written_; }

 private:
  void remove_outputs() const;
  Status add_large(const EntryView& entry);
  Result<ValuePointer> write_value(std::string_view key, std::string_view value);
  Status end_value_file();
  // Waits until the file that was written before `next` is on stable storage; null: behind the
  // last.
  Status sync_previous(std::unique_ptr<FileAppender> next);
  Result<VersionSet::Opened> open_outputs();
  void read_ahead(const VersionSet::Opened& opened) const;

  const JobContext& context_;
  const PageSize image_pages_;
  const Compression value_compression_;
  const bool scattered_values_;
  ValueCache* value_cache_ = nullptr;
  std::unique_ptr<TableBuilder> builder_;
  uint64_t table_number_ = 0;
  std::size_t tag_ = 0;
  bool has_range_tombstones_ = false;
  std::unique_ptr<ValueFileBuilder> value_builder_;
  std::vector<Output> outputs_;
  std::vector<ValueFileSummary> value_files_;
  std::vector<HugeBuffer> value_images_;
  std::unique_ptr<FileAppender> unsynced_;  // the last file written, while the next one is
  uint64_t bytes_written_ = 0;
  bool adopted_ = false;
};

}  // namespace ashlar
