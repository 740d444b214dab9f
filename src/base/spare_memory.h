// Memory between two uses.
//
// What is given back to the system and taken again is cleared on the way, and on a virtual machine
// the host may have to find it anew: for 160 MB that took 8 to 200 ms. Overwriting large values
// gives back as much as it takes, in pieces of one size.
#pragma once

#include <cstddef>
#include <vector>

#include "base/spin_mutex.h"

namespace ashlar {

class MemoryBudget;

// Pieces of mapped memory, all of the size that was last asked for.
//
// Ownership: of the pieces, which count in the budget that it belongs to.
// Threads:   any.
class SpareMemory {
 public:
  struct Piece {
    char* data = nullptr;
    bool is_of_huge_pages = false;  // mostly
  };

  // Keeps `most_bytes` at most.
  SpareMemory(std::size_t most_bytes, MemoryBudget& budget);
  ~SpareMemory() { drop(); }
  SpareMemory(const SpareMemory&) = delete;
  SpareMemory& operator=(const SpareMemory&) = delete;

  // A piece of that size, which holds whatever it held; its data is null if there is none.
  Piece take(std::size_t bytes);
  // Takes the piece over, unless it is of another size, there are enough, or the budget has no
  // room.
  bool keep(Piece piece, std::size_t bytes);
  // Gives all of them back to the system, and keeps none until somebody asks again.
  void drop();

 private:
  // At least this large, so that there is always room to note another.
  static constexpr std::size_t kLeastBytes = std::size_t{1} << 20;

  const std::size_t most_bytes_;
  MemoryBudget& budget_;
  SpinMutex mutex_;
  std::size_t size_ = 0;       // guarded by mutex_, as is
  std::vector<Piece> pieces_;  // of size_ bytes each
};

}  // namespace ashlar
