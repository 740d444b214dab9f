// How many files that are read now and then a process keeps open: others need descriptors too.
#pragma once

#include <list>

namespace ashlar {

// Whoever keeps such a file open needs one of the places for them, of which there are half as many
// as the process may have descriptors (RLIMIT_NOFILE), and fewer while others have most of those.
//
// Threads: its owner takes and leaves it; any thread may ask for the descriptors of all.
class DescriptorPlace {
 public:
  DescriptorPlace(const DescriptorPlace&) = delete;
  DescriptorPlace& operator=(const DescriptorPlace&) = delete;

  // Has some files closed, for somebody who found no descriptor left. False if none could be.
  static bool free_some();

 protected:
  DescriptorPlace() = default;
  ~DescriptorPlace() = default;

  // For the file that has been opened as `descriptor`. False if there is no place left.
  bool take(int descriptor);
  // Returns when nobody is within close_if_unused(), which is not called again.
  void leave();

 private:
  class All;

  // Closes the file and returns true, unless somebody reads it now or it has to stay open. Must not
  // take or leave a place.
  virtual bool close_if_unused() = 0;

  bool is_taken_ = false;  // this and the next under the mutex of all
  std::list<DescriptorPlace*>::iterator position_;
};

}  // namespace ashlar
