#include "db/background/purge_pass.h"

#include <algorithm>

#include "base/try.h"

namespace ashlar {
namespace {

// A probe of a few entries would often miss a smaller share of garbage.
constexpr double kShareFoundByProbe = 0.2;
constexpr std::size_t kCandidatesPerBatch = 16;
constexpr uint64_t kMaximumMovedValueBytes = uint64_t{512} << 20;

std::set<uint64_t> table_numbers_of(const Version& version) {
  std::set<uint64_t> numbers;
  for (const auto& table : version.all_tables()) numbers.insert(table->summary.file_number);
  return numbers;
}

}  // namespace

void PurgePass::drop_deleted_tables() {
  // A purge begins with a sync of the WAL, which most range deletions are not worth.
  const bool has_any = can_purge(parts_.jobs.liveness_at(parts_.jobs.horizon()), {});
  if (has_any) purge({PurgeRequest()});
}

// Purges begin long before all SSTables are surveyed, which takes many reads if they are paged.
void PurgePass::purge_tables() {
  std::set<uint64_t> unsurveyed = table_numbers_of(*parts_.versions.current());
  while (!unsurveyed.empty() && goal_.least_share() <= 1) {
    purge_candidates(find_candidates(&unsurveyed));
  }
}

void PurgePass::purge_candidates(const std::vector<Candidate>& candidates) {
  double failed_bytes = 0;  // of the last output that could not be written
  for (const Candidate& candidate : candidates) {
    if (candidate.share() < goal_.least_share()) return;
    if (failed_bytes > 0 && candidate.garbage.kept_bytes > failed_bytes / 2) continue;
    const bool purged = purge({{.table = candidate.table}});
    failed_bytes = !purged && error_.is(StatusCode::kNoSpace) ? candidate.garbage.kept_bytes : 0;
  }
}

// Each round leaves more room for the next.
void PurgePass::empty_value_files() {
  while (true) {
    const uint64_t most = std::min(parts_.log.room_bytes() / 3, kMaximumMovedValueBytes);
    const SparseValueFiles sparse =
        find_sparse_value_files(*parts_.versions.current(), goal_.least_share(), most);
    if (sparse.files.empty() || sparse.garbage_bytes < goal_.least_bytes) return;
    std::vector<PurgeRequest> requests;
    requests.reserve(sparse.tables.size());
    for (const uint64_t table : sparse.tables) requests.push_back({table, sparse.files});
    if (!purge(requests)) return;
  }
}

// Takes SSTables from *unsurveyed until it has a batch. Those with the largest share of garbage
// come first.
std::vector<PurgePass::Candidate> PurgePass::find_candidates(std::set<uint64_t>* unsurveyed) {
  const uint64_t start_ns = parts_.context.env.monotonic_ns();
  const Liveness liveness = parts_.jobs.liveness_at(parts_.jobs.horizon());
  const double least_share = goal_.least_share();
  std::vector<Candidate> candidates;
  double bytes = 0;
  const std::set<uint64_t> wanted = std::exchange(*unsurveyed, {});
  for (const auto& table : liveness.version()->all_tables()) {
    if (!wanted.contains(table->summary.file_number)) continue;
    if (candidates.size() >= kCandidatesPerBatch && bytes >= goal_.least_bytes) {
      unsurveyed->insert(table->summary.file_number);
      continue;
    }
    if (table->is_damaged() || parts_.context.stopping.load()) continue;
    const auto garbage = survey_table(liveness, *table, least_share < kShareFoundByProbe);
    if (!garbage.ok()) error_ = garbage.status();
    const Candidate candidate{table->summary.file_number, garbage.value_or(TableGarbage())};
    if (candidate.garbage.bytes == 0 || candidate.share() < least_share) continue;
    candidates.push_back(candidate);
    bytes += candidate.garbage.bytes;
  }
  survey_ns_ += parts_.context.env.monotonic_ns() - start_ns;
  if (bytes < goal_.least_bytes) candidates.clear();
  std::ranges::sort(candidates, std::greater(), &Candidate::share);
  return candidates;
}

// Keeps the ballast, if it needs it, until the last request: only that one may free a value file.
// Returns whether all requests were carried out.
bool PurgePass::purge(const std::vector<PurgeRequest>& requests) {
  std::size_t next = 0;
  std::size_t done = 0;
  const Status status = parts_.scheduler.run_with_ballast([&]() -> Status {
    ASHLAR_TRY(parts_.context.stopping.load() ? merge_stopped() : Status());
    for (; next < requests.size(); ++next) {
      ASHLAR_TRY_ASSIGN(const bool purged, parts_.jobs.purge(requests[next]));
      if (purged) ++done;
      parts_.memory.collect_retired();
    }
    return {};
  });
  if (!status.ok()) error_ = status;
  if (done < requests.size()) return false;
  has_purged_ = true;
  goal_.on_progress();
  return true;
}

}  // namespace ashlar
