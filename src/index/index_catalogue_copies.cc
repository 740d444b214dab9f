// The catalogue of a database that repeats another's commits. Entries arrive as ordinary keys, so
// it only has to notice the definitions among them.
#include <algorithm>
#include <utility>

#include "base/key_space.h"
#include "base/mutants.h"
#include "base/try.h"
#include "index/index_catalogue.h"

namespace ashlar {
namespace {

bool changes_definition(const Commit::Item& item) {
  const Operation& operation = item.operation;
  return is_index_key(operation.key) && operation.key[2] == '\0' &&
         operation.kind != EntryKind::kDeleteRange && operation.key >= definition_key(0) &&
         operation.key < end_of_definitions();
}

}  // namespace

// [IDX-1] As ChangeGate, it publishes a new set in the moment in which the commit takes effect.
class IndexCatalogue::CopyGate : public CommitGate {
 public:
  CopyGate(IndexCatalogue& catalogue, SequenceNumber sequence)
      : catalogue_(catalogue), sequence_(sequence) {}

  void prepare(std::vector<ListedIndex> indexes) {
    std::shared_ptr<const IndexSet> old = catalogue_.shared_set();
    for (const ListedIndex& listed : indexes) {
      if (listed.ready_at == kNotKnownYet) made_ready_.push_back(listed.index->id());
    }
    const uint64_t rules = next_rules(old->rules(), indexes);
    set_ = std::make_shared<IndexSet>(std::move(indexes), rules);
    free_old_ = [old = std::move(old)]() mutable { old.reset(); };
    catalogue_.retired_.collect();
    catalogue_.retired_.reserve();
  }

  Status pass(const LatestState& latest, Commit*) override {
    const bool is_next = sequence_ == 0 || (latest.last_sequence() + 1 == sequence_);
    if (is_next) return {};
    return Status::conflict("commit " + std::to_string(sequence_) + " cannot follow commit " +
                            std::to_string(latest.last_sequence()));
  }

  void committed(SequenceNumber sequence) override {
    if (set_ == nullptr) return;
    for (const IndexId id : made_ready_) set_->note_ready(id, sequence);
    catalogue_.publish(set_);
    catalogue_.retired_.retire(std::move(free_old_));  // [EPOCH-1]
    catalogue_.engine_.set_write_rules(set_->rules());
  }

  static constexpr SequenceNumber kNotKnownYet = UINT64_MAX;

 private:
  IndexCatalogue& catalogue_;
  const SequenceNumber sequence_;
  std::shared_ptr<IndexSet> set_;  // null: no definition changes
  std::vector<IndexId> made_ready_;
  std::function<void()> free_old_;
};

void IndexCatalogue::follow() {
  builder_->clear();
}

Result<std::vector<ListedIndex>> IndexCatalogue::indexes_after(const Commit& commit) {
  std::vector<ListedIndex> indexes = shared_set()->indexes();
  const auto id_of = [](const ListedIndex& listed) { return listed.index->id(); };
  for (const Commit::Item& item : commit.items()) {
    if (!changes_definition(item)) continue;
    ASHLAR_TRY_ASSIGN(const IndexId id, id_of_definition_key(item.operation.key));
    std::erase_if(indexes, [&](const ListedIndex& listed) { return id_of(listed) == id; });
    if (item.operation.kind != EntryKind::kSet) continue;
    ASHLAR_TRY(load_definition(item.operation.key, item.operation.value, &indexes));
    if (indexes.back().state == IndexState::kReady)
      indexes.back().ready_at = CopyGate::kNotKnownYet;
  }
  std::ranges::sort(indexes, {}, id_of);
  return indexes;
}

Status IndexCatalogue::write_copy(Commit* commit, SequenceNumber sequence) {
  CopyGate gate(*this, sequence);
  if (std::ranges::any_of(commit->items(), changes_definition) &&
      !ASHLAR_MUTANT("replica-ignores-definitions")) {
    ASHLAR_TRY_ASSIGN(std::vector<ListedIndex> indexes, indexes_after(*commit));
    gate.prepare(std::move(indexes));
  }
  commit->set_rules(engine_.write_rules());
  return engine_.write_directly(&gate, commit);
}

}  // namespace ashlar
