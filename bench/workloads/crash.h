// A process is killed in the middle of a load; all that it had acknowledged must be there.
#pragma once

#include "harness/bench.h"
#include "workloads/step.h"

namespace kvb {

// That process is this program, with the same command line and this flag.
inline constexpr const char* kVictimFlag = "--fill-until-killed";

void crash(Bench& bench, const Step& step);
// What the program has to call then.
[[noreturn]] void fill_until_killed(const Config& config);

}  // namespace kvb
