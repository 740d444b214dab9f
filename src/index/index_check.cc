#include "index/index_check.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "base/epoch.h"
#include "base/hash.h"
#include "base/key_prefix.h"
#include "base/try.h"
#include "index/skipped_documents.h"
#include "index/stored_document.h"

namespace ashlar {
namespace {

constexpr uint64_t kEntriesBetweenQuestions = 1024;
constexpr uint64_t kHashesAtOnce = uint64_t{1} << 20;
// More would tell nothing new.
constexpr int kMaximumProblems = 100;

class IndexCheck {
 public:
  IndexCheck(Engine& engine, const Snapshot& snapshot, const ListedIndex& listed,
             const std::function<bool()>& go_on, const std::function<void(std::string)>& problem)
      : engine_(engine),
        snapshot_(snapshot),
        listed_(listed),
        index_(*listed.index),
        now_ms_(engine.now_ms()),
        go_on_(go_on),
        problem_(problem) {}

  Status run() {
    ASHLAR_TRY(visit_documents(
        [this](const Entry& document, uint64_t expires_at_ms, const DocumentEntries& expected) {
          return check_document(document.key, expires_at_ms, expected);
        }));
    uint64_t stored = 0;
    ASHLAR_TRY(visit_entries([&](const Entry& entry) {
      const auto split = split_entry(entry.key, entry.value);
      if (!split.ok()) report({}, entry.key, split.status().message());
      ++stored;
    }));
    // Distinct ones were found in the index: if it has no others, each is its document's.
    return stored == found_ ? Status() : find_strangers();
  }

 private:
  struct Stored {
    std::string value;
    uint64_t expires_at_ms = 0;
  };

  Result<std::optional<Stored>> find(std::string_view key) {
    const EpochGuard guard;
    FoundEntry found;
    const Status status = engine_.find(key, &snapshot_, &found, now_ms_);
    if (status.is(StatusCode::kNotFound)) return std::optional<Stored>();
    ASHLAR_TRY(status);
    return std::optional(Stored{std::string(found.value), found.expires_at_ms});
  }

  // Calls visit(document, its expiry, the entries that it should have) for each document.
  template <typename Visit>
  Status visit_documents(const Visit& visit) {
    WantedParts wanted;
    index_.add_wanted_parts(&wanted);
    const auto cursor = engine_.new_cursor(
        {.from = index_.stored_prefix(), .to = end_of_prefix(index_.stored_prefix())}, &snapshot_,
        now_ms_);
    for (; cursor->valid(); cursor->next()) {
      ASHLAR_TRY(count_one());
      const Entry entry = cursor->entry();
      if (!index_.covers(entry.key)) continue;
      JsonValue document;
      if (!parse_indexed_document(entry.value, wanted, &document)) continue;
      DocumentEntries expected;
      const Status entered = index_.append_entries(entry.key, document, &expected);
      // Such a document keeps the index from being complete, and is there all the same.
      if (entered.is(StatusCode::kTooLarge) && listed_.state != IndexState::kReady) continue;
      ASHLAR_TRY(entered);
      ASHLAR_TRY(visit(entry, cursor->expires_at_ms(), expected));
    }
    return cursor->status();
  }

  template <typename Visit>
  Status visit_entries(const Visit& visit) {
    const auto cursor = engine_.new_cursor(
        {.from = index_.entries_begin(), .to = index_.entries_end()}, &snapshot_, now_ms_);
    for (; cursor->valid(); cursor->next()) {
      ASHLAR_TRY(count_one());
      visit(cursor->entry());
    }
    return cursor->status();
  }

  // It has its entries; an index that is not ready need not have them.
  Status check_document(std::string_view key, uint64_t expires_at_ms,
                        const DocumentEntries& expected) {
    expected_ += expected.entries.size();
    if (listed_.state != IndexState::kReady) return {};
    for (const DocumentEntries::Entry& entry : expected.entries) {
      ASHLAR_TRY_ASSIGN(const auto stored, find(entry.key));
      if (stored && stored->value == entry.value) ++found_;
      if (!stored) {
        report(key, entry.key, "has no entry");
      } else if (stored->value != entry.value) {
        report(key, entry.key, "has an entry that names something else");
      } else if (stored->expires_at_ms != expires_at_ms) {
        report(key, entry.key, "has an entry that expires at another time");
      }
    }
    for (const std::string& trait : expected.traits) {
      if (index_.times() == TimeOrder::kText && trait_of(trait) >= IndexTrait::kStrings) continue;
      ASHLAR_TRY_ASSIGN(const auto stored, find(trait));
      if (!stored) report(key, {}, "shows a trait that is not noted");
    }
    return {};
  }

