// Whether a small database keeps descriptors that it could do without.
#pragma once

#include <functional>
#include <memory>

namespace ashlar {

// Up to 16 databases in a process keep their WAL segments open, and share a few spare descriptors
// that open_descriptor() frees at the limit. So they can write when the application has taken all
// others. More databases would cause that shortage themselves, and keep neither.
//
// Threads: any.
class DescriptorShare {
 public:
  // A database that is not counted keeps nothing. `on_excess` is called after join(), under a lock
  // of the process, when the databases become too many. It must not block or throw.
  DescriptorShare(bool is_counted, std::function<void()> on_excess);
  ~DescriptorShare();
  DescriptorShare(const DescriptorShare&) = delete;
  DescriptorShare& operator=(const DescriptorShare&) = delete;

  void join();
  // Also replaces the spare descriptors that were used.
  bool keeps_files_open();

 private:
  class Members;

  const std::shared_ptr<Members> members_;
  const std::function<void()> on_excess_;
};

}  // namespace ashlar
