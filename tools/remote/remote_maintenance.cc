// RemoteBackend: indexes, statistics, verification and compaction.
#include <algorithm>
#include <utility>

#include "base/try.h"
#include "tools/remote/remote_backend.h"
#include "tools/remote/server_errors.h"
#include "tools/remote/statistics_json.h"

namespace ashlar::tools::remote {
namespace {

// A null reply if the map has no such member.
const Reply& member_of(const Reply& map, std::string_view name) {
  static const Reply kAbsent;
  const Reply* const found = map.find(name);
  return found != nullptr ? *found : kAbsent;
}

uint64_t count_in(const Reply& map, std::string_view name) {
  return static_cast<uint64_t>(member_of(map, name).number);
}

IndexInfo index_of(const Reply& map) {
  IndexInfo index;
  index.name = member_of(map, "name").text;
  for (const IndexState state : {IndexState::kReady, IndexState::kFailed}) {
    if (member_of(map, "state").text == to_string(state)) index.state = state;
  }
  IndexOptions& options = index.options;
  options.prefix = member_of(map, "prefix").text;
  for (const Reply& field : member_of(map, "fields").items) {
    if (field.items.size() != 2) continue;
    options.fields.emplace_back(field.items[0].text).descending = field.items[1].text == "desc";
  }
  options.unique = count_in(map, "unique") != 0;
  options.sparse = count_in(map, "sparse") != 0;
  options.where = member_of(map, "where").text;
  options.collation = member_of(map, "collation").text;
  index.entries = count_in(map, "entries");
  index.documents_done = count_in(map, "documents_done");
  index.documents_total = count_in(map, "documents_total");
  index.message = member_of(map, "message").text;
  return index;
}

void note_if_one_node(const Link& link) {
  if (link.is_cluster())
    link.note("note: this covers only the replicas on one node of the cluster");
}

}  // namespace

Status RemoteBackend::create_index(std::string_view name, const IndexOptions& options) {
  Words words = {"ASH.INDEX", "CREATE",      std::string(name), "PREFIX",         options.prefix,
                 "WHERE",     options.where, "COLLATION",       options.collation};
  for (const IndexField& field : options.fields) {
    words.insert(words.end(), {"FIELD", field.path, field.descending ? "DESC" : "ASC"});
  }
  if (options.unique) words.emplace_back("UNIQUE");
  if (options.sparse) words.emplace_back("SPARSE");
  if (!options.wait) words.emplace_back("NOWAIT");
  return link_->call_alone(long_write(std::move(words))).status();
}

Status RemoteBackend::drop_index(std::string_view name) {
  const Status dropped = link_->call(long_write({"ASH.INDEX", "DROP", std::string(name)})).status();
  const bool is_allowed_here = link_->database() == 0 && !link_->in_transaction();
  return is_allowed_here ? untagged_as(StatusCode::kNotFound, dropped) : dropped;
}

Result<std::vector<IndexInfo>> RemoteBackend::indexes() {
  ASHLAR_TRY_ASSIGN(const Reply reply,
                    link_->call(long_read({"ASH.INDEX", "LIST"}), Link::Scope::kOutside));
  std::vector<IndexInfo> all(reply.items.size());
  std::ranges::transform(reply.items, all.begin(), index_of);
  return all;
}

Result<Statistics> RemoteBackend::statistics() {
  ASHLAR_TRY_ASSIGN(const Reply reply, link_->call({.words = {"ASH.STATS"}, .is_repeatable = true},
                                                   Link::Scope::kOutside));
  Statistics sum;
  for (const Reply& engine : reply.items) ASHLAR_TRY(add_statistics_json(engine.text, &sum));
  note_if_one_node(*link_);
  return sum;
}

Result<VerifyReport> RemoteBackend::verify(const Progress& /*progress*/) {
  ASHLAR_TRY_ASSIGN(const Reply reply,
                    link_->call(long_read({"ASH.VERIFY"}), Link::Scope::kOutside));
  VerifyReport report{
      count_in(reply, "files"), count_in(reply, "bytes"), count_in(reply, "entries"), {}};
  for (const Reply& problem : member_of(reply, "problems").items)
    report.problems.push_back(problem.text);
  note_if_one_node(*link_);
  return report;
}

Status RemoteBackend::compact() {
  ASHLAR_TRY(link_->call(long_write({"ASH.COMPACT"}), Link::Scope::kOutside).status());
  note_if_one_node(*link_);
  return {};
}

}  // namespace ashlar::tools::remote
