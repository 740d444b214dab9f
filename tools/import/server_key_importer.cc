#include "tools/import/server_key_importer.h"

#include <fmt/format.h>

#include <chrono>
#include <utility>

#include "base/printable.h"
#include "base/try.h"
#include "types/function_libraries.h"
#include "types/server_keys.h"
#include "types/stream_group.h"

namespace ashlar::tools {

namespace {

constexpr uint64_t kMostHeldBytes = uint64_t{8} << 20;

uint64_t memory_of(const CollectionPart& part) {
  uint64_t bytes = part.elements.size() * sizeof(redis::Element);
  for (const redis::Element& element : part.elements) {
    for (const std::string& text : element.texts) bytes += sizeof(std::string) + text.size();
  }
  return bytes;
}

Status write_group_record(KeyWriter& writer, redis::Key key, const redis::Element& record,
                          LeftOut* left_out) {
  ASHLAR_TRY_ASSIGN(const bool is_accepted, writer.accepts_groups());
  if (!is_accepted) {
    if (record.group.kind != redis::GroupRecord::kGroup) return {};
    left_out->add_part("consumer groups, which need the right to ASH.XRESTORE", key);
    return {};
  }
  const std::size_t longest = std::max(record.texts.front().size(), record.texts.back().size());
  if (longest <= redis::kMaximumGroupNameBytes) return writer.add(record);
  left_out->add_part("records of groups and consumers whose names exceed 1 KiB", key);
  return {};
}

}  // namespace

Status write_element(KeyWriter& writer, redis::Key key, const redis::Element& element,
                     LeftOut* left_out, const OnStored& on_stored) {
  if (element.is_group_record()) return write_group_record(writer, key, element, left_out);
  const auto add = [&](const redis::Element& stored) {
    if (on_stored) on_stored(stored);
    return writer.add(stored);
  };
  if (element.expires_at_ms == 0) return add(element);
  const std::chrono::duration<double, std::milli> deadline(element.expires_at_ms);
  if (deadline <= std::chrono::system_clock::now().time_since_epoch()) return {};
  ASHLAR_TRY_ASSIGN(const bool is_accepted, writer.accepts_field_deadlines());
  if (is_accepted) return add(element);
  left_out->add_part(
      "expiry times of hash fields, which need the right to HPEXPIREAT, and in Redis version 7.4",
      key);
  return add({element.texts});
}

bool ServerKeyImporter::can_hold(const JsonLine& line) const {
  return db_ == nullptr && line.part && line.part->has_more && held_bytes_ < kMostHeldBytes;
}

bool ServerKeyImporter::is_continued_by(const JsonLine& line) const {
  return open_ && line.part && line.part->offset == open_->elements &&
         line.part->type == open_->type && line.database.value_or(0) == open_->database &&
         line.key == open_->key && line.expires_at_ms == open_->expires_at_ms;
}

Status ServerKeyImporter::abandon() {
  held_bytes_ = 0;
  const OpenCollection open = std::exchange(open_, {}).value_or(OpenCollection());
  return Status::invalid_argument(
      fmt::format("no line continues the {} at {} with \"offset\": {}; the key is left as it was",
                  to_string(open.type), redis::key_text({open.database, open.key}), open.elements));
}

Status ServerKeyImporter::check(const JsonLine& line) const {
  if (!line.part) return {};
  const CollectionPart& part = *line.part;
  if (part.offset != 0 && !open_) {
    return Status::invalid_argument(
        fmt::format("the {} elements before this \"offset\" are missing", part.offset));
  }
  if (part.type != redis::KeyType::kStream) return {};
  OpenCollection open = open_.value_or(OpenCollection());
  return follow_stream(part, &open);
}

Status ServerKeyImporter::follow_stream(const CollectionPart& part, OpenCollection* open) {
  redis::StreamId& last_id = open->last_id;
  for (const redis::Element& element : part.elements) {
    if (element.group.kind == redis::GroupRecord::kGroup) open->group = element.texts.front();
    if (element.is_group_record()) {
      if (open->group == element.texts.front()) continue;
      return Status::invalid_argument("consumers and pending entries must follow their group");
    }
    if (element.id <= last_id) {
      return Status::invalid_argument(
          fmt::format("the id {} is not above {}", to_string(element.id), to_string(last_id)));
    }
    last_id = element.id;
  }
  if (!part.history || part.history->last_id >= last_id) return {};
  return Status::invalid_argument("\"last_id\" is below the id " + to_string(last_id));
}

Status ServerKeyImporter::add(const JsonLine& line, bool has_expired) {
  std::optional<OpenCollection> open = std::exchange(open_, {});
  if (open) has_expired = open->has_expired;
  if (!open) {
    held_.clear();
    held_bytes_ = 0;
  }
  if (!has_expired) ASHLAR_TRY(write_or_hold(line));
  if (line.part && line.part->has_more) {
    open_ = {.database = line.database.value_or(0),
             .key = line.key,
             .type = line.part->type,
             .expires_at_ms = line.expires_at_ms,
             .has_expired = has_expired,
             .elements = line.part->offset + line.part->elements.size(),
             .last_id = open ? open->last_id : redis::StreamId(),
             .group = open ? open->group : std::nullopt};
    if (line.part->type == redis::KeyType::kStream) return follow_stream(*line.part, &*open_);
  } else if (has_expired) {
    ++expired_keys_;
  } else if (db_ == nullptr) {
    ++checked_keys_;
  }
  return {};
}

Status ServerKeyImporter::write_or_hold(const JsonLine& line) {
  if (line.part && can_hold(line)) {
    held_bytes_ += sizeof line + line.key.size() + memory_of(*line.part);
    held_.push_back(line);
  }
  if (db_ == nullptr) return {};
  for (const JsonLine& held : std::exchange(held_, {})) ASHLAR_TRY(write(held));
  return write(line);
}

Status ServerKeyImporter::open_writer() {
  if (writer_) return {};
  ASHLAR_TRY_ASSIGN(writer_, db_->open_key_writer());
  return {};
}

Status ServerKeyImporter::write(const JsonLine& line) {
  ASHLAR_TRY(open_writer());
  const redis::Key key{line.database.value_or(0), line.key};
  const uint64_t expires_at_ms = line.expires_at_ms.value_or(0);
  if (!line.part) return writer_->put_string(key, line.value, expires_at_ms);
  const CollectionPart& part = *line.part;
  if (part.offset == 0) ASHLAR_TRY(writer_->begin(key, part.type, expires_at_ms));
  for (const redis::Element& element : part.elements)
    ASHLAR_TRY(write_element(*writer_, key, element, &left_out_));
  return part.has_more ? Status() : writer_->finish(part.history);
}

Status ServerKeyImporter::add_library(std::string_view code) {
  constexpr std::size_t kShownBytes = 200;
  if (db_ == nullptr) return {};
  Status status = open_writer();
  if (status.ok()) status = writer_->put_library(code);
  if (status.ok()) return writer_->commit();
  const bool is_refused = status.is(StatusCode::kUnsupported) || status.is(StatusCode::kTooLarge) ||
                          (status.is(StatusCode::kBusy) && !writer_);
  if (!is_refused) return status;
  const std::string text = fmt::format("{}: {}", redis::library_name_in(code), status.message());
  left_out_.add_other("function libraries", printable(text.substr(0, kShownBytes)));
  return {};
}

Status ServerKeyImporter::commit(uint64_t* imported, uint64_t* expired) {
  *imported += std::exchange(checked_keys_, 0);
  *expired += std::exchange(expired_keys_, 0);
  if (!writer_) return {};
  Status status = writer_->commit();
  if (!status.ok()) open_.reset();
  *imported += writer_->committed_keys() - std::exchange(reported_keys_, writer_->committed_keys());
  return status;
}

}  // namespace ashlar::tools
