#include "tools/migrate/comparison.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/try.h"
#include "tools/migrate/key_digest.h"
#include "types/server_keys.h"

namespace ashlar::tools::migrate {
namespace {

constexpr uint64_t kMostNamedDifferences = 20;
// A key that differs is read again, since it or its fields may have expired between the readings of
// the two sides.
constexpr int kComparisonAttempts = 3;

// The state of one compare().
struct Comparison {
  // Returns how many of the source's keys have an expiry time.
  Result<uint64_t> compare_keys(int database, Names names) {
    uint64_t expiring = 0;
    uint64_t horizon_ms = kHorizonOfAllFields;
    for (int attempt = 1; !names.empty(); ++attempt) {
      const uint64_t begin_ms = present_horizon_ms();
      ASHLAR_TRY_ASSIGN(KeyDigests wanted, from.digests(database, names, horizon_ms));
      ASHLAR_TRY_ASSIGN(KeyDigests found, to.digests(database, names, horizon_ms));
      // The next attempt may take twice as long.
      const uint64_t end_ms = std::max(begin_ms, present_horizon_ms());
      horizon_ms = end_ms + 2 * (end_ms - begin_ms);
      for (std::string& name : std::exchange(names, {})) {
        if (attempt == 1 && wanted[name].expires_at_ms != 0) ++expiring;
        const std::string_view difference = difference_of(wanted[name], found[name]);
        if (difference.empty()) continue;
        if (attempt < kComparisonAttempts) {
          names.push_back(std::move(name));
        } else if (++report.different <= kMostNamedDifferences) {
          on_note(fmt::format("{} {}", redis::key_text({database, name}), difference));
        }
      }
    }
    return expiring;
  }

  // Gives each batch of one side to `visit`, which returns how many of its keys are known to
  // expire. Then it checks the listing against the side's own count.
  Status scan(const InspectedDataset& side, std::string_view role,
              const std::function<Result<uint64_t>(int database, Names names)>& visit) const {
    KeyCount listed;
    ASHLAR_TRY(side.for_each_batch([&](int database, Names names) -> Status {
      const uint64_t keys = names.size();
      if (std::erase(names, kMarkerKey) > 0) {
        on_note(fmt::format(
            "warning: an import into the {} has not finished; before the application writes there, "
            "let --follow drain, or end it and delete the {}",
            role, redis::key_text({database, kMarkerKey})));
      }
      ASHLAR_TRY_ASSIGN(const uint64_t expiring, visit(database, std::move(names)));
      listed = {listed.keys + keys, listed.lasting + keys - expiring};
      return {};
    }));
    ASHLAR_TRY_ASSIGN(const KeyCount counted, side.keys.count());
    side.keys.unlisted.clear();
    note_unlisted_keys(counted, listed, &side.keys.unlisted);
    return {};
  }

  InspectedDataset from;
  InspectedDataset to;
  const OnNote& on_note;
  ComparisonReport report{};
};

}  // namespace

Result<ComparisonReport> compare(
    Dataset& source, Dataset& target, const OnNote& on_note,
    const std::function<void(uint64_t done, uint64_t total)>& on_progress) {
  Comparison run{{source, {}}, {target, {}}, on_note};
  ASHLAR_TRY_ASSIGN(run.from.overview, source.inspect());
  ASHLAR_TRY_ASSIGN(run.to.overview, target.inspect());
  ASHLAR_TRY(run.scan(run.from, "source", [&](int database, Names names) {
    run.report.compared += names.size();
    on_progress(run.report.compared, run.from.overview.keys);
    return run.compare_keys(database, std::move(names));
  }));
  ASHLAR_TRY(run.scan(run.to, "target", [&](int database, Names names) -> Result<uint64_t> {
    if (run.from.overview.databases.contains(database)) {
      ASHLAR_TRY_ASSIGN(names, source.find_missing(database, std::move(names)));
    }
    return run.compare_keys(database, std::move(names));
  }));
  for (const InspectedDataset* const side : {&run.from, &run.to}) {
    ASHLAR_TRY_ASSIGN(const Overview last, side->keys.inspect());
    if (last.incarnation != side->overview.incarnation)
      return Status::conflict("a server has restarted or moved slots; compare again");
  }
  return run.report;
}

}  // namespace ashlar::tools::migrate
