#include "cluster/commit/pinned_snapshots.h"

#include "base/try.h"
#include "cluster/commit/branch_reads.h"
#include "cluster/commit/operations.h"
#include "cluster/commit/records.h"

namespace ashlar::cluster {

PinnedSnapshot::PinnedSnapshot(const Engine& engine, SlotRange slots)
    : registry_(engine.snapshot_registry()), slots_(slots) {
  static const std::string kOwner;  // the statistics count it as a transaction
  hold_.owner = &kOwner;
  engine.hold_newest(UINT64_MAX, &hold_);
}

Status PinnedSnapshot::show(const Overlay& overlay, TransactionState* reader) const {
  reader->read_like(hold_);
  redis::CollectionIds unused_ids(uint64_t{1} << 62);
  for (const Token branch : overlay.branches) {
    ASHLAR_TRY_ASSIGN(const StoredRow row,
                      read_row(*reader, record_key(kPreparePrefix, branch), true));
    if (!row.exists) continue;  // the snapshot has its writes
    const auto record = decode_fields<PrepareRecord>(row.value);
    if (!record) return Status::corruption("a prepare record is malformed");
    ASHLAR_TRY(apply_operations(record->operations, reader, &unused_ids));
    ASHLAR_TRY(reader->settle_contested());
  }
  return apply_operations(overlay.operations, reader, &unused_ids);
}

}  // namespace ashlar::cluster
