#include "api/stored_sample.h"

#include <algorithm>
#include <utility>

#include "api/database_internals.h"
#include "base/key_prefix.h"
#include "document/json_text.h"
#include "filter/filter.h"
#include "filter/path_text.h"
#include "query/suspicions.h"

namespace ashlar {
namespace {

constexpr uint64_t kMaximumSearchedDocuments = 1'000'000;

}  // namespace

std::optional<Snapshot> leave_bound_transaction(const Database& database) {
  if (DatabaseInternals::bound(database) == nullptr) return std::nullopt;
  return database.snapshot();
}

const std::vector<JsonValue>& StoredSample::documents() {
  if (documents_) return *documents_;
  std::vector<JsonValue>& found = documents_.emplace();
  const std::string end =
      call_.update != nullptr ? std::string(call_.key) + '\0' : end_of_prefix(prefix());
  is_whole_ = !read(end, false, &found);
  if (!is_whole_) read(end, true, &found);
  return found;
}

bool StoredSample::read(std::string_view end, bool reverse, std::vector<JsonValue>* found) const {
  const InnerCalls inner;
  const std::optional<Snapshot> outside = leave_bound_transaction(database_);
  const EntryRange entries = database_.range(
      prefix(), end,
      {.reverse = reverse, .limit = kSampledValues, .snapshot = outside ? &*outside : nullptr});
  std::size_t values = 0;
  std::size_t bytes = 0;
  for (const Entry& entry : entries) {
    bytes += entry.value.size();
    if (bytes > kSampledBytes) break;
    ++values;
    if (auto document = parse_json(entry.value); document.ok())
      found->push_back(*std::move(document));
  }
  // The user may not be allowed to list them.
  return entries.status().ok() && (values == kSampledValues || bytes > kSampledBytes);
}

bool StoredSample::may_hold(const FilterNodePtr& filter) const {
  const InnerCalls inner;
  const std::optional<Snapshot> outside = leave_bound_transaction(database_);
  const QueryOptions options{
      .limit = 1, .snapshot = outside ? &*outside : nullptr, .progress = [this](uint64_t seen) {
        const bool is_watched = call_.query != nullptr && call_.query->progress;
        return seen < kMaximumSearchedDocuments && (!is_watched || call_.query->progress(0));
      }};
  return database_.count_where(prefix(), Filter(filter).to_json(), options).value_or(1) > 0;
}

bool StoredSample::has_index_on(const SingularPath& path) const {
  const auto is_path = [&](const IndexField& field) {
    return same_path(parse_path_or_names(field.path).value_or(SingularPath()), path);
  };
  const auto indexes = database_.indexes().value_or(std::vector<IndexInfo>());
  return std::ranges::any_of(indexes, [&](const IndexInfo& index) {
    return prefix().starts_with(index.options.prefix) &&
           std::ranges::any_of(index.options.fields, is_path);
  });
}

}  // namespace ashlar
