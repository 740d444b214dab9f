// One database of one server that an import reads: its key names, and commands on those keys.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "client/router.h"
#include "tools/import/left_out.h"
#include "tools/migrate/replies.h"
#include "tools/migrate/survey.h"

namespace ashlar::tools::migrate {

// A read whose only key is `key`.
client::Request read_of(std::string_view key, client::Words words);

// Threads: one.
class SourceNode {
 public:
  static Result<std::unique_ptr<SourceNode>> open(const KeySpace& space,
                                                  const client::ConnectionOptions& options,
                                                  LeftOut* left_out);

  const KeySpace& space() const { return space_; }
  // False if the server has closed the connection, as it does with idle ones.
  bool is_usable() const { return connection_->is_usable(); }

  bool has_more_keys() const { return cursor_.has_value(); }
  // The next batch of SCAN, without the keys that another KeySpace covers.
  Result<std::vector<std::string>> scan();
  // In a cluster it follows each key to its present node.
  Result<std::vector<Reply>> pipeline(std::span<const client::Request> requests);

  // Begins to watch one key, on a connection of its own.
  void watch(const std::string& key);
  // Ends the watch. False if the key has changed, or if the server could not watch it.
  bool is_watched_key_unchanged();

  // Fails if the server is a replica that has lost its primary.
  Status check_current() const;

 private:
  SourceNode(KeySpace space, client::ConnectionOptions options, LeftOut* left_out);

  Result<std::vector<std::string>> drop_stranded_keys(std::vector<std::string> names);

  const KeySpace space_;
  const client::ConnectionOptions options_;
  LeftOut* const left_out_;
  std::unique_ptr<client::Connection> connection_;  // never reopened: a restart voids the cursor
  std::unique_ptr<client::Router> router_;          // null unless it is a cluster
  std::unique_ptr<client::Connection> watcher_;
  std::optional<std::string> cursor_ = "0";  // nullopt at the end
};

}  // namespace ashlar::tools::migrate
