// What runs have for each partition. Writers seldom spread their keys evenly: most may go to the
// end, or to a few hot ranges, and a partition that gets hardly any is not worth writing anew.
#pragma once

#include <cstddef>
#include <map>

#include "version/version.h"

namespace ashlar {

// About how many bytes of the runs' tables belong to each partition that one of them reaches into,
// by its index. Seeks each border of a partition in the tables that lie across it, which may wait
// for the disk; a table that can't be read counts as evenly spread. Any thread.
std::map<std::size_t, double> incoming_bytes(const Version& version);

}  // namespace ashlar
