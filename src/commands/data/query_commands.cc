#include "commands/data/query_commands.h"

#include "commands/data/families.h"

namespace ashlar::redis {

void add_query_commands(CommandTable* table, const DatabaseOfCall& database,
                        const CollationCheck& check_collation) {
  table->add("ashlar", query_commands::range_specs());
  table->add("ashlar", query_commands::document_specs());
  table->add("ashlar", query_commands::patch_specs(table));
  table->add("ashlar", query_commands::maintenance_specs(database, check_collation));
}

}  // namespace ashlar::redis
