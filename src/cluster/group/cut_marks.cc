#include "cluster/group/cut_marks.h"

#include <algorithm>
#include <utility>

#include "base/mutants.h"

namespace ashlar::cluster {

void CutMarks::take(Request request, Respond respond, uint64_t now_ns) {
  if (request.verb == Verb::kMark) {
    arrived_.emplace_back(std::move(request), std::move(respond));
    return;
  }
  ends_ns_.erase(request.snapshot);
  const Response sealed{.outcome = replica_.participant.check_mark(request),
                        .sequence = held_since_ns_ == 0 ? 0 : now_ns - held_since_ns_};
  if (sealed.outcome != Outcome::kOk || ASHLAR_MUTANT("seal-not-confirmed")) return respond(sealed);
  // A new term would have begun with an entry, so one that is confirmed must be the same.
  replica_.confirm_lead([&leadership = replica_.leadership,
                         term = replica_.leadership.serving_term(), sealed,
                         respond = std::move(respond)](bool is_confirmed) {
    respond(is_confirmed && term != 0 && term == leadership.serving_term()
                ? sealed
                : Response{Outcome::kLost});
  });
}

// The limit of a later mark counts from when the entry began to wait, so marks cannot starve it.
uint64_t CutMarks::advance(uint64_t now_ns, bool is_applying, bool has_unapplied) {
  constexpr uint64_t kLongestMarkMs = 2000;
  const bool serves = replica_.leadership.serves();
  std::erase_if(ends_ns_, [&](const auto& mark) { return !serves || mark.second <= now_ns; });
  if (ends_ns_.empty()) held_since_ns_ = 0;
  if (!ends_ns_.empty() && has_unapplied && held_since_ns_ == 0) held_since_ns_ = now_ns;
  if (!serves || (!is_applying && (!has_unapplied || !ends_ns_.empty()))) {
    for (const auto& [request, respond] : std::exchange(arrived_, {})) {
      Response marked = serves ? replica_.participant.mark(request) : Response{Outcome::kLost};
      if (marked.outcome == Outcome::kOk)
        ends_ns_[marked.token] = (held_since_ns_ != 0 ? held_since_ns_ : now_ns) +
                                 std::min(request.limit, kLongestMarkMs) * 1'000'000;
      respond(std::move(marked));
    }
  }
  uint64_t end_ns = 0;
  for (const auto& mark : ends_ns_) end_ns = std::max(end_ns, mark.second);
  return end_ns;
}

}  // namespace ashlar::cluster
