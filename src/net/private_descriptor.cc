#include "net/private_descriptor.h"

#include <pthread.h>
#include <unistd.h>

#include <vector>

#include "base/mutex.h"

namespace ashlar::net {
namespace {

class DescriptorRegistry {
 public:
  // Never destroyed, because a holder's threads may outlive static destructors.
  static DescriptorRegistry& instance() {
    static auto* const registry = new DescriptorRegistry();
    return *registry;
  }

  int add(const std::function<int()>& open) {
    const Locked lock(mutex_);
    int& added = numbers_.emplace_back();
    const int number = added = open();
    if (number < 0) numbers_.pop_back();
    return number;
  }

  void close(int number) {
    const Locked lock(mutex_);
    std::erase(numbers_, number);
    ::close(number);
  }

  void forget(int number) {
    const Locked lock(mutex_);
    std::erase(numbers_, number);
  }

 private:
  DescriptorRegistry() {
    ::pthread_atfork([] { instance().mutex_.native().lock(); },
                     [] { instance().mutex_.native().unlock(); },
                     [] { instance().begin_in_child(); });
  }

  void begin_in_child() {
    mutex_.native().unlock();
    const Locked lock(mutex_);
    for (const int number : numbers_) ::close(number);
    numbers_.clear();
  }

  Mutex mutex_;
  std::vector<int> numbers_ ASHLAR_GUARDED_BY(mutex_);
};

}  // namespace

PrivateDescriptor::PrivateDescriptor(const std::function<int()>& open)
    : number_(DescriptorRegistry::instance().add(open)) {}

PrivateDescriptor::~PrivateDescriptor() {
  if (is_open()) DescriptorRegistry::instance().close(number_);
}

ClosedInChild::ClosedInChild(int number)
    : number_(DescriptorRegistry::instance().add([number] { return number; })) {}

ClosedInChild::~ClosedInChild() {
  DescriptorRegistry::instance().forget(number_);
}

}  // namespace ashlar::net
