#include "env/read_ahead.h"

#include <algorithm>
#include <new>
#include <vector>

namespace ashlar {
namespace {

// Many items may share a page. A thread that must not wait has little time, too.
constexpr std::size_t kProbesWithoutWaiting = 256;
constexpr std::size_t kProbesOnWorker = 4096;
// Reads that depend on each other: an index page, a head, a member, its value.
constexpr int kDependentReads = 4;

bool is_refused(const ReadProbe& probe, std::size_t item) {
  const NoWaitScope no_wait;
  const uint64_t before = ReadBuffer::thread_misses();
  probe(item);
  return ReadBuffer::thread_misses() != before;
}

}  // namespace

std::size_t prefetch_items(std::size_t first, std::size_t end, const ReadProbe& probe) {
  if (RemoteReads::is_active()) {
    for (end = std::min(end, first + kProbesOnWorker); first < end; ++first) probe(first);
    return end;
  }
  ReadBuffer* const buffer = ReadBuffer::current();
  if (buffer == nullptr || first >= end) return end;
  const bool may_wait = !NoWaitScope::is_active();
  end = std::min(end, first + (may_wait ? kProbesOnWorker : kProbesWithoutWaiting));
  try {
    if (may_wait) buffer->make_room();
    std::vector<std::size_t> missed;
    for (; first < end && !buffer->is_full(); ++first) {
      if (is_refused(probe, first)) missed.push_back(first);
    }
    for (int round = 1; may_wait && buffer->miss_count() > 0; ++round) {
      buffer->fetch_and_wait();
      if (round == kDependentReads) break;
      std::erase_if(missed, [&](std::size_t item) { return !is_refused(probe, item); });
    }
    return first;
  } catch (const std::bad_alloc&) {
    return end;  // they are read one by one
  }
}

}  // namespace ashlar
