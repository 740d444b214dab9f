#include "index/index_catalogue.h"

#include <algorithm>
#include <utility>

#include "base/key_prefix.h"
#include "base/key_space.h"
#include "base/try.h"
#include "document/utf8.h"
#include "index/read_moment.h"
#include "index/skipped_documents.h"

namespace ashlar {
namespace {

IndexDefinition definition_now(const ListedIndex& listed) {
  IndexDefinition definition = listed.index->definition();
  definition.state = listed.state;
  definition.message = listed.message;
  definition.upgrading = definition.upgrading && listed.state == IndexState::kBuilding;
  return definition;
}

// An earlier release accepted its filter and may have built entries.
bool is_newly_refused(const Index& index) {
  return !index.filter_error().ok() && index.definition().state != IndexState::kFailed;
}

// Its entries lack something that this release would give it.
bool is_incomplete(const Index& index) {
  return index.needs_upgrade() || index.skipped() == SkippedDocuments::kSome;
}

ListedIndex* find_id(std::vector<ListedIndex>* indexes, IndexId id) {
  const auto found = std::find_if(indexes->begin(), indexes->end(),
                                  [&](const auto& listed) { return listed.index->id() == id; });
  return found == indexes->end() ? nullptr : &*found;
}

}  // namespace

// Publishes a change in the moment in which it takes effect. [IDX-1] What that needs is made ready
// before, as the commit can't be taken back when memory runs out.
class IndexCatalogue::ChangeGate : public CommitGate {
 public:
  ChangeGate(IndexCatalogue& catalogue, std::shared_ptr<IndexSet> set, IndexId made_ready,
             std::string_view absent_key)
      : catalogue_(catalogue),
        set_(std::move(set)),
        made_ready_(made_ready),
        absent_key_(absent_key),
        free_old_([old = catalogue.shared_set()]() mutable { old.reset(); }) {
    catalogue_.retired_.reserve();
  }

  Status pass(const LatestState& latest, Commit*) override {
    if (absent_key_.empty()) return {};
    FoundEntry found;
    const Status status = latest.find(absent_key_, &found);
    if (status.ok()) return Status::conflict("a document has shown a new trait meanwhile");
    return status.is(StatusCode::kNotFound) ? Status() : status;
  }

  void committed(SequenceNumber sequence) override {
    if (made_ready_ != 0) set_->note_ready(made_ready_, sequence);
    catalogue_.publish(set_);
    // [EPOCH-1]
    catalogue_.retired_.retire(std::move(free_old_));
    catalogue_.engine_.set_write_rules(set_->rules());
  }

