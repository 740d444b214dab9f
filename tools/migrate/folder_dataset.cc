// The Dataset of a database that this process has open.
#include <algorithm>
#include <utility>

#include "base/try.h"
#include "tools/backend/folder_backend.h"
#include "tools/migrate/dataset.h"
#include "types/string_value.h"

namespace ashlar::tools::migrate {
namespace {

constexpr std::size_t kFolderPageItems = 1000;

Status copy_stored_key(const ServerKey& found, CopiedKey* copy) {
  copy->name = found.key.name;
  copy->type = found.type;
  copy->value = found.value;
  if (found.expires_at_ms != 0) copy->expires_at_ms = found.expires_at_ms;
  if (found.type == redis::KeyType::kString) return {};
  std::vector<redis::Element> page;
  ASHLAR_TRY_ASSIGN(copy->history, found.for_each_element([&](const redis::Element& element) {
    page.push_back(element);
    return page.size() < kFolderPageItems ? Status() : copy->pages.push(std::exchange(page, {}));
  }));
  return copy->pages.push(std::move(page));
}

class FolderDataset final : public Dataset {
 public:
  FolderDataset(const Database& db, std::optional<int> only_database)
      : db_(db), only_database_(only_database) {}

  Result<Overview> inspect() override {
    Overview overview;
    for (int database = 0; database < redis::kDatabaseCount; ++database)
      overview.databases.insert(only_database_.value_or(database));
    return overview;
  }

  Scan scan(int database) override {
    return [this, database, from = std::string()]() mutable -> Result<std::optional<Names>> {
      Names names;
      ASHLAR_TRY(with_store(db_, nullptr, [&](redis::Store& store) {
        return store.for_each_key(
            database, from, "",
            [&](std::string_view name) {
              names.emplace_back(name);
              return names.size() < kFolderPageItems;
            },
            /*visits_jobs=*/true);
      }));
      if (names.empty()) return std::optional<Names>();
      from = names.back() + '\0';
      return std::optional(std::move(names));
    };
  }

  Status read(int database, std::span<const std::string> names, const Visit& visit) override {
    const auto visit_copy = [&](const ServerKey& found) -> Result<bool> {
      CopiedKey copy;
      ASHLAR_TRY(copy_stored_key(found, &copy));
      ASHLAR_TRY(visit(copy));
      return true;
    };
    return with_store(db_, nullptr, [&](redis::Store& store) -> Status {
      for (const std::string& name : names)
        ASHLAR_TRY(visit_stored_key(store, {database, name}, visit_copy).status());
      return {};
    });
  }

  Result<Names> find_missing(int database, Names names) override {
    Names missing;
    ASHLAR_TRY(with_store(db_, nullptr, [&](redis::Store& store) -> Status {
      for (std::string& name : names) {
        ASHLAR_TRY_ASSIGN(const bool exists, store.exists({database, name}));
        if (!exists) missing.push_back(std::move(name));
      }
      return {};
    }));
    return missing;
  }

  Result<std::string> read_range(redis::Key key, uint64_t offset, uint64_t bytes) override {
    std::string part;
    const Status status = with_store(db_, nullptr, [&](redis::Store& store) -> Status {
      ASHLAR_TRY_ASSIGN(auto string, redis::StringValue::open(store, key));
      part.resize(std::min(bytes, string.size() - std::min(offset, string.size())));
      return string.read(offset, part);
    });
    if (!status.is(StatusCode::kWrongType)) ASHLAR_TRY(status);
    return part;
  }

  Result<KeyCount> count() override { return KeyCount(); }

 private:
  const Database& db_;
  const std::optional<int> only_database_;
};

}  // namespace

std::unique_ptr<Dataset> make_folder_dataset(const Database& db, std::optional<int> only_database) {
  return std::make_unique<FolderDataset>(db, only_database);
}

}  // namespace ashlar::tools::migrate
