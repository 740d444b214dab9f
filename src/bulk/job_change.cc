#include "bulk/job_change.h"

#include <algorithm>

#include "api/checked_calls.h"
#include "api/database_internals.h"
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

Status JobChange::check(const Database& database) const {
  const QueryOptions options;
  const QueryCall call{update_ ? QueryCall::Kind::kUpdate : QueryCall::Kind::kDelete, prefix_,
                       filter_, &options, update_ ? *update_ : std::string_view()};
  return check_call(call, api::probe_of(DatabaseInternals::backend(database), nullptr));
}

JobRecord JobChange::new_record(uint64_t run) const {
  const auto join = [this](const auto& show) {
    return (update_ ? "update " : "delete ") + (prefix_.empty() ? "\"\"" : show(prefix_)) +
           " where " + (filter_.empty() ? "true" : show(filter_)) +
           (update_ ? " " + show(*update_) : "");
  };
  JobRecord record{run, definition_, join(described)};
  if (std::string command = join(std::identity()); update_ && command != record.description)
    record.command = std::move(command);
  return record;
}

// The arguments may contain the separators, so the definition tells which split is the right one.
std::optional<JobChange> JobChange::of_record(const JobRecord& record) {
  constexpr std::string_view kVerb = "update ";
  constexpr std::string_view kWhere = " where ";
  constexpr std::size_t kEnd = std::string_view::npos;
  std::string_view text = record.command.empty() ? record.description : record.command;
  if (!text.starts_with(kVerb)) return std::nullopt;
  text.remove_prefix(kVerb.size());
  for (std::size_t end = text.find(kWhere); end != kEnd; end = text.find(kWhere, end + 1)) {
    const std::string_view prefix = text.substr(0, end);
    const std::string_view rest = text.substr(end + kWhere.size());
    for (std::size_t at = rest.find(' '); at != kEnd; at = rest.find(' ', at + 1)) {
      if (rest.substr(std::min(rest.size(), rest.find_first_not_of(" \t\r\n", at)), 1) != "{")
        continue;
      JobChange change(prefix == "\"\"" ? "" : prefix, rest.substr(0, at), rest.substr(at + 1));
      if (change.prepare().ok() && change.definition() == record.definition) return change;
    }
  }
  return std::nullopt;
}

DocumentRange JobChange::find_after(const Database& database, const std::string& from,
                                    QueryOptions options,
                                    const std::function<bool()>& keep_going) const {
  // This token asks for the order of the keys, in which no update can move a document.
  options.after = ResumePoint{fingerprint_, {}, 0, {}, from}.to_text();
  options.progress = [&](uint64_t /*looked_at*/) { return keep_going(); };
  return database.find(prefix_, filter_, options);
}

Result<KeyPage> JobChange::find_page(const Database& database, const std::string& from,
                                     std::size_t maximum_keys,
                                     const std::function<bool()>& keep_going) const {
  const DocumentRange found =
      find_after(database, from, {.limit = maximum_keys, .keys_only = true}, keep_going);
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
