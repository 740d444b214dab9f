// Converts the indexes that order times as text, as releases up to 0.6.0 make them.
//
// Most of them have no time outside the standard form, so their entries are right as they are. A
// survey goes over the documents to find that out, and stores the traits that those releases do not
// note. Then only the definition changes. Any other index is rebuilt.
//
// A unique index does not refuse duplicates while it is rebuilt, so that happens only while the
// database opens, and only if no instant is in it twice. Until then it works as before.
#include <algorithm>
#include <utility>
#include <vector>

#include "base/hash.h"
#include "base/key_prefix.h"
#include "base/try.h"
#include "index/entry_changes.h"
#include "index/index_catalogue.h"

namespace ashlar {
namespace {

bool awaits_conversion(const ListedIndex& listed) {
  return listed.index->times() == TimeOrder::kText && listed.state == IndexState::kReady &&
         listed.index->collation_error().ok();
}

// Whether two documents would collide if the unique index compared instants.
Result<bool> has_instant_twice(const Index& index, const Engine& engine) {
  ASHLAR_TRY_ASSIGN(auto converted,
                    Index::make(index.definition().with_times(TimeOrder::kInstant)));
  IndexUpkeep upkeep;
  upkeep.add(std::move(converted));
  std::vector<uint64_t> hashes;
  const std::string& prefix = index.options().prefix;
  const auto cursor =
      engine.new_cursor({.from = prefix, .to = end_of_prefix(prefix), .user_keys = true}, nullptr);
  for (; cursor->valid(); cursor->next()) {
    const StoredValue document{cursor->entry().value, cursor->expires_at_ms()};
    EntryChanges changes;
    const Status read =
        upkeep.collect(StoredKey(cursor->entry().key), nullptr, &document, &changes);
    if (!read.is(StatusCode::kTooLarge)) ASHLAR_TRY(read);  // the build reports that one
    for (const EntryChange& change : changes.changes()) {
      if (change.exclusive) hashes.push_back(hash_key(change.key));
    }
  }
  ASHLAR_TRY(cursor->status());
  std::ranges::sort(hashes);
  return std::ranges::adjacent_find(hashes) != hashes.end();
}

}  // namespace

void IndexCatalogue::start_conversions() {
  if (shards_ == Shards::kMixed) return;
  const auto set = shared_set();
  for (const ListedIndex& listed : set->indexes()) {
    if (awaits_conversion(listed) && (shards_ == Shards::kNone || !listed.index->options().unique))
      builder_->add_survey(listed.index);
  }
}

// After an error, such as a full disk, an index works as before, or its build goes on in the
// background.
void IndexCatalogue::finish_conversions() {
  const auto before = shared_set();
  for (const ListedIndex& listed : before->indexes()) {
    if (awaits_conversion(listed) && !builder_->wait(listed.index->id()).ok()) return;
  }
  const auto surveyed = shared_set();
  for (const ListedIndex& listed : surveyed->indexes()) {
    if (awaits_conversion(listed) &&
        times_for_rebuild(*listed.index).value_or(TimeOrder::kText) == TimeOrder::kInstant)
      static_cast<void>(rebuild(listed.index->name()).ok());
  }
}

Status IndexCatalogue::finish_survey(const Index& index) {
  return make_change(false, [&]() -> Status {
    const auto set = shared_set();
    const ListedIndex* const listed = set->find(index.name());
    if (listed == nullptr || listed->index->id() != index.id() || !awaits_conversion(*listed))
      return {};  // whoever has changed it has ended the survey
    return convert_within_change(*listed);
  });
}

Status IndexCatalogue::convert_within_change(const ListedIndex& listed) {
  const Index& index = *listed.index;
  const std::string trait = trait_key(index.id(), IndexTrait::kNonstandardTimes, 0);
  ASHLAR_TRY_ASSIGN(const bool has_other_times, is_trait_stored(index, trait, engine_));
  if (!has_other_times && !index.filter_has_time()) {
    IndexDefinition definition = index.definition().with_times(TimeOrder::kInstant);
    definition.state = IndexState::kReady;
    definition.upgrading = false;
    ASHLAR_TRY(redefine(std::move(definition), trait));
  } else if (!index.options().unique) {
    ASHLAR_TRY(begin_anew(listed, TimeOrder::kInstant));
    builder_->build_instead(shared_set()->find(index.name())->index);
    return {};
  }
  builder_->remove(index.id());
  return {};
}

Result<TimeOrder> IndexCatalogue::times_for_rebuild(const Index& index) const {
  if (shards_ == Shards::kMixed) return TimeOrder::kText;
  if (index.times() == TimeOrder::kInstant || !index.options().unique ||
      shards_ == Shards::kCurrent)
    return TimeOrder::kInstant;
  ASHLAR_TRY_ASSIGN(const bool has_twins, has_instant_twice(index, engine_));
  return has_twins ? TimeOrder::kText : TimeOrder::kInstant;
}

}  // namespace ashlar
