// An immutable key whose copies share their bytes.
#pragma once

#include <compare>
#include <concepts>
#include <cstddef>
#include <memory>
#include <string_view>

namespace ashlar {

template <typename T>
concept KeyText = std::convertible_to<const T&, std::string_view>;

// For the bounds of tables and partitions: they can be 128 KiB long, and the manifest's state,
// edits, versions and table readers all hold them.
//
// Threads: a value; distinct objects may be used from distinct threads.
class SharedKey {
 public:
  SharedKey() = default;
  template <KeyText Text>
  SharedKey(const Text& text) {  // NOLINT(google-explicit-constructor): used like a string
    const std::string_view key = text;
    if (key.empty()) return;
    bytes_ = std::make_shared_for_overwrite<char[]>(key.size());
    size_ = key.copy(bytes_.get(), key.size());
  }
  // There is no move, which would leave a size without bytes.
  SharedKey(const SharedKey&) = default;
  SharedKey& operator=(const SharedKey&) = default;
  ~SharedKey() = default;

  std::string_view view() const { return {bytes_.get(), size_}; }
  operator std::string_view() const { return view(); }  // NOLINT(google-explicit-constructor)
  std::size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }

  template <KeyText Text>
  bool operator==(const Text& other) const {
    return view() == std::string_view(other);
  }
  template <KeyText Text>
  std::strong_ordering operator<=>(const Text& other) const {
    return view() <=> std::string_view(other);
  }

 private:
  std::shared_ptr<char[]> bytes_;
  std::size_t size_ = 0;
};

}  // namespace ashlar
