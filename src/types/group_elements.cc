#include "types/group_elements.h"

#include "base/try.h"
#include "types/stream_group.h"

namespace ashlar::redis {

Status for_each_group_element(Stream& stream, const VisitElement& visit) {
  return StreamGroup::for_each(stream, [&](StreamGroup& group) -> Status {
    const std::string& name = group.name();
    ASHLAR_TRY(visit(group_element(name, group.last_id(), group.entries_read())));
    ASHLAR_TRY(group.for_each_consumer([&](const Consumer& consumer) {
      return visit(consumer_element(name, consumer.name, consumer.seen_ms, consumer.active_ms));
    }));
    return group.scan_pending([&](const PendingEntry& entry) -> Result<bool> {
      ASHLAR_TRY(visit(
          pending_element(name, entry.consumer, entry.id, entry.delivered_ms, entry.deliveries)));
      return true;
    });
  });
}

Status add_group_element(Stream& stream, const Element& element) {
  const GroupRecord& record = element.group;
  const int64_t lowest = record.kind == GroupRecord::kPending ? 0 : -1;
  if (record.time_ms < 0 || record.number < lowest) {
    return Status::invalid_argument("a time or a count of a consumer group is negative");
  }
  ASHLAR_TRY_ASSIGN(StreamGroup group, StreamGroup::open(stream, element.texts.front()));
  if (record.kind == GroupRecord::kGroup) {
    if (!group.exists()) ASHLAR_TRY(group.create());
    group.set_position(element.id, record.number);
    return group.save();
  }
  if (!group.exists()) return Status::invalid_argument("a consumer comes before its group");
  ASHLAR_TRY_ASSIGN(Consumer* const consumer, group.add_consumer(element.texts.back()));
  if (record.kind == GroupRecord::kConsumer) {
    consumer->seen_ms = record.time_ms;
    consumer->active_ms = record.number;
  } else {
    ASHLAR_TRY(group.assign(element.id, *consumer, record.time_ms, record.number));
  }
  return group.save();
}

Status verify_groups(Stream& stream) {
  uint64_t count = 0;
  ASHLAR_TRY(StreamGroup::for_each(stream, [&](StreamGroup& group) {
    ++count;
    return group.verify();
  }));
  if (count == stream.group_count()) return {};
  return Status::corruption("the consumer groups of a stream do not agree with its head");
}

}  // namespace ashlar::redis
