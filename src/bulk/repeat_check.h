// Keeps an update from being applied twice to the documents of a stopped job.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "ashlar/database.h"
#include "bulk/job_change.h"

namespace ashlar::bulk {

// Looks for a document of which `change` would alter a field as an unfinished job has done, or will
// do when it is resumed. Returns the message of the refusal, or an empty string if there is
// none. An update that has no effect the second time, such as $set, is no repeat. `change` must be
// prepared. The job `own_name`, which another process may have just started, does not count, and
// neither do the documents that it has passed.
Result<std::string> describe_repeat(const Database& database, const JobChange& change,
                                    std::string_view own_name,
                                    const std::function<bool()>& keep_going);

}  // namespace ashlar::bulk
