// What a Store records about the keys that a command looks up.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace ashlar::redis {

struct Lookups {
  void add(Lookups more) {
    hits += more.hits;
    misses += more.misses;
    expired_fields += more.expired_fields;
  }

  uint32_t hits = 0;
  uint32_t misses = 0;
  uint32_t expired_fields = 0;  // that a write has found and removed
};

// The absent keys that a command has read or written, in order.
struct AbsentKeys {
  struct Name {
    int database = 0;
    std::string name;
  };

  bool of_writes = false;  // otherwise of reads
  std::vector<Name> keys;
};

}  // namespace ashlar::redis
