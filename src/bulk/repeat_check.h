// Keeps an update from being applied again to the documents that a stopped job has changed.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "ashlar/database.h"
#include "bulk/job_change.h"

namespace ashlar::bulk {

enum class Repeat : unsigned char {
  kNow,       // of what an unfinished job has done
  kOnResume,  // by an unfinished job, on the documents that it has yet to reach
};

// Looks for a document that an unfinished job has passed, and of which `change` would alter a field
// as that job has. Returns the message of the refusal or warning, or an empty string if there is
// none. An update that has no effect the second time, such as $set, is no repeat. `change` must be
// prepared. The job `own_name`, which another process may have just started, does not count, and
// neither do the documents that it has passed.
Result<std::string> describe_repeat(const Database& database, const JobChange& change,
                                    std::string_view own_name,
                                    const std::function<bool()>& keep_going,
                                    Repeat repeat = Repeat::kNow);

}  // namespace ashlar::bulk
