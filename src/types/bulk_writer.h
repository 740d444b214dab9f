// Writes keys of any type and size in commits of bounded size, for import and repair.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "ashlar/result.h"
#include "types/elements.h"

namespace ashlar {
class Engine;
class TransactionState;
class WriteCompanionSource;
}  // namespace ashlar

namespace ashlar::redis {

// A collection is built under a new id, and its head is written last. Until then the key keeps what
// it held, and the records of a collection that is never finished are garbage for the sweeper.
//
// A call that fails writes nothing and abandons the open collection.
//
// Ownership: the database must outlive it, and no server may be running on it.
// Threads:   one.
class BulkWriter {
 public:
  // With an `outer` transaction, all writes go there, and none is committed.
  static Result<BulkWriter> open(Engine& engine, const WriteCompanionSource& indexes,
                                 TransactionState* outer = nullptr);
  BulkWriter(BulkWriter&&) noexcept;
  // Drops what is not committed.
  ~BulkWriter();

  // As Store::try_format(). Ask before adding an element that needs the version.
  Result<bool> try_format(uint64_t version);

  Status put_string(Key key, std::string_view value, uint64_t expires_at_ms);
  // As SETRANGE.
  Status put_range(Key key, uint64_t offset, std::string_view bytes);
  // As import_library().
  Status put_library(std::string_view code);
  Status erase(Key key);
  // Removes the stored keys that begin with `prefix`.
  Status remove_prefix(std::string_view prefix);

  // Opens a collection that will replace the key, and abandons one that is open.
  Status begin(Key key, KeyType type, uint64_t expires_at_ms);
  // These two are as in CollectionBuilder, for the open collection.
  Status add(const Element& element);
  Result<uint64_t> finish(const std::optional<StreamHistory>& history);

  Status commit();
  // The number of strings and finished collections that are committed, and that are not yet.
  uint64_t committed_keys() const;
  uint64_t pending_keys() const;

 private:
  struct State;

  explicit BulkWriter(std::unique_ptr<State> state);

  std::unique_ptr<State> state_;
};

}  // namespace ashlar::redis
