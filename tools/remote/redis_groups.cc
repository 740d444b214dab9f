#include "tools/remote/redis_groups.h"

#include <utility>

namespace ashlar::tools::on_server {

std::size_t RedisGroups::add(const std::string& key, const redis::Element& record,
                             std::vector<client::Words>* commands) {
  constexpr std::size_t kBytesPerRecord = 512;
  const std::string& group = record.texts.front();
  const std::string& consumer = record.texts.back();
  const std::string id = to_string(record.id);
  if (record.group.kind == redis::GroupRecord::kGroup) {
    end_records(key, commands);
    commands->push_back({"XGROUP", "CREATE", key, group, id, "MKSTREAM"});
    groups_.push_back(record);
  } else if (record.group.kind == redis::GroupRecord::kConsumer) {
    commands->push_back({"XGROUP", "CREATECONSUMER", key, group, consumer});
  } else {
    commands->push_back({"XADD", key, id, "", ""});
    commands->push_back({"XCLAIM", key, group, consumer, "0", id, "TIME",
                         std::to_string(record.group.time_ms), "RETRYCOUNT",
                         std::to_string(record.group.number), "FORCE", "JUSTID"});
    has_placeholders_ = true;
  }
  return kBytesPerRecord + 2 * key.size() + group.size() + consumer.size();
}

void RedisGroups::end_records(const std::string& key, std::vector<client::Words>* commands) {
  if (!std::exchange(has_placeholders_, false)) return;
  commands->push_back({"XTRIM", key, "MAXLEN", "0"});
  commands->push_back({"XSETID", key, "0-0"});
}

void RedisGroups::add_counters(const std::string& key, std::vector<client::Words>* commands) const {
  for (const redis::Element& group : groups_) {
    commands->push_back({"XGROUP", "SETID", key, group.texts.front(), to_string(group.id),
                         "ENTRIESREAD", std::to_string(group.group.number)});
  }
}

}  // namespace ashlar::tools::on_server
