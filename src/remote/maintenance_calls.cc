// Indexes, statistics, verification and compaction.
#include <algorithm>
#include <utility>

#include "base/try.h"
#include "remote/calls.h"
#include "remote/statistics_json.h"

namespace ashlar::remote {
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

Status create_index(Link& link, const Call& call) {
  const IndexOptions& options = *call.index;
  Words words = {"ASH.INDEX",   "CREATE",       std::string(call.key),
                 "PREFIX",      options.prefix, "WHERE",
                 options.where, "COLLATION",    options.collation};
  for (const IndexField& field : options.fields) {
    words.insert(words.end(), {"FIELD", field.path, field.descending ? "DESC" : "ASC"});
  }
  if (options.unique) words.emplace_back("UNIQUE");
  if (options.sparse) words.emplace_back("SPARSE");
  if (!options.wait) words.emplace_back("NOWAIT");
  return link.call(long_write(std::move(words))).status();
}

Status drop_index(Link& link, const Call& call) {
  return link.call(long_write({"ASH.INDEX", "DROP", std::string(call.key)})).status();
}

Result<std::vector<IndexInfo>> list_indexes(Link& link) {
  ASHLAR_TRY_ASSIGN(const Reply reply, link.call(long_read({"ASH.INDEX", "LIST"})));
  return indexes_in(reply);
}

std::vector<IndexInfo> indexes_in(const Reply& reply) {
  std::vector<IndexInfo> all(reply.items.size());
  std::ranges::transform(reply.items, all.begin(), index_of);
  return all;
}

Result<Statistics> read_statistics(Link& link) {
  ASHLAR_TRY_ASSIGN(const Reply reply, link.call({.words = {"ASH.STATS"}, .is_repeatable = true}));
  Statistics sum;
  for (const Reply& engine : reply.items) ASHLAR_TRY(add_statistics_json(engine.text, &sum));
  note_if_one_node(link);
  return sum;
}

Result<uint64_t> size_of_range(Link& link, const Call& call) {
  Words words = {"ASH.SIZE", std::string(call.key), std::string(call.value)};
  ASHLAR_TRY_ASSIGN(const Reply reply, link.call(long_read(std::move(words))));
  return static_cast<uint64_t>(reply.number);
}

Result<VerifyReport> verify(Link& link) {
  ASHLAR_TRY_ASSIGN(const Reply reply, link.call(long_read({"ASH.VERIFY"})));
  VerifyReport report{
      count_in(reply, "files"), count_in(reply, "bytes"), count_in(reply, "entries"), {}};
  for (const Reply& problem : member_of(reply, "problems").items)
    report.problems.push_back(problem.text);
  note_if_one_node(link);
  return report;
}

Status compact(Link& link) {
  ASHLAR_TRY(link.check_writable());
  ASHLAR_TRY(link.call(long_read({"ASH.COMPACT"})).status());  // it is safe to repeat
  note_if_one_node(link);
  return {};
}

Status sync_log(Link& link) {
  if (link.is_cluster()) return {};  // a quorum has synced each acknowledged write
  return link.call(long_read({"WAITAOF", "1", "0", "0"})).status();
}

}  // namespace ashlar::remote
