// Keeps an update from being applied again to the documents that a stopped job has changed.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "ashlar/database.h"
#include "bulk/job_change.h"

namespace ashlar::bulk {

// Looks for a document that an unfinished job has passed, and of which `change` would alter a field
// as that job has. Returns the message of the refusal, or an empty string if there is none. An
// update that has no effect the second time, such as $set, is no repeat. `change` must be prepared.
// The job `own_name`, which another process may have just started, does not count.
Result<std::string> describe_repeat(const Database& database, const JobChange& change,
                                    std::string_view own_name,
                                    const std::function<bool()>& keep_going);

}  // namespace ashlar::bulk
