// What a job does to documents: finding their keys in order, and changing some of them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "ashlar/database.h"
#include "bulk/job_record.h"

namespace ashlar::bulk {

using Keys = std::span<const std::string>;

// The ascending keys of the documents after `from` that matched when they were looked at.
struct KeyPage {
  std::string from{};
  std::vector<std::string> keys{};
  bool is_last = false;
};

Keys keys_after(Keys keys, const std::string& position);

// Threads: any, after prepare().
class JobChange {
 public:
  JobChange(std::string_view prefix, std::string_view filter,
            std::optional<std::string_view> update)
      : prefix_(prefix), filter_(filter), update_(update) {}

  // The prepared update of a job; nullopt for a deletion, and if the record lacks the arguments.
  static std::optional<JobChange> of_record(const JobRecord& record);

  // Checks the arguments. It comes before all other calls.
  Status prepare();
  // The warnings and refusals of update_where() and delete_where().
  Status check(const Database& database) const;
  // The same for other spellings of the filter, and other white space in the update.
  uint64_t definition() const { return definition_; }
  // For a job that starts now.
  JobRecord new_record(uint64_t run) const;
  const std::string& prefix() const { return prefix_; }
  const std::string& filter() const { return filter_; }
  const std::optional<std::string>& update() const { return update_; }
  std::string_view verb() const { return update_ ? "updated" : "deleted"; }

  // The matches after the key `from`, in the order of their keys.
  DocumentRange find_after(const Database& database, const std::string& from, QueryOptions options,
                           const std::function<bool()>& keep_going) const;
  Result<KeyPage> find_page(const Database& database, const std::string& from,
                            std::size_t maximum_keys,
                            const std::function<bool()>& keep_going) const;
  // Changes those that still match, and returns their number.
  Result<uint64_t> apply(Transaction& transaction, Keys keys) const;

 private:
  const std::string prefix_;
  const std::string filter_;
  const std::optional<std::string> update_;
  uint64_t fingerprint_ = 0;  // for resume tokens
  uint64_t definition_ = 0;
};

}  // namespace ashlar::bulk
