// The first part of Database::verify(), which does not look inside collections.
#pragma once

#include "ashlar/database.h"

namespace ashlar {

Result<VerifyReport> verify_files_and_indexes(const Database& database,
                                              const Progress& progress = {});

}  // namespace ashlar
