// What the system says that this process, and the machine, have used (proc(5)).
#pragma once

#include <cstdint>
#include <string>

namespace kvb {

// Counters, of which differences mean something; 0 where the system does not tell.
struct Usage {
  // The device is that of `folder`, if there is one.
  static Usage now(const std::string& folder = {});
  Usage operator-(const Usage& before) const;

  double seconds = 0;
  double cpu_s = 0;          // all threads, in the program and in the system
  double machine_cpu_s = 0;  // all processes
  double steal_s = 0;        // that processors waited for the host
  uint64_t read_bytes = 0;   // past the system's cache
  uint64_t write_bytes = 0;
  uint64_t device_read_bytes = 0;  // all processes
  uint64_t device_write_bytes = 0;
};

struct Memory {
  static Memory now();
  static void reset_peak();

  double peak_mib = 0;  // resident, with the pages of mapped files
  double anonymous_mib = 0;
};

// Blocks until other processes have had less than a fifth of a processor for half a second.
void wait_until_others_are_quiet(double timeout_s);
// Blocks until this process does next to nothing, ten minutes at most: for engines that can't tell
// whether they still compact.
void wait_until_process_is_idle();

}  // namespace kvb