  // Entries that no document has. Those that there should be are remembered by their hashes, a part
  // of them at a time, as a document can have thousands, which lie apart in the index.
  Status find_strangers() {
    const uint64_t parts = expected_ / kHashesAtOnce + 1;
    std::vector<uint64_t> own;
    for (uint64_t part = 0; part < parts; ++part) {
      own.clear();
      ASHLAR_TRY(visit_documents([&](const Entry&, uint64_t, const DocumentEntries& expected) {
        for (const DocumentEntries::Entry& entry : expected.entries) {
          const uint64_t hash = hash_entry(entry.key, entry.value);
          if (hash % parts == part) own.push_back(hash);
        }
        return Status();
      }));
      std::sort(own.begin(), own.end());
      ASHLAR_TRY(visit_entries([&](const Entry& entry) {
        const uint64_t hash = hash_entry(entry.key, entry.value);
        if (hash % parts != part || std::binary_search(own.begin(), own.end(), hash)) return;
        const auto split = split_entry(entry.key, entry.value);
        if (split.ok()) report(split->key, entry.key, "has an entry that is not its own");
      }));
    }
    return {};
  }

  static uint64_t hash_entry(std::string_view key, std::string_view value) {
    return hash_key(key) * 3 + hash_key(value);
  }

  void report(std::string_view document_key, std::string_view entry_key, std::string_view what) {
    if (++problems_ > kMaximumProblems) return;
    std::string text = "index '" + index_.name() + "': ";
    if (!document_key.empty()) text.append("key '").append(user_key(document_key)).append("' ");
    text.append(what);
    if (entry_key.size() > kEntriesBeginBytes) {
      text.append(", at ").append(index_.describe_values(entry_key.substr(kEntriesBeginBytes)));
    }
    problem_(std::move(text));
  }

  Status count_one() {
    if (++visited_ % kEntriesBetweenQuestions != 0 || go_on_()) return {};
    return Status::aborted("verification was stopped");
  }

  Engine& engine_;
  const Snapshot& snapshot_;
  const ListedIndex& listed_;
  const Index& index_;
  const uint64_t now_ms_;
  const std::function<bool()>& go_on_;
  const std::function<void(std::string)>& problem_;
  uint64_t expected_ = 0;  // entries that the documents should have
  uint64_t found_ = 0;     // of these, in a ready index
  uint64_t visited_ = 0;
  int problems_ = 0;
};

}  // namespace

namespace {

// Every entry belongs to an index that there is.
Status check_owners(Engine& engine, const Snapshot& snapshot,
                    const std::function<void(std::string)>& problem) {
  std::string from = entries_begin(0);
  const std::string end = end_of_prefix(from.substr(0, from.size() - sizeof(IndexId)));
  while (true) {
    const auto cursor =
        engine.new_cursor({.from = from, .to = end, .limit = 1}, &snapshot, engine.now_ms());
    ASHLAR_TRY(cursor->status());
    if (!cursor->valid()) return {};
    ASHLAR_TRY_ASSIGN(const IndexId id, id_of_entry_key(cursor->entry().key));
    {
      const EpochGuard guard;
      FoundEntry found;
      const Status status = engine.find(definition_key(id), &snapshot, &found);
      if (status.is(StatusCode::kNotFound)) {
        problem("there are entries of an index " + std::to_string(id) + ", but no such index");
      } else {
        ASHLAR_TRY(status);
      }
    }
    from = end_of_prefix(entries_begin(id));
  }
}

}  // namespace

Status check_indexes(Engine& engine, const IndexCatalogue& catalogue,
                     const std::function<bool()>& go_on,
                     const std::function<void(std::string)>& problem) {
  const Snapshot snapshot = engine.take_snapshot();
  ASHLAR_TRY(check_owners(engine, snapshot, problem));
  // After the snapshot: what was dropped in between is not looked at.
  const auto set = catalogue.shared_set();
  for (const ListedIndex& listed : set->indexes()) {
    if (listed.kept_up()) ASHLAR_TRY(listed.index->collation_error());
    if (listed.ready_at > snapshot.sequence() || listed.is_outdated()) continue;
    // Its entries stay until a writer opens the database.
    if (!listed.index->filter_error().ok() || has_skipped_documents(*listed.index, engine))
      continue;
    ASHLAR_TRY(IndexCheck(engine, snapshot, listed, go_on, problem).run());
  }
  return {};
}

}  // namespace ashlar
