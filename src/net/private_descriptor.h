// A file descriptor that a forked child does not keep. Its copy of a socket would hide the end of
// this process from the other side, and its copy of a lock would stay locked.
#pragma once

#include <functional>
#include <utility>

namespace ashlar::net {

// Ownership: a child process must not destroy the objects that it inherits.
class PrivateDescriptor {
 public:
  // Calls `open`, which must not block, while no thread can fork. errno keeps its failure.
  explicit PrivateDescriptor(const std::function<int()>& open);
  PrivateDescriptor(PrivateDescriptor&& other) noexcept
      : number_(std::exchange(other.number_, -1)) {}
  ~PrivateDescriptor();

  bool is_open() const { return number_ >= 0; }
  int get() const { return number_; }

 private:
  int number_ = -1;
};

// The same for a descriptor that something else closes, after the end of this object.
class ClosedInChild {
 public:
  explicit ClosedInChild(int number);
  ClosedInChild(const ClosedInChild&) = delete;
  ClosedInChild& operator=(const ClosedInChild&) = delete;
  ~ClosedInChild();

 private:
  const int number_;
};

}  // namespace ashlar::net
