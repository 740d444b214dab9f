// The Dataset of a running Redis, Valkey or Ashlar, or of a cluster of them.
#pragma once

#include <map>
#include <memory>

#include "tools/migrate/dataset.h"

namespace ashlar::tools::migrate {

// It sends only read commands. Errors are those of survey_source() and KeyReader.
class ServerDataset final : public Dataset {
 public:
  // It covers only the URL's database if that names one. `on_note` gets the same notes repeatedly.
  ServerDataset(client::Url url, client::ConnectionOptions options, bool allows_stale,
                OnNote on_note);

  // Also kInvalidArgument if the user may not run INFO.
  Result<Overview> inspect() override;
  Scan scan(int database) override;
  Status read(int database, std::span<const std::string> names, const Visit& visit) override;
  Result<Names> find_missing(int database, Names names) override;
  Result<std::string> read_range(redis::Key key, uint64_t offset, uint64_t bytes) override;
  Result<KeyCount> count() override;

  // From now on inspect() fails with kBusy for a replica, unless stale data is allowed: a quiet
  // replica may still lack any number of writes.
  void require_primary() { needs_primary_ = !allows_stale_; }

  const client::Url& url() const { return url_; }
  const client::ConnectionOptions& options() const { return options_; }
  // As of the last inspect().
  const ServerObjects& objects() const { return objects_; }
  // Adds to `lines` what cannot be read for any reason, and returns the number of such keys.
  uint64_t describe_left_out(std::vector<std::string>* lines) const;

 private:
  struct Reader {
    std::unique_ptr<SourceNode> node;
    std::unique_ptr<KeyReader> keys;
  };

  Status describe_server(const client::Url& server, Overview* overview) const;
  // Drops the database's connections if `use` fails.
  Status with_reader(int database, const std::function<Status(Reader& reader)>& use);

  const client::Url url_;
  const client::ConnectionOptions options_;
  const bool allows_stale_;
  bool needs_primary_ = false;
  const OnNote on_note_;
  Survey survey_;
  ServerObjects objects_;
  LeftOut unsurveyed_;
  LeftOut unscanned_;
  std::map<int, Reader> readers_;
};

}  // namespace ashlar::tools::migrate
