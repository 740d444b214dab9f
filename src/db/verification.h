// Reads every file of an open database and checks it, beside writers.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "db/core/engine_context.h"
#include "db/log/log_retention.h"
#include "db/write/huge_values.h"
#include "read/view_publisher.h"
#include "version/version_set.h"

namespace ashlar {

// What Engine::verify() has read and found.
struct VerifyFindings {
  uint64_t files = 0;
  uint64_t bytes = 0;
  uint64_t entries = 0;
  std::vector<std::string> problems;
};

// Threads: any.
class Verification {
 public:
  Verification(const EngineContext& context, const VersionSet& versions, const ViewPublisher& views,
               const LogRetention& log, const HugeValues& huge_values)
      : context_(context),
        versions_(versions),
        views_(views),
        log_(log),
        huge_values_(huge_values) {}

  // Problems are findings; an error means that the check itself could not go on.
  Status verify(const std::function<bool(uint64_t done, uint64_t total)>& progress,
                VerifyFindings* findings) const;

 private:
  void check_pointers(const Version& version, VerifyFindings* findings) const;
  Status verify_log(VerifyFindings* findings) const;

  const EngineContext& context_;
  const VersionSet& versions_;
  const ViewPublisher& views_;
  const LogRetention& log_;
  const HugeValues& huge_values_;
};

}  // namespace ashlar
