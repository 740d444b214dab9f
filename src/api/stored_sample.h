// Reads the documents by which a warning is confirmed or dropped.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "ashlar/database.h"
#include "filter/filter_node.h"
#include "txn/delegate.h"

namespace ashlar {

// Empty unless the thread has a bound transaction, whose reads a check must not add to.
std::optional<Snapshot> leave_bound_transaction(const Database& database);

// The first and last documents that a call can reach, read on first use and outside any
// transaction. Keys often rise with time, so these tend to be the oldest and the newest.
//
// Ownership: refers to the database and the call, which must outlive it.
// Threads:   one.
class StoredSample {
 public:
  StoredSample(const Database& database, const rpc::Call& call)
      : database_(database), call_(call) {}

  std::string_view prefix() const {
    return call_.index != nullptr ? std::string_view(call_.index->prefix) : call_.key;
  }
  const std::vector<JsonValue>& documents();
  // Whether documents() has returned all that there are.
  bool is_whole() const { return is_whole_; }
  // False if the times in their texts all have one form. It parses no document.
  bool may_mix_time_forms() const;
  // Queries all documents. True if one matches, or if the query fails or takes too much work.
  bool may_hold(const FilterNodePtr& filter) const;
  bool has_index_on(const SingularPath& path) const;

 private:
  using Visitor = std::function<void(std::string_view value)>;

  // Both return whether they have left out values.
  bool read(const Visitor& visit) const;
  bool read_one_end(bool reverse, const Visitor& visit) const;

  const Database& database_;
  const rpc::Call& call_;
  std::optional<std::vector<JsonValue>> documents_;
  bool is_whole_ = true;
};

}  // namespace ashlar
