// Where the library refuses a call of run_immediately(). Disk reads obey its NoWaitScope.
#pragma once

#include "ashlar/status.h"

namespace ashlar::immediate {

// Whether the calling thread is inside run_immediately().
bool is_active();
// Before a wait. kBusy inside run_immediately(), which then returns false.
Status check_wait();
// Between two short steps of work that may be long. As check_wait(), once the time is up. The time
// starts with the first check, so a call that makes none does not read the clock.
Status check_time();

}  // namespace ashlar::immediate
