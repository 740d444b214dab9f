// A running Redis or Valkey as the source of an import. IMPORT.md describes the behaviour.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/connection.h"
#include "net/tls.h"
#include "tools/import/entry_source.h"
#include "tools/import/left_out.h"
#include "tools/migrate/key_count.h"
#include "tools/migrate/key_reader.h"
#include "tools/migrate/survey.h"

namespace ashlar::tools::migrate {

// The parts of a collection are handed out only once all of it has been read.
//
// Threads: one.
class RedisSource final : public EntrySource {
 public:
  struct Options {
    client::Url url;
    std::shared_ptr<const net::TlsContext> tls;
    std::string key_prefix;
    bool allows_stale = false;  // a replica without a link to its primary
    // Of a key that SCAN lists twice, either copy may be stored last.
    bool allows_any_order = false;
    OnNote on_note;
    // `total` is the number of keys at the start.
    std::function<void(uint64_t done, uint64_t total)> on_progress;
  };

  // Errors are those of survey_source().
  static Result<std::unique_ptr<RedisSource>> open(Options options);
  explicit RedisSource(Options options);

  // Also fails if there were keys and none could be read, so that no empty database is created.
  Result<bool> next(SourceEntry* read) override;
  bool makes_keys() const override { return false; }
  bool has_distinct_keys() const override { return options_.allows_any_order; }
  bool leave_out(redis::Key key, const Status& problem) override;

  const LeftOut* left_out() const override { return &left_out_; }
  std::vector<IndexInfo> indexes() const override { return indexes_; }

 private:
  // Into copy_, which is null at the end.
  Status read_key();
  Status step() const;
  // Notes the keys that the source has counted before and after the copy, but has not listed.
  Status check_key_count();
  Status take_entry(JsonLine* entry);

  const Options options_;
  client::ConnectionOptions connection_options_;
  LeftOut left_out_;
  Survey survey_;
  std::vector<std::string> libraries_;  // handed out after the keys
  std::vector<IndexInfo> indexes_;
  std::size_t next_key_space_ = 0;
  int database_ = 0;
  std::unique_ptr<SourceNode> node_;
  std::unique_ptr<KeyReader> reader_;
  std::unique_ptr<CopiedKey> copy_;
  uint64_t offset_ = 0;  // the elements of copy_ that were handed out
  uint64_t read_keys_ = 0;
  uint64_t expiring_keys_ = 0;  // of those
  KeyCount first_count_;
  uint64_t total_keys_ = 0;
  uint64_t unsurveyed_keys_ = 0;  // in databases that are left out
  bool has_read_all_keys_ = false;
};

}  // namespace ashlar::tools::migrate
