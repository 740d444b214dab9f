#include "commands/data/json_commands.h"

#include "commands/data/families.h"

namespace ashlar::redis {

void add_json_commands(CommandTable* table) {
  table->add("json", json_commands::read_specs());
  table->add("json", json_commands::write_specs());
  table->add("json", json_commands::edit_specs());
}

}  // namespace ashlar::redis
