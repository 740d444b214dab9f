// A file of consecutive commits in a backup folder. docs/internals/FORMAT.md has the bytes.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "env/env.h"
#include "version/history.h"

namespace ashlar {

// What the file's name says. Its commits lead from one state to another, and have the epoch of the
// second. A file without commits starts a chain. A merged file is the concatenation of consecutive
// files, and only its last commits are sure to have that epoch.
struct CommitFile {
  static std::optional<CommitFile> parse(std::string_view name);
  std::string name() const;

  uint64_t first_number() const { return merged_from != 0 ? merged_from : number; }
  bool covers(const CommitFile& other) const {
    return merged_from != 0 && merged_from <= other.first_number() && other.number <= number;
  }
  bool starts_chain() const { return from == to; }
  bool continues(const CommitFile& previous) const {
    return first_number() == previous.number + 1 && from == previous.to && !starts_chain();
  }
  // Whether its commits pass through that state.
  bool holds(const Position& state) const {
    return state == from || (state.epoch == to.epoch && from.sequence <= state.sequence &&
                             state.sequence <= to.sequence);
  }

  uint64_t number = 0;    // counts the files of one database, from 1
  uint64_t until_us = 0;  // no later file has an older commit
  Position from{};
  Position to{};
  uint64_t merged_from = 0;  // the number of a merged file's first part; `number` is its last's
  uint32_t cksum = 0;        // of a merged file, as cksum(1) prints it: for an upload script
};

// Threads: one at a time. After an error it is of no more use.
class CommitFileWriter {
 public:
  CommitFileWriter(std::unique_ptr<File> file, const Position& from);

  // A huge value of the next commit.
  Status add_value(std::string_view value);
  Status add_commit(std::string_view operations);
  // Ends the file, which must then get that name, and syncs it.
  Status finish(const CommitFile& file);
  uint64_t bytes() const { return written_ + buffer_.size(); }

 private:
  Status add(char kind, std::string_view payload);
  Status write(std::string_view bytes);

  std::unique_ptr<File> file_;
  std::string buffer_;
  uint64_t written_ = 0;
  uint32_t checksum_;
};

// `values` are those of the operations that have a value pointer, in their order. The operations
// have not been decoded yet.
using VisitCommit = std::function<Status(SequenceNumber sequence, std::string_view operations,
                                         std::span<const std::string> values)>;

// Visits each commit once its checksum is verified. The first error of `visit` is returned.
//   kCorruption  the file is damaged, cut off, or not the one that its name says.
Status read_commit_file(Env& env, const std::string& path, const CommitFile& file,
                        const VisitCommit& visit);
Status check_commit_file(Env& env, const std::string& path, const CommitFile& file);

}  // namespace ashlar
