// The commands on data, one function for each family.
#pragma once

#include "commands/core/command_table.h"

namespace ashlar {
class Database;
}

namespace ashlar::redis {

void add_string_commands(CommandTable* table);
// Generic commands on keys of any type, expiry, and whole databases.
void add_key_commands(CommandTable* table);
void add_hash_commands(CommandTable* table);
void add_list_commands(CommandTable* table);
void add_set_commands(CommandTable* table);
void add_sorted_set_commands(CommandTable* table);
void add_geo_commands(CommandTable* table);
void add_stream_commands(CommandTable* table);
void add_json_commands(CommandTable* table);
// ASH.RANGE, ASH.FIND, ASH.INDEX and their relatives. The database must outlive the table.
// The database of the call's store.
using DatabaseOfCall = std::function<Database&(const Call& call)>;
// An error prevents the creation of a collated index. May be empty.
using CollationCheck = std::function<Status(const Call& call)>;
void add_query_commands(CommandTable* table, const DatabaseOfCall& database,
                        const CollationCheck& check_collation = {});

}  // namespace ashlar::redis
