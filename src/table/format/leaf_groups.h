// What tells leaves apart whose fences are the same.
//
// A fence is eight bytes behind what all keys of a table begin with. Keys of several kinds in one
// database, or with a long path before what differs, leave hundreds of leaves with the same fence,
// and a search had to look into one after another, each a cache miss or two. Such leaves are a
// group, which has a prefix of its own and for each page the eight bytes behind that; of these,
// those that are the same still are a group within the group.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/memory_budget.h"
#include "table/format/memory_reservation.h"
#include "table/format/table_format.h"

namespace ashlar {

// Threads: any; never changes.
class LeafGroups {
 public:
  // Looks into the leaves of a table in memory, whose pages were checked. Null if no fence is that
  // of several leaves. `budget` may be null.
  static std::unique_ptr<const LeafGroups> find(const TableHeader& header, const char* image,
                                                MemoryBudget* budget);

  // `page` is the first with its fence, which is also that of `key`. Of the pages with that fence,
  // leaves before *from begin with a key before `key`, and leaves from *to on with one behind it.
  // False if they are no group.
  bool narrow(std::string_view key, uint32_t page, uint32_t* from, uint32_t* to) const;

 private:
  struct Pages {
    uint32_t from;
    uint32_t to;
  };
  struct Group {
    Pages pages;
    uint32_t prefix_at;  // in prefixes_
    uint32_t prefix_bytes;
    std::size_t heads_at;  // in heads_; one for each page
  };

  explicit LeafGroups(MemoryBudget* budget) : memory_(MemoryUse::kTable, budget) {}

  // Makes a group of the pages, if the keys that begin there allow for it; adds to *same those that
  // it does not tell apart.
  void add(const Pages& pages, const char* image, std::vector<Pages>* same);
  const Group* outermost_at(uint32_t page) const;
  // The one that lies within another and has just these pages, or null.
  const Group* within(const Group& group, const Pages& pages) const;

  std::vector<Group> groups_;  // by first page, the larger ones first
  std::vector<uint64_t> heads_;
  std::string prefixes_;
  MemoryReservation memory_;
};

}  // namespace ashlar
