// Memory for objects that are made and dropped at the rate of calls.
#pragma once

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <new>
#include <utility>

#include "base/thread_end.h"

namespace ashlar {

// `class Object final : public Recycled<Object>`: each thread keeps the memory of the last objects
// it dropped, as many as a range over a tree that is not settled needs, for the next ones it makes.
//
// Threads: an object may be dropped by another thread than the one that made it.
template <typename Object>
class Recycled {
 public:
  static void* operator new(std::size_t bytes) {
    static_assert(alignof(Object) <= __STDCPP_DEFAULT_NEW_ALIGNMENT__);
    Spares& spares = this_threads();
    if (spares.first == nullptr) return ::operator new(std::max(bytes, sizeof(Spare)));
    --spares.count;
    return std::exchange(spares.first, spares.first->next);
  }
  static void operator delete(void* memory) {
    Spares& spares = this_threads();
    if (spares.count == kMostSpares) return ::operator delete(memory);
    if (spares.first == nullptr) ThreadEnd::call<free_spares>();
    ++spares.count;
    spares.first = std::construct_at(static_cast<Spare*>(memory), Spare{spares.first});
  }

 private:
  static constexpr std::size_t kMostSpares = 16;
  // What is in the memory of an object that is gone.
  struct Spare {
    Spare* next;
  };
  // Without a destructor: objects may still be dropped behind all destructors of a thread's end.
  struct Spares {
    Spare* first = nullptr;
    std::size_t count = 0;
  };
  static void free_spares() {
    Spares& spares = this_threads();
    while (spares.first != nullptr) {
      ::operator delete(std::exchange(spares.first, spares.first->next));
    }
    spares.count = kMostSpares;  // whoever is dropped now is not kept
  }
  static Spares& this_threads() {
    thread_local constinit Spares spares{};
    return spares;
  }
};

// The same for std::allocate_shared<Object>(RecyclingAllocator<Object>(), …).
template <typename Object>
struct RecyclingAllocator {
  using value_type = Object;

  RecyclingAllocator() = default;
  template <typename Other>
  RecyclingAllocator(const RecyclingAllocator<Other>&) {}  // NOLINT(google-explicit-constructor)

  Object* allocate(std::size_t) {
    return static_cast<Object*>(Recycled<Object>::operator new(sizeof(Object)));
  }
  void deallocate(Object* memory, std::size_t) { Recycled<Object>::operator delete(memory); }
  friend bool operator==(const RecyclingAllocator&, const RecyclingAllocator&) { return true; }
};

// For vectors that are made and dropped at that rate: each thread keeps the memory of the longest
// that it dropped of a type, up to 128 KiB.
template <typename Element>
struct RecyclingArrayAllocator {
  using value_type = Element;

  RecyclingArrayAllocator() = default;
  template <typename Other>
  RecyclingArrayAllocator(const RecyclingArrayAllocator<Other>&) {
  }  // NOLINT(google-explicit-constructor)

  Element* allocate(std::size_t count) {
    static_assert(alignof(Element) <= __STDCPP_DEFAULT_NEW_ALIGNMENT__);
    Spare& spare = this_threads();
    const std::size_t capacity = capacity_for(count);
    if (spare.memory == nullptr || spare.capacity < capacity) {
      return static_cast<Element*>(::operator new(capacity * sizeof(Element)));
    }
    spare.capacity = 0;
    return static_cast<Element*>(std::exchange(spare.memory, nullptr));
  }
  void deallocate(Element* memory, std::size_t count) {
    Spare& spare = this_threads();
    const std::size_t capacity = capacity_for(count);
    if (capacity <= spare.capacity || capacity * sizeof(Element) > kMostBytes) {
      return ::operator delete(memory);
    }
    if (spare.memory == nullptr) ThreadEnd::call<free_spares>();
    ::operator delete(std::exchange(spare.memory, memory));
    spare.capacity = capacity;
  }
  friend bool operator==(const RecyclingArrayAllocator&, const RecyclingArrayAllocator&) {
    return true;
  }

 private:
  static constexpr std::size_t kMostBytes = 128 << 10;
  // Without a destructor: vectors may still be dropped behind all destructors of a thread's end.
  struct Spare {
    void* memory = nullptr;
    std::size_t capacity = 0;
  };
  static void free_spares() {
    Spare& spare = this_threads();
    ::operator delete(std::exchange(spare.memory, nullptr));
    spare.capacity = SIZE_MAX;  // what is dropped now is not kept
  }
  // The same for the call that allocates and the one that frees.
  static std::size_t capacity_for(std::size_t count) {
    return std::bit_ceil(std::max<std::size_t>(count, 4));
  }
  static Spare& this_threads() {
    thread_local constinit Spare spare{};
    return spare;
  }
};

}  // namespace ashlar
