#include "api/stored_sample.h"

#include <algorithm>
#include <utility>

#include "api/database_internals.h"
#include "base/key_prefix.h"
#include "document/json_text.h"
#include "filter/filter.h"
#include "filter/path_text.h"
#include "query/suspicions.h"
#include "query/time_forms.h"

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
  is_whole_ = !read([&](std::string_view value) {
    if (auto document = parse_json(value); document.ok()) found.push_back(*std::move(document));
  });
  return found;
}

bool StoredSample::may_mix_time_forms() const {
  std::string form;
  bool is_mixed = false;
  read([&](std::string_view value) { is_mixed = is_mixed || !has_only_time_form(value, &form); });
  return is_mixed;
}

bool StoredSample::read(const Visitor& visit) const {
  const bool has_more = read_one_end(false, visit);
  if (has_more) read_one_end(true, visit);
  return has_more;
}

bool StoredSample::read_one_end(bool reverse, const Visitor& visit) const {
  const InnerCalls inner;
  const std::string end =
      call_.update != nullptr ? std::string(call_.key) + '\0' : end_of_prefix(prefix());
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
    visit(entry.value);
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
