// The numbered files in a folder that belong to the database, without a user's files that only have
// the same kind of name (env/file_sample.h).
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "env/env.h"
#include "env/file_sample.h"
#include "version/file_names.h"

namespace ashlar {

// Whether the file begins as the database's files of that name do. Sort files have no signature,
// and are recognized by their random 64-bit number.
bool has_signature(const FileSample& sample, const FileName& name);

struct NumberedFile {
  FileName name;
  bool is_readable = true;  // if not, only its number suggests that it is the database's
};

// `newest`: a file number that the database is known to have reached, or 0. Files for which `skip`
// returns true are neither opened nor returned. kBusy and kOutOfMemory, and errors of listing.
Result<std::vector<NumberedFile>> list_numbered_files(
    Env& env, const std::string& folder, uint64_t newest,
    const std::function<bool(const FileName&)>& skip = {});

}  // namespace ashlar
