#include "read/whole_string.h"

#include <optional>

#include "base/epoch.h"
#include "base/hash.h"
#include "read/deleted_ranges.h"
#include "read/value_reader.h"

namespace ashlar {

Status read_whole_string(const ReadView& view, SequenceNumber visible, std::string_view head,
                         std::string* value) {
  ASHLAR_TRY_ASSIGN(const ChunkedHead decoded, ChunkedHead::decode(head));
  const DeletedRanges deleted(view);
  std::optional<EpochGuard> guard;  // one for each chunk, as there may be much to read
  TableLookup lookup;
  std::string buffer;
  const auto read_chunk = [&](std::string_view key) -> Result<std::string_view> {
    guard.emplace();
    const uint64_t hash = hash_key(key);
    const EntryView& entry = lookup.entry;
    if (!view.find_in_memtables(key, hash, visible, &lookup.entry)) {
      ASHLAR_TRY_ASSIGN(const bool is_in_table, view.version->get(key, hash, visible, &lookup));
      if (!is_in_table) return Status::no_such_key();
    }
    if (entry.kind != EntryKind::kSet || deleted.covering(key, visible).sequence > entry.sequence) {
      return Status::no_such_key();
    }
    if (!entry.value_is_pointer) return entry.value;
    return view_pointed_value(*view.version, key, entry.value, &buffer);
  };
  return assemble_string(decoded, read_chunk, value);
}

}  // namespace ashlar
