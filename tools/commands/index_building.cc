#include "tools/commands/index_building.h"

#include <algorithm>
#include <chrono>
#include <future>

#include "base/try.h"
#include "tools/input/interrupt.h"
#include "tools/output/progress_bar.h"

namespace ashlar::tools {

constexpr std::chrono::milliseconds kPollInterval{20};

Result<std::optional<IndexInfo>> find_index(Database& db, std::string_view name) {
  ASHLAR_TRY_ASSIGN(const auto all, db.indexes());
  const auto found = std::ranges::find(all, name, &IndexInfo::name);
  return found == all.end() ? std::optional<IndexInfo>() : std::optional<IndexInfo>(*found);
}

Status watch_building(Database& db, const IndexText& index) {
  if (interrupted()) return interrupted_error();
  auto made =
      std::async(std::launch::async, [&] { return db.create_index(index.name, index.options); });
  ProgressBar bar(stderr, "index", "documents");
  while (made.wait_for(kPollInterval) != std::future_status::ready) {
    if (interrupted()) {
      // Not there yet, or no more: the next turn tells.
      (void)db.drop_index(index.name);
      continue;
    }
    const auto info = find_index(db, index.name);
    if (info.ok() && *info) {
      bar.update((*info)->documents_done, (*info)->documents_total, (*info)->documents_done);
    }
  }
  const Status status = made.get();
  // A server goes on building after the wait for it was given up.
  if (status.is(StatusCode::kAborted) && interrupted()) (void)db.drop_index(index.name);
  return !status.ok() && interrupted() ? interrupted_error() : status;
}

}  // namespace ashlar::tools