 private:
  IndexCatalogue& catalogue_;
  const std::shared_ptr<IndexSet> set_;
  const IndexId made_ready_;  // 0: none
  const std::string_view absent_key_;
  std::function<void()> free_old_;
};

IndexCatalogue::IndexCatalogue(Engine& engine)
    : engine_(engine), builder_(std::make_shared<IndexBuilder>(engine, *this)) {}

IndexCatalogue::~IndexCatalogue() {
  builder_->stop();
}

// --- Opening ---------------------------------------------------------------------------------

Result<std::unique_ptr<IndexCatalogue>> IndexCatalogue::open(Engine& engine, const Logger& logger,
                                                             Engine::Role role) {
  std::unique_ptr<IndexCatalogue> catalogue(new IndexCatalogue(engine));
  ASHLAR_TRY(catalogue->load());
  if (engine.read_only() || role == Engine::Role::kFollower) return catalogue;
  const auto stored = catalogue->shared_set();
  ASHLAR_TRY(catalogue->update_stored_indexes());
  catalogue->finish_upgrades(*stored, logger);
  catalogue->start_conversions();
  catalogue->finish_conversions();
  return catalogue;
}

std::unique_ptr<IndexCatalogue> IndexCatalogue::borrow(Engine& engine,
                                                       std::shared_ptr<const IndexSet> set) {
  std::unique_ptr<IndexCatalogue> catalogue(new IndexCatalogue(engine));
  engine.set_write_rules(set->rules());
  catalogue->publish(std::move(set));
  return catalogue;
}

Status IndexCatalogue::load() {
  std::vector<ListedIndex> indexes;
  const auto cursor =
      engine_.new_cursor({.from = definition_key(0), .to = end_of_definitions()}, nullptr);
  for (; cursor->valid(); cursor->next()) {
    ASHLAR_TRY(load_definition(cursor->entry().key, cursor->entry().value, &indexes));
  }
  const Status read = cursor->status();
  // Only writers need to know all of them: whoever reads has everything else, and verify() tells.
  if (!engine_.read_only() || !read.is(StatusCode::kCorruption)) ASHLAR_TRY(read);
  const uint64_t rules = indexes.empty() ? 0 : next_rules(0, indexes);
  if (!indexes.empty()) next_id_ = indexes.back().index->id() + 1;
  publish(std::make_shared<const IndexSet>(std::move(indexes), rules));
  engine_.set_write_rules(rules);
  return {};
}

Status IndexCatalogue::update_stored_indexes() {
  const auto stored = shared_set();
  for (const ListedIndex& listed : stored->indexes()) {
    if (!listed.index->collation_error().ok()) continue;
    if (is_newly_refused(*listed.index)) {
      ASHLAR_TRY(end_building_within_change(listed.index->id(), listed.index->filter_error()));
    }
    if (listed.is_outdated() ||
        (listed.kept_up() && has_skipped_documents(*listed.index, engine_))) {
      ASHLAR_TRY(begin_anew(listed, listed.index->times()));
    } else if (listed.index->skipped() == SkippedDocuments::kNone) {
      // After an error, such as a full disk, the next opening scans the documents again.
      static_cast<void>(redefine(listed.index->definition()).ok());
    }
  }
  const auto current = shared_set();
  for (const ListedIndex& listed : current->indexes()) {
    if (listed.state == IndexState::kBuilding && listed.index->collation_error().ok())
      ASHLAR_TRY(resume_building(listed));
  }
  return {};
}

// A unique index rejects duplicates only once it is complete, so the caller must not write sooner.
// After an error that may pass, such as a full disk, the build continues in the background.
void IndexCatalogue::finish_upgrades(const IndexSet& stored, const Logger& logger) {
  for (const ListedIndex& listed : stored.indexes()) {
    const Index& index = *listed.index;
    if (!index.collation_error().ok()) continue;
    Status status;
    if (is_newly_refused(index)) {
      status = index.filter_error();
    } else if (listed.kept_up() && (is_incomplete(index) || index.definition().upgrading)) {
      status = wait_until_ready(index.name(), index.id());
    }
    if (status.ok() || !logger) continue;
    logger(LogLevel::kWarning, "index '" + index.name() +
                                   "' could not be rebuilt for this release " +
                                   "and is not in use: " + std::string(status.message()));
  }
}

Status IndexCatalogue::load_definition(std::string_view key, std::string_view text,
                                       std::vector<ListedIndex>* indexes) {
  ASHLAR_TRY_ASSIGN(const IndexId id, id_of_definition_key(key));
  ASHLAR_TRY_ASSIGN(IndexDefinition definition, IndexDefinition::parse(id, text));
  ListedIndex listed;
  listed.state = definition.state;
  listed.message = definition.message;
  if (id == last_failed_id_) listed.failure = last_failure_;
  auto index = Index::make_stored(std::move(definition));
  if (!index.ok()) {
    // It was accepted once: by a build with other libraries, or the bytes have changed.
    return Status::unsupported(std::string(index.status().message()) +
                               ": this build cannot keep the index up");
  }
  listed.index = std::move(index).value();
  if (is_newly_refused(*listed.index)) {
    listed.state = IndexState::kFailed;
    listed.message = utf8_or_printable(listed.index->filter_error().message());
  }
  if (listed.is_outdated()) listed.state = IndexState::kBuilding;  // by the next writer
  indexes->push_back(std::move(listed));
  return {};
}

Status IndexCatalogue::resume_building(const ListedIndex& listed) {
  BuildProgress progress;
  {
    const EpochGuard guard;
    FoundEntry found;
    const Status status = engine_.find(progress_key(listed.index->id()), nullptr, &found);
    if (status.ok()) {
      ASHLAR_TRY_ASSIGN(progress, BuildProgress::parse(found.value));
    } else if (!status.is(StatusCode::kNotFound)) {
      return status;
    }
  }
  builder_->add(listed.index, std::move(progress));
  return {};
}

// --- Changes ---------------------------------------------------------------------------------

void IndexCatalogue::publish(std::shared_ptr<const IndexSet> set) {
  const std::lock_guard lock(set_mutex_);
  set_.store(set.get(), std::memory_order_seq_cst);
  set_owner_ = std::move(set);
}

std::shared_ptr<const IndexSet> IndexCatalogue::shared_set() const {
  const std::lock_guard lock(set_mutex_);
  return set_owner_;
}

Status IndexCatalogue::make_change(bool may_wait, const std::function<Status()>& make) {
  std::unique_lock turn(commit_turn_, std::defer_lock);
  if (!commit_turn_.is_held_by_this_thread()) turn.lock();
  {
    std::unique_lock lock(change_mutex_);
    if (changing_ && !may_wait) return Status::busy("another index is being created or dropped");
    engine_.wait(lock, change_ended_, [this] { return !changing_; });
    changing_ = true;
  }
  const struct End {  // also where memory runs out
    IndexCatalogue& catalogue;
    ~End() { catalogue.end_change(); }
  } end{*this};
  return make();
}

Status IndexCatalogue::lead() {
  return make_change(true, [this]() -> Status {
    builder_->clear();
    ASHLAR_TRY(update_stored_indexes());
    start_conversions();
    return {};
  });
}

void IndexCatalogue::end_change() {
  {
    const std::lock_guard lock(change_mutex_);
    changing_ = false;
  }
  change_ended_.notify_all();
  retired_.collect();
}

Status IndexCatalogue::apply(Change change) {
  const uint64_t rules = set_.load(std::memory_order_acquire)->rules();
  // An index that has become ready changes nothing for writers.
  const uint64_t rules_then = change.made_ready != 0 ? rules : next_rules(rules, change.indexes);
  ChangeGate gate(*this, std::make_shared<IndexSet>(std::move(change.indexes), rules_then),
                  change.made_ready, change.absent_key);
  Commit commit;
  commit.set_rules(rules);
  for (const auto& [from, to] : change.range_deletions) commit.del_range(from, to);
  for (const std::string& key : change.deletions) commit.del(key);
  for (const auto& [key, value] : change.sets) commit.set(key, value, 0, false);
  return engine_.write_through(&gate, &commit, std::nullopt);
}

// Gives back the space of an index, and how far its building had come.
void IndexCatalogue::forget_entries(const Index& index, Change* change) {
  change->range_deletions.emplace_back(index.entries_begin(), index.entries_end());
  change->deletions.push_back(progress_key(index.id()));
}

// Only where nobody keeps up the index from then on: who does may have read, before this is
// visible, that a trait is stored.
void IndexCatalogue::forget_traits(const Index& index, Change* change) {
  const std::string traits = traits_begin(index.id());
  change->range_deletions.emplace_back(traits, end_of_prefix(traits));
}

Status IndexCatalogue::create(std::string_view name, const IndexOptions& options) {
  IndexId id = 0;
  ASHLAR_TRY(make_change(true, [&] { return create_within_change(name, options, &id); }));
  return options.wait ? wait_until_ready(name, id) : Status();
}

Status IndexCatalogue::wait_until_ready(std::string_view name, IndexId id) {
  ASHLAR_TRY(builder_->wait(id));
  const auto set = shared_set();
  const ListedIndex* const listed = set->find(name);
  if (listed == nullptr || listed->index->id() != id) {
    return Status::aborted("index '" + std::string(name) + "' was dropped while it was built");
  }
  if (listed->state == IndexState::kReady) return {};
  return Status(listed->failure, {}, listed->message, std::string(name));
}

Result<uint64_t> IndexCatalogue::estimate_documents(std::string_view prefix) const {
  const StoredRanges ranges = stored_ranges(prefix, end_of_prefix(prefix));
  uint64_t documents = 0;
  if (ranges.has_below) {
    ASHLAR_TRY_ASSIGN(documents, engine_.estimate_entries(ranges.below.from, ranges.below.to));
  }
  if (ranges.has_behind) {
    ASHLAR_TRY_ASSIGN(const uint64_t behind,
                      engine_.estimate_entries(ranges.behind.from, ranges.behind.to));
    documents += behind;
  }
  return documents;
}

Status IndexCatalogue::create_within_change(std::string_view name, const IndexOptions& options,
                                            IndexId* id) {
  const auto set = shared_set();
  if (set->find(name) != nullptr) {
    return Status::invalid_argument("there is an index '" + std::string(name) + "' already");
  }
  if (set->indexes().size() >= kMaximumIndexes) {
    return Status::too_large("a database has at most " + std::to_string(kMaximumIndexes) +
                             " indexes");
  }
  // Copied commits may have created indexes.
  if (!set->indexes().empty()) next_id_ = std::max(next_id_, set->indexes().back().index->id() + 1);
  IndexDefinition definition;
  definition.id = next_id_;
  definition.name = name;
  definition.options = options;
  definition.is_new = true;
  if (shards_ != Shards::kMixed) definition.times = TimeOrder::kInstant;
  if (!options.collation.empty()) {
    ASHLAR_TRY_ASSIGN(const auto collation, Collation::open(options.collation));
    definition.collation_version = collation->version();
  }
  ListedIndex listed;
  ASHLAR_TRY_ASSIGN(listed.index, Index::make(std::move(definition)));
  const std::string text = listed.index->definition().to_text();
  if (const auto reread = IndexDefinition::parse(next_id_, text); !reread.ok()) {
    return Status::invalid_argument("the index can't be stored: " +
                                    std::string(reread.status().message()));
  }
  BuildProgress progress;
  ASHLAR_TRY_ASSIGN(progress.documents_total, estimate_documents(options.prefix));
  Change change;
  change.indexes = set->indexes();
  change.indexes.push_back(listed);
  change.sets.emplace_back(definition_key(next_id_), text);
  change.sets.emplace_back(progress_key(next_id_), progress.to_text());
  ASHLAR_TRY(apply(std::move(change)));
  *id = next_id_++;
  builder_->add(listed.index, std::move(progress));
  return {};
}

Status IndexCatalogue::drop(std::string_view name) {
  return make_change(true, [&] { return drop_within_change(name); });
}

Status IndexCatalogue::drop_within_change(std::string_view name) {
  const auto set = shared_set();
  const ListedIndex* const listed = set->find(name);
  if (listed == nullptr) return Status::not_found("no index '" + std::string(name) + "'");
  const std::shared_ptr<const Index> index = listed->index;
  Change change;
  change.indexes = set->indexes();
  std::erase_if(change.indexes, [&](const auto& each) { return each.index == index; });
  forget_entries(*index, &change);
  forget_traits(*index, &change);
  change.deletions.push_back(definition_key(index->id()));
  ASHLAR_TRY(apply(std::move(change)));
  builder_->remove(index->id());
  return {};
}

Status IndexCatalogue::rebuild(std::string_view name, bool wait) {
  IndexId id = 0;
  ASHLAR_TRY(make_change(true, [&] { return rebuild_within_change(name, &id); }));
  return wait ? wait_until_ready(name, id) : Status();
}

Status IndexCatalogue::rebuild_within_change(std::string_view name, IndexId* id) {
  const auto before = shared_set();
  const ListedIndex* const listed = before->find(name);
  if (listed == nullptr) return Status::not_found("no index '" + std::string(name) + "'");
  ASHLAR_TRY(listed->index->collation_error());
  *id = listed->index->id();
  if (listed->state == IndexState::kBuilding) {
    // Where memory ran out behind the change, nobody builds it.
    return builder_->progress(*id) ? Status() : resume_building(*listed);
  }
  ASHLAR_TRY_ASSIGN(const TimeOrder times, times_for_rebuild(*listed->index));
  ASHLAR_TRY(begin_anew(*listed, times));
  builder_->remove(*id);  // its survey
  const auto after = shared_set();
  return resume_building(*after->find(name));
}

// --- Building --------------------------------------------------------------------------------

// Stores a definition for which the present entries are right, and records that no document of an
// older index was skipped.
Status IndexCatalogue::redefine(IndexDefinition definition, std::string absent_key) {
  Change change;
  change.indexes = shared_set()->indexes();
  change.absent_key = std::move(absent_key);
  ListedIndex* const changed = find_id(&change.indexes, definition.id);
  ASHLAR_TRY_ASSIGN(changed->index, Index::make(std::move(definition)));
  const IndexDefinition& current = changed->index->definition();
  change.sets.emplace_back(definition_key(current.id), current.to_text());
  return apply(std::move(change));
}

// Without entries, and to be built.
Status IndexCatalogue::begin_anew(const ListedIndex& listed, TimeOrder times) {
  IndexDefinition definition = listed.index->definition().with_times(times);
  definition.state = IndexState::kBuilding;
  definition.message.clear();
  definition.is_new = listed.state == IndexState::kFailed;
  definition.upgrading =
      listed.kept_up() && (is_incomplete(*listed.index) || times != listed.index->times());
  if (const Collation* const collation = listed.index->collation()) {
    definition.collation_version = collation->version();
  }
  Change change;
  change.indexes = shared_set()->indexes();
  ListedIndex* const changed = find_id(&change.indexes, definition.id);
  forget_entries(*changed->index, &change);
  *changed = ListedIndex();
  ASHLAR_TRY_ASSIGN(changed->index, Index::make(std::move(definition)));
  const IndexDefinition& current = changed->index->definition();
  change.sets.emplace_back(definition_key(current.id), current.to_text());
  return apply(std::move(change));
}

bool IndexCatalogue::is_building(IndexId id) const {
  const auto set = shared_set();
  return std::any_of(set->indexes().begin(), set->indexes().end(), [&](const auto& listed) {
    return listed.index->id() == id && listed.state == IndexState::kBuilding;
  });
}

Status IndexCatalogue::finish_building(IndexId id) {
  return end_building(id, {});
}

Status IndexCatalogue::fail_building(IndexId id, const Status& reason) {
  return end_building(id, reason);
}

Status IndexCatalogue::end_building(IndexId id, const Status& outcome) {
  return make_change(false, [&]() -> Status {
    ASHLAR_TRY(end_building_within_change(id, outcome));
    builder_->remove(id);  // before anybody can have it built anew
    return {};
  });
}

Status IndexCatalogue::end_building_within_change(IndexId id, const Status& outcome) {
  Change change;
  change.indexes = shared_set()->indexes();
  ListedIndex* const listed = find_id(&change.indexes, id);
  if (listed == nullptr) return {};  // dropped
  if (outcome.ok()) {
    listed->state = IndexState::kReady;
    change.made_ready = id;
    change.deletions.push_back(progress_key(id));
  } else {
    listed->state = IndexState::kFailed;
    listed->message = utf8_or_printable(outcome.message());
    listed->failure = outcome.code();
    last_failure_ = outcome.code();
    last_failed_id_ = id;
    forget_entries(*listed->index, &change);
    forget_traits(*listed->index, &change);
  }
  IndexDefinition definition = definition_now(*listed);
  if (definition.times == TimeOrder::kInstant && outcome.ok()) {  // [IDX-5]
    const std::string trait = trait_key(id, IndexTrait::kNonstandardTimes, 0);
    const bool may_come = listed->index->note_complete();
    ASHLAR_TRY_ASSIGN(const bool is_stored, is_trait_stored(*listed->index, trait, engine_));
    definition.differs_from_text = definition.differs_from_text || may_come || is_stored;
    if (!definition.differs_from_text) change.absent_key = trait;
  }
  change.sets.emplace_back(definition_key(id), definition.to_text());
  return apply(std::move(change));
}

// --- Looking ---------------------------------------------------------------------------------

Result<std::vector<IndexInfo>> IndexCatalogue::list() const {
  std::vector<IndexInfo> infos;
  const auto set = shared_set();
  const SequenceNumber visible = engine_.take_snapshot().sequence();
  for (const ListedIndex& listed : set->indexes()) {
    IndexInfo info;
    info.name = listed.index->name();
    info.options = listed.index->options();
    info.state = listed.state;
    // While the commit that made it ready is on its way to the disk, queries don't use it.
    if (listed.ready_at > visible) info.state = IndexState::kBuilding;
    info.message =
        listed.message.empty() ? listed.index->collation_error().message() : listed.message;
    if (const auto progress = builder_->progress(listed.index->id())) {
      info.documents_done = progress->documents_done;
      info.documents_total = std::max(progress->documents_total, progress->documents_done);
    }
    if (listed.state == IndexState::kReady) {
      ASHLAR_TRY_ASSIGN(info.entries, engine_.estimate_entries(listed.index->entries_begin(),
                                                               listed.index->entries_end()));
    }
    infos.push_back(std::move(info));
  }
  return infos;
}

}  // namespace ashlar
