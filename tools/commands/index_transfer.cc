#include "tools/commands/index_transfer.h"

#include <fmt/format.h>

#include "base/try.h"
#include "filter/path_text.h"
#include "tools/commands/index_building.h"
#include "tools/format/text.h"
#include "tools/import/index_lines.h"
#include "tools/input/interrupt.h"

namespace ashlar::tools {
namespace {

Status import_index(Session& session, const IndexInfo& index) {
  Database& db = session.db();
  ASHLAR_TRY_ASSIGN(const auto existing, find_index(db, index.name));
  if (existing) {
    if (format_index_line(*existing) != format_index_line(index))
      return Status::invalid_argument("the database has another index of this name");
    return existing->state == IndexState::kFailed ? db.rebuild_index(index.name) : Status();
  }
  if (session.in_transaction())
    return Status::invalid_argument("indexes cannot be created within a transaction");
  return watch_building(db, {.name = index.name, .options = index.options});
}

}  // namespace

Result<std::vector<IndexInfo>> indexes_to_export(Session& session, const Arguments& arguments) {
  const std::optional<Target>& server = session.server();
  if (server && server->url.database != 0) return std::vector<IndexInfo>();
  Result<std::vector<IndexInfo>> listed = session.db().indexes();
  if (listed.ok()) {
    const std::string_view prefix = arguments.value("--prefix");
    std::erase_if(*listed, [&](const IndexInfo& index) {
      return !index.options.prefix.starts_with(prefix) && !prefix.starts_with(index.options.prefix);
    });
    for (IndexInfo& index : *listed) quote_signs(&index.options.fields);
  }
  return choose_indexes(listed, arguments.has("--with-indexes"),
                        [&](const std::string& message) { session.out().note(message); });
}

Result<uint64_t> import_indexes(Session& session, const Arguments& arguments,
                                std::vector<IndexInfo> indexes) {
  if (indexes.empty() && arguments.has("--with-indexes")) {
    session.out().note(
        "warning: the source has no indexes; a file has them only from export --with-indexes");
  }
  uint64_t refused = 0;
  if (indexes.empty() || arguments.has("--check")) return refused;
  ASHLAR_TRY(session.open(Access::kWrite));
  for (IndexInfo& index : indexes) {
    index.options.prefix.insert(0, arguments.value("--prefix"));
    const Status status = import_index(session, index);
    if (interrupted()) return interrupted_error();
    if (!status.ok()) ++refused;
    const std::string name = escape(index.name);
    session.out().note(status.ok()
                           ? fmt::format("index {} imported", name)
                           : fmt::format("left out, the index {}: {}", name, status.message()));
  }
  return refused;
}

}  // namespace ashlar::tools
