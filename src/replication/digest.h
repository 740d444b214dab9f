// A hash of everything that a database holds, to compare copies.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "db/engine.h"

namespace ashlar::replication {

struct Digest {
  SequenceNumber sequence = 0;
  uint64_t entries = 0;
  std::string hash;  // XXH3-128 in hexadecimal
};

// Of the live entries at one moment, system keys included: key, expiry and value. `on_entry` may
// end it with an error.
Result<Digest> digest_of(const Engine& engine, const std::function<Status()>& on_entry);

}  // namespace ashlar::replication
