// What the machine itself can do: the ceiling above every engine's figures. Each call prints a line
// for each limit, and blocks for up to a minute.
#pragma once

#include <string>

namespace kvb {

// Clocks, system calls, locks, and what the harness adds to an operation.
void print_processor_limits();
// Of up to 2 GiB, less with a `scale` below a half.
void print_memory_limits(double scale);
// With a file of `scale` GiB in that folder, which is made if need be. Takes O_DIRECT, or dies.
void print_disk_limits(const std::string& folder, double scale);

}  // namespace kvb
