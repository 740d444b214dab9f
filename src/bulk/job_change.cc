#include "bulk/job_change.h"

#include <algorithm>

#include "base/hash.h"
#include "base/try.h"
#include "document/json_text.h"
#include "document/utf8.h"
#include "query/listed_keys.h"
#include "query/query_spec.h"
#include "query/update_text.h"

namespace ashlar::bulk {
namespace {

// A page of longer keys has fewer of them.
constexpr std::size_t kPageBytesPerKey = 40;
constexpr std::size_t kMaximumDescribedBytes = 200;

std::string described(std::string_view text) {
  return utf8_or_printable(text.substr(0, kMaximumDescribedBytes)) +
         (text.size() > kMaximumDescribedBytes ? "…" : "");
}

}  // namespace

Keys keys_after(Keys keys, const std::string& position) {
  return {std::ranges::upper_bound(keys, position), keys.end()};
}

Status JobChange::prepare() {
  ASHLAR_TRY_ASSIGN(const QuerySpec spec, QuerySpec::make(prefix_, filter_, {}));
  fingerprint_ = spec.fingerprint();
  std::string text = std::to_string(fingerprint_);
  if (update_) {
    ASHLAR_TRY(parse_update(*update_).status());
    ASHLAR_TRY_ASSIGN(const JsonValue update, parse_json(*update_));
    append_json(update, &text);
  }
  definition_ = hash_key(text) >> 1U;
  return {};
}

std::string JobChange::description() const {
  return (update_ ? "update " : "delete ") + (prefix_.empty() ? "\"\"" : described(prefix_)) +
         " where " + (filter_.empty() ? "true" : described(filter_)) +
         (update_ ? " " + described(*update_) : "");
}

Result<KeyPage> JobChange::find_page(const Database& database, const std::string& from,
                                     std::size_t maximum_keys,
                                     const std::function<bool()>& keep_going) const {
  // This token asks for the order of the keys, in which no update can move a document.
  const ResumePoint point{fingerprint_, {}, 0, {}, from};
  const QueryOptions options{.limit = maximum_keys,
                             .keys_only = true,
                             .after = point.to_text(),
                             .progress = [&](uint64_t /*looked_at*/) { return keep_going(); }};
  const DocumentRange found = database.find(prefix_, filter_, options);
  KeyPage page{from};
  std::size_t bytes = 0;
  for (const Entry& entry : found) {
    bytes += page.keys.emplace_back(entry.key).size();
    if (bytes > maximum_keys * kPageBytesPerKey) return page;
  }
  // The keys before a failure are good. If it lasts, the next page reports it.
  if (page.keys.empty()) ASHLAR_TRY(found.status());
  page.is_last = found.status().ok() && page.keys.size() < maximum_keys;
  return page;
}

Result<uint64_t> JobChange::apply(Transaction& transaction, Keys keys) const {
  const QueryOptions options{.after = token_of_keys(keys)};
  return update_ ? transaction.update_where(prefix_, filter_, *update_, options)
                 : transaction.delete_where(prefix_, filter_, options);
}

}  // namespace ashlar::bulk
