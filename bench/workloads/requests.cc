#include "workloads/requests.h"

#include <algorithm>
#include <cmath>
#include <map>

namespace kvb {
namespace {

// Gray et al., "Quickly generating billion-record synthetic databases", SIGMOD 1994, whose letters
// these are.
class Zipf {
 public:
  // Made once for each count: that takes a while, in which an engine would catch up.
  static const Zipf& of(uint64_t count) {
    static std::map<uint64_t, Zipf> known;
    return known.try_emplace(count, count).first->second;
  }

  explicit Zipf(uint64_t count)
      : count_(count),
        zeta_(zeta(count)),
        zeta_of_two_(zeta(2)),
        eta_((1 - std::pow(2.0 / count, 1 - kTheta)) / (1 - zeta_of_two_ / zeta_)) {}

  // 0 is the most popular.
  uint64_t draw_rank(Random& random) const {
    const double share = share_of(random.next());
    if (share * zeta_ < 1) return 0;
    if (share * zeta_ < zeta_of_two_) return 1;
    const double rank = count_ * std::pow(eta_ * share - eta_ + 1, 1 / (1 - kTheta));
    return std::min(static_cast<uint64_t>(rank), count_ - 1);
  }

 private:
  static constexpr double kTheta = 0.99;
  static double zeta(uint64_t count) {
    double sum = 0;
    for (uint64_t i = 1; i <= count; ++i) sum += std::pow(i, -kTheta);
    return sum;
  }

  uint64_t count_;
  double zeta_;
  double zeta_of_two_;
  double eta_;
};

// Of the newest records, which other threads may not have inserted yet.
constexpr uint64_t kRecordsLeftOut = 64;

Record draw_record(Popularity popularity, uint64_t loaded, uint64_t newest, Random& random) {
  if (popularity == Popularity::kUniform) return random.below(loaded);
  const uint64_t rank = Zipf::of(loaded).draw_rank(random);
  if (popularity == Popularity::kSkewed) return scramble(rank + 12345) % loaded;
  return newest - std::min(rank, newest);
}

}  // namespace

std::vector<std::vector<Request>> draw_requests(const Bench& bench, const Step& step,
                                                const Mix& mix) {
  const Config& config = bench.config();
  const uint64_t seed = config.seed * 31 + std::hash<std::string>()(step.name) % 1'000'003;
  std::vector<Random> randoms;
  for (int thread = 0; thread < step.threads; ++thread) randoms.emplace_back(seed + 7919 * thread);
  const uint64_t each =
      config.operation_count / mix.divisor / (mix.is_for_each_thread ? 1 : step.threads);
  const uint64_t left_out = step.threads > 1 ? kRecordsLeftOut : 0;

  std::vector<std::vector<Request>> requests(step.threads);
  uint64_t newest = bench.record_count() - 1;
  for (uint64_t i = 0; i < each * step.threads; ++i) {
    Random& random = randoms[i % step.threads];
    Request& request = requests[i % step.threads].emplace_back();
    request.kind = static_cast<int>(random.below(100)) < mix.first_percent ? mix.first : mix.second;
    request.record = request.kind == Request::kInsert
                         ? ++newest
                         : draw_record(mix.popularity, config.record_count,
                                       newest - std::min(left_out, newest), random);
    if (request.kind == Request::kScan || request.kind == Request::kScanMissing) {
      request.entries = mix.scan_entries > 0 ? mix.scan_entries : 1 + random.below(100);
    }
  }
  if (newest >= bench.keys().most_records())
    die(step.name + " inserts too many records for this --n");
  return requests;
}

}  // namespace kvb
