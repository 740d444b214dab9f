#include "cluster/front/index_records.h"

#include <utility>

#include "base/key_prefix.h"
#include "cluster/front/fan_out.h"
#include "filter/path_text.h"
#include "index/index_definition.h"
#include "server/run/client.h"

namespace ashlar::cluster {
namespace {

constexpr char kIndexRecordPrefix[] = "index:";

std::string index_record_key(std::string_view name) {
  return std::string(kIndexRecordPrefix).append(name);
}

Result<IndexInfo> parse_index(const redis::ReplyValue& map) {
  static const redis::ReplyValue kMissing;
  const auto item = [&](std::string_view name) -> const redis::ReplyValue& {
    const redis::ReplyValue* const value = map.find(name);
    return value == nullptr ? kMissing : *value;
  };
  IndexInfo index;
  index.name = item("name").text;
  for (const IndexState state : {IndexState::kReady, IndexState::kFailed}) {
    if (item("state").text == to_string(state)) index.state = state;
  }
  index.options.prefix = item("prefix").text;
  for (const redis::ReplyValue& field : item("fields").items) {
    if (field.items.size() != 2) return unexpected_reply();
    index.options.fields.emplace_back(field.items[0].text).descending =
        field.items[1].text == "desc";
  }
  quote_signs(&index.options.fields);
  index.options.unique = item("unique").number != 0;
  index.options.sparse = item("sparse").number != 0;
  index.options.where = item("where").text;
  index.options.collation = item("collation").text;
  index.entries = static_cast<uint64_t>(item("entries").number);
  index.documents_done = static_cast<uint64_t>(item("documents_done").number);
  index.documents_total = static_cast<uint64_t>(item("documents_total").number);
  index.message = item("message").text;
  return index;
}

}  // namespace

IndexRecord IndexRecord::make(Action action, std::string_view name, IndexOptions options) {
  return {redis::random_number() | 1, action, false, std::string(name), std::move(options)};
}

Result<IndexRecord> IndexRecord::decode(std::string_view bytes) {
  ByteReader in(bytes);
  const auto stamp = in.fixed<uint64_t>();
  const auto action = in.fixed<uint8_t>();
  const bool is_done = in.fixed<uint8_t>() != 0;
  if (!in.ok() || action > static_cast<uint8_t>(Action::kDrop))
    return Status::corruption("a malformed record of an index");
  ASHLAR_TRY_ASSIGN(IndexDefinition definition, IndexDefinition::parse(0, in.bytes(in.left())));
  quote_signs(&definition.options.fields);
  return IndexRecord{stamp,
                     static_cast<Action>(action),
                     is_done,
                     std::move(definition.name),
                     std::move(definition.options),
                     std::move(definition.message)};
}

std::string IndexRecord::encode() const {
  IndexDefinition definition;
  definition.name = name;
  definition.options = options;
  definition.message = failure;
  if (!failure.empty()) definition.state = IndexState::kFailed;
  std::string bytes;
  append_fixed<uint64_t>(&bytes, stamp);
  bytes.push_back(static_cast<char>(action));
  bytes.push_back(is_done ? 1 : 0);
  return bytes + definition.to_text();
}

Result<std::optional<IndexRecord>> IndexRecords::find(std::string_view name) const {
  ASHLAR_TRY_ASSIGN(const redis::ReplyValue value,
                    client_.call(kMetaGroup, {"GET", index_record_key(name)}, options_));
  if (value.kind == redis::ReplyValue::Kind::kNull) return std::optional<IndexRecord>();
  ASHLAR_TRY_ASSIGN(IndexRecord record, IndexRecord::decode(value.text));
  return std::optional(std::move(record));
}

Result<std::map<std::string, IndexRecord>> IndexRecords::all() const {
  std::map<std::string, IndexRecord> records;
  for (std::string after;;) {
    ASHLAR_TRY_ASSIGN(
        const redis::ReplyValue page,
        client_.call(kMetaGroup, {"ASH.PREFIX", kIndexRecordPrefix, "AFTER", after}, options_));
    if (page.items.size() != 2) return unexpected_reply();
    for (std::size_t at = 1; at < page.items[1].items.size(); at += 2) {
      ASHLAR_TRY_ASSIGN(const IndexRecord record,
                        IndexRecord::decode(page.items[1].items[at].text));
      records.emplace(record.name, record);
    }
    after = page.items[0].text;
    if (after.empty()) return records;
  }
}

Result<bool> IndexRecords::replace(uint64_t expected_stamp, const IndexRecord& record) const {
  ASHLAR_TRY_ASSIGN(
      const redis::ReplyValue replaced,
      client_.call(kMetaGroup,
                   {"ASH.META", "INDEX", std::to_string(expected_stamp), record.encode()},
                   options_));
  return replaced.number != 0;
}

Result<bool> has_collated_index(const Database& meta) {
  const auto entries = meta.range(kIndexRecordPrefix, end_of_prefix(kIndexRecordPrefix));
  for (const Entry& entry : entries) {
    ASHLAR_TRY_ASSIGN(const IndexRecord record, IndexRecord::decode(entry.value));
    if (record.action != IndexRecord::Action::kDrop && !record.options.collation.empty())
      return true;
  }
  ASHLAR_TRY(entries.status());
  return false;
}

Status replace_index_record(redis::Call& call) {
  if (!route_of(call).running.is_meta) return redis::command_error("ERR that needs the meta group");
  ASHLAR_TRY_ASSIGN(const IndexRecord record, IndexRecord::decode(call.args[3]));
  const std::string key = index_record_key(record.name);
  redis::Object stored;
  ASHLAR_TRY(call.store.load({0, key}, &stored));
  const uint64_t stamp = stored.exists() ? ByteReader(stored.value).fixed<uint64_t>() : 0;
  const bool is_expected = std::to_string(stamp) == call.args[2];
  if (is_expected) ASHLAR_TRY(call.store.put_string({0, key}, call.args[3]));
  call.reply.integer(is_expected || stamp == record.stamp ? 1 : 0);
  return {};
}

Result<std::vector<IndexInfo>> parse_index_list(const redis::ReplyValue& reply) {
  std::vector<IndexInfo> indexes;
  for (const redis::ReplyValue& map : reply.items) {
    ASHLAR_TRY_ASSIGN(indexes.emplace_back(), parse_index(map));
  }
  return indexes;
}

Words create_command(const IndexRecord& record) {
  const IndexOptions& options = record.options;
  Words words{"ASH.INDEX",    "CREATE", record.name,   "NOWAIT",    "PREFIX",
              options.prefix, "WHERE",  options.where, "COLLATION", options.collation};
  for (const IndexField& field : options.fields) {
    words.insert(words.end(), {"FIELD", field.path, field.descending ? "DESC" : "ASC"});
  }
  if (options.unique) words.emplace_back("UNIQUE");
  if (options.sparse) words.emplace_back("SPARSE");
  return words;
}

}  // namespace ashlar::cluster
