// The elements of one of a server's collections, a page at a time.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "tools/remote/remote_backend.h"
#include "types/elements.h"

namespace ashlar::tools::on_server {

// Threads: one.
class ElementPages {
 public:
  ElementPages(std::string key, redis::KeyType type) : key_(std::move(key)), type_(type) {}

  Request size_request() const;
  Request first_request() const { return request(); }
  // Whether the reply to first_request() shows that the key was deleted meanwhile.
  bool is_gone(const Reply& first) const;
  // For a page of a hash, what asks for the expiry times of its fields.
  std::optional<Request> deadlines_request(const Reply& page) const;
  // Visits the elements of that reply and of the later pages, as redis::for_each_element().
  Result<std::optional<redis::StreamHistory>> read(Link& link, const Reply& first,
                                                   const Reply& first_deadlines,
                                                   const redis::VisitElement& visit);

 private:
  bool is_scanned() const {
    return type_ == redis::KeyType::kHash || type_ == redis::KeyType::kSet;
  }
  uint64_t page_elements() const;
  Request request() const;
  // Returns whether another page follows.
  Result<bool> take(const Reply& page, const Reply& deadlines, const redis::VisitElement& visit);
  Result<redis::Element> take_element(std::span<const Reply> parts);

  std::string key_;
  redis::KeyType type_;
  uint64_t taken_ = 0;
  std::string position_;  // a scan's cursor, or the last score or id
  uint64_t ties_ = 0;     // how many members with the last score were taken
  uint64_t longest_member_bytes_ = 0;
  bool may_grow_ = true;  // until a longer page was refused
};

}  // namespace ashlar::tools::on_server
