// The clients that have sent MONITOR, and the lines that they get.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/mutex.h"
#include "server/run/client.h"

namespace ashlar::redis {

// Appends the command as one line, without its time. Administrative commands are left out, secret
// arguments are hidden, and all lines of one request are cut at 8 MiB.
void append_monitor_line(const Command& command, Arguments arguments, int database,
                         std::string_view source, std::string* lines);

// A client stays a monitor while its ClientRecord::is_monitor is set.
//
// Threads: any.
class Monitors {
 public:
  void add(const Client& client);
  // Sends lines from append_monitor_line() with the present time. False if no monitor is left.
  bool send(std::string_view lines);
  bool empty() const;

 private:
  struct Monitor {
    std::shared_ptr<const ClientRecord> record;
    Mailbox* home = nullptr;
  };

  mutable Mutex mutex_;
  std::vector<Monitor> monitors_ ASHLAR_GUARDED_BY(mutex_);
};

}  // namespace ashlar::redis
