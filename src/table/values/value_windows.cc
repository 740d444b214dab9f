#include "table/values/value_windows.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/try.h"
#include "table/storage/page_groups.h"

namespace ashlar {
namespace {

constexpr std::size_t kLeastAhead = std::size_t{16} << 10;
// Between two values that follow one another there may be others, which were overwritten.
constexpr uint64_t kNear = uint64_t{16} << 10;

// Where the compressed group begins that has the byte, which is none of the header's.
uint64_t group_begin(uint64_t offset) {
  return kPageBytes + (offset - kPageBytes) / kCompressedGroupBytes * kCompressedGroupBytes;
}

std::size_t most_ahead(const MemoryBudget* budget) {
  if (budget == nullptr) return ValueWindows::kMostBytes;
  constexpr std::size_t kShare = 2048;
  return std::clamp(budget->total() / kShare, kLeastAhead, ValueWindows::kMostBytes);
}

// For a value and so many more, `step` bytes or a little more apart, but little over `most`.
std::size_t room_for(uint64_t more, uint64_t step, std::size_t most) {
  constexpr uint64_t kSlack = 32;
  const uint64_t fitting = std::min(more, std::max<uint64_t>(most / step, 1) - 1);
  return step + fitting * (step + step / kSlack);
}

}  // namespace

void ValueWindows::make_room(Window* window, std::size_t bytes, MemoryBudget* budget) {
  if (bytes <= window->room) return;
  if (!memory_) memory_.emplace(MemoryUse::kCompaction, budget);
  window->bytes.reset();
  memory_->set(memory_->bytes() - std::exchange(window->room, 0));
  window->bytes = std::make_unique_for_overwrite<char[]>(bytes);
  window->room = bytes;
  memory_->set(memory_->bytes() + bytes);
}

ValueWindows::Window& ValueWindows::window_of(uint64_t file_number) {
  auto at = std::find_if(windows_.begin(), windows_.end(),
                         [&](const Window& window) { return window.file_number == file_number; });
  if (at == windows_.end()) {
    if (windows_.size() < kMostWindows) windows_.emplace_back();
    at = std::prev(windows_.end());
    *at = {.file_number = file_number, .bytes = std::move(at->bytes), .room = at->room};
  }
  std::rotate(windows_.begin(), at, at + 1);
  return windows_.front();
}

const char* ValueWindows::find(uint64_t file_number, uint64_t offset, std::size_t bytes) {
  Window& window = window_of(file_number);
  is_known_ = expected_ > 0;
  if (expected_ > 0) --expected_;
  if (offset < window.from || offset + bytes > window.end) return nullptr;
  window.asked_from = offset;
  window.asked_end = offset + bytes;
  return window.bytes.get() + (offset - window.from);
}

Result<const char*> ValueWindows::read(const StoredImage& image, const ValueFileSummary& file,
                                       uint64_t offset, std::size_t bytes, MemoryBudget* budget) {
  const std::size_t most = most_ahead(budget);
  Window& window = window_of(file.file_number);
  uint64_t from = offset;
  uint64_t end = offset + bytes;
  // What was asked for may reach a little into what comes next (most_operation_bytes()).
  const bool was_asked = window.asked_end != 0;
  const bool goes_on = was_asked && from > window.asked_from && from <= window.asked_end + kNear;
  const bool goes_back = was_asked && from < window.asked_from && window.asked_from <= end + kNear;
  if (goes_on || goes_back) {
    window.ahead = std::clamp(2 * window.ahead, kLeastAhead, most);
    const uint64_t step = goes_on ? from - window.asked_from : window.asked_from - from;
    if (is_known_)
      window.ahead = room_for(expected_, std::max<uint64_t>(step, bytes), window.ahead);
  } else {
    // Other files have their share of what is expected.
    const uint64_t values = file.in_key_order ? expected_ / windows_.size() : 0;
    window.ahead = room_for(values, bytes, most);
  }
  if (window.ahead > bytes) {
    if (goes_back || (backwards_ && !goes_on)) {
      from = end - std::min<uint64_t>(end - kPageBytes, window.ahead);
    } else {
      end = from + window.ahead;
    }
  }
  if (image.header().compressed()) {
    from = group_begin(from);
    end = group_begin(end - 1) + kCompressedGroupBytes;
  }
  end = std::min<uint64_t>(end, image.size());
  window.from = window.end = 0;  // in case of an error
  make_room(&window, end - from, budget);
  if (const Status read = image.read(from, window.bytes.get(), end - from); !read.ok()) {
    if (from == offset && end == offset + bytes) return read;
    // What is wrong may be with the neighbours.
    window.ahead = 0;
    from = offset;
    end = offset + bytes;
    ASHLAR_TRY(image.read(from, window.bytes.get(), bytes));
  }
  window.from = from;
  window.end = end;
  window.asked_from = offset;
  window.asked_end = offset + bytes;
  return window.bytes.get() + (offset - from);
}

}  // namespace ashlar
