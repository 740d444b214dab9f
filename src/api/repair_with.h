// Repair with a further step, for the layers above the public API.
#pragma once

#include <functional>
#include <string_view>

#include "ashlar/database.h"
#include "ashlar/repair.h"

namespace ashlar {

// Changes the new database, and may add notes to the report. Runs again if repair starts over.
using MendRepaired = std::function<Status(Database& database, RepairReport* report)>;

// As repair(). `mend`, unless null, runs before the new database is verified and gets its name.
Status repair_with(std::string_view path, std::string_view destination,
                   const RepairOptions& options, const MendRepaired& mend, RepairReport* report);

}  // namespace ashlar
