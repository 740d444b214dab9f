#include "types/server_keys.h"

#include "base/printable.h"
#include "base/try.h"
#include "txn/transaction_state.h"

namespace ashlar::redis {

Status for_each_server_key(Store& store, std::string_view from, std::string_view to,
                           const VisitServerKey& visit) {
  // A second cursor over the embedded keys tells them from heads without a point read for each.
  const auto plain = store.transaction().new_cursor({.from = std::string(from),
                                                     .to = std::string(to),
                                                     .user_keys = true,
                                                     .keys_only = true,
                                                     .skips_jobs = true});
  bool goes_on = true;
  for (int database = 0; goes_on && database < kDatabaseCount; ++database) {
    const auto visit_name = [&](std::string_view name) -> Result<bool> {
      ASHLAR_TRY(plain->status());
      if (database == 0 && plain->valid() && plain->entry().key == name) {
        plain->next();
        return true;
      }
      ASHLAR_TRY_ASSIGN(goes_on, visit({database, name}));
      return goes_on;
    };
    ASHLAR_TRY(store.for_each_key(database, from, to, visit_name));
  }
  return {};
}

std::string key_text(Key key) {
  constexpr std::size_t kShownNameBytes = 256;
  std::string text = "key '" + printable(key.name.substr(0, kShownNameBytes));
  text += key.name.size() > kShownNameBytes ? "...'" : "'";
  return key.database == 0 ? text : text + " of database " + std::to_string(key.database);
}

}  // namespace ashlar::redis
