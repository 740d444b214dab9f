#include "tools/migrate/page_queue.h"

#include <string>
#include <utility>

#include "base/coding.h"
#include "base/try.h"

namespace ashlar::tools::migrate {

Status PageQueue::push(std::vector<redis::Element> page) {
  if (page.empty()) return {};
  if (first_.empty()) {
    first_ = std::move(page);
    return {};
  }
  std::string bytes;
  for (const redis::Element& element : page) {
    append_fixed(&bytes, std::bit_cast<uint64_t>(element.score));
    append_varint(&bytes, element.id.ms);
    append_varint(&bytes, element.id.sequence);
    append_fixed(&bytes, element.group.kind);
    append_varint(&bytes, static_cast<uint64_t>(element.group.time_ms));
    append_varint(&bytes, static_cast<uint64_t>(element.group.number));
    append_varint(&bytes, element.expires_at_ms);
    append_varint(&bytes, element.texts.size());
    for (const std::string& text : element.texts) append_prefixed(&bytes, text);
  }
  return later_.push(bytes);
}

Result<std::vector<redis::Element>> PageQueue::pop() {
  if (!first_.empty() || empty()) return std::exchange(first_, {});
  ASHLAR_TRY_ASSIGN(const std::string bytes, later_.pop());
  std::vector<redis::Element> page;
  ByteReader reader(bytes);
  while (reader.ok() && reader.left() > 0) {
    redis::Element& element = page.emplace_back();
    element.score = std::bit_cast<double>(reader.fixed<uint64_t>());
    element.id.ms = reader.varint();
    element.id.sequence = reader.varint();
    element.group = {static_cast<redis::GroupRecord::Kind>(reader.fixed<uint8_t>()),
                     static_cast<int64_t>(reader.varint()), static_cast<int64_t>(reader.varint())};
    element.expires_at_ms = reader.varint();
    for (uint64_t texts = reader.varint(); texts > 0 && reader.ok(); --texts) {
      element.texts.emplace_back(reader.prefixed());
    }
  }
  if (!reader.ok()) return Status::io_error("the temporary file of a collection is damaged");
  return page;
}

}  // namespace ashlar::tools::migrate
