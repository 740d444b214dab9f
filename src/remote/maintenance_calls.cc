// Indexes, statistics, verification and compaction.
#include <algorithm>
#include <utility>

#include "base/try.h"
#include "base/wait_limit.h"
#include "remote/link_backend.h"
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

Status needs_folder(const std::string& call, const std::string& advice = {}) {
  return Status::unsupported(call + " needs the database's folder, not a server" + advice);
}

Status change_index(Link& link, Words words) {
  Status changed = link.call(long_write(std::move(words))).status();
  // With time left the server has not fallen silent, so another attempt may get an answer.
  const bool is_lost = changed.is(StatusCode::kUncertain) && WaitLimit::left().count() > 0 &&
                       !CallScope::is_interrupted();
  return is_lost ? Status(changed.code(), StatusSubcode::kReplyLost, std::string(changed.message()))
                 : changed;
}

}  // namespace

Status LinkBackend::create_index(Bytes name, const IndexOptions& options) {
  Words words = {"ASH.INDEX", "CREATE",      std::string(name), "PREFIX",         options.prefix,
                 "WHERE",     options.where, "COLLATION",       options.collation};
  for (const IndexField& field : options.fields) {
    words.insert(words.end(), {"FIELD", field.path, field.descending ? "DESC" : "ASC"});
  }
  if (options.unique) words.emplace_back("UNIQUE");
  if (options.sparse) words.emplace_back("SPARSE");
  if (!options.wait) words.emplace_back("NOWAIT");
  return change_index(*link_, std::move(words));
}

Status LinkBackend::drop_index(Bytes name) {
  return change_index(*link_, {"ASH.INDEX", "DROP", std::string(name)});
}

Status LinkBackend::rebuild_index(Bytes name) {
  return change_index(*link_, {"ASH.INDEX", "REBUILD", std::string(name)});
}

Result<std::vector<IndexInfo>> LinkBackend::indexes() {
  ASHLAR_TRY_ASSIGN(const Reply reply, link_->call(long_read({"ASH.INDEX", "LIST"})));
  return indexes_in(reply);
}

std::vector<IndexInfo> indexes_in(const Reply& reply) {
  std::vector<IndexInfo> all(reply.items.size());
  std::ranges::transform(reply.items, all.begin(), index_of);
  return all;
}

Result<Statistics> LinkBackend::statistics() {
  ASHLAR_TRY_ASSIGN(const Reply reply,
                    link_->call({.words = {"ASH.STATS"}, .is_repeatable = true}));
  Statistics sum;
  for (const Reply& engine : reply.items) ASHLAR_TRY(add_statistics_json(engine.text, &sum));
  note_if_one_node(*link_);
  return sum;
}

Result<uint64_t> LinkBackend::approximate_size(Bytes from, Bytes to) {
  Words words = {"ASH.SIZE", std::string(from), std::string(to)};
  ASHLAR_TRY_ASSIGN(const Reply reply, link_->call(long_read(std::move(words))));
  return static_cast<uint64_t>(reply.number);
}

Result<VerifyReport> LinkBackend::verify(const Progress& /*progress*/) {
  ASHLAR_TRY_ASSIGN(const Reply reply, link_->call(long_read({"ASH.VERIFY"})));
  VerifyReport report{
      count_in(reply, "files"), count_in(reply, "bytes"), count_in(reply, "entries"), {}};
  for (const Reply& problem : member_of(reply, "problems").items)
    report.problems.push_back(problem.text);
  note_if_one_node(*link_);
  return report;
}

Status LinkBackend::compact() {
  ASHLAR_TRY(link_->check_writable());
  ASHLAR_TRY(link_->call(long_read({"ASH.COMPACT"})).status());  // it is safe to repeat
  note_if_one_node(*link_);
  return {};
}

Status LinkBackend::sync() {
  if (link_->is_cluster()) return {};  // a quorum has synced each acknowledged write
  return link_->call(long_read({"WAITAOF", "1", "0", "0"})).status();
}

Status LinkBackend::wait_for_background() {
  return needs_folder("wait_for_background");
}

Status LinkBackend::checkpoint(Bytes /*destination*/) {
  return needs_folder("checkpoint", "; the server's BGSAVE makes a backup");
}

Result<BackupInfo> LinkBackend::backup(Bytes /*folder*/) {
  return needs_folder("backup", "; the server's BGSAVE makes one");
}

}  // namespace ashlar::remote
