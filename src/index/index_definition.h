// What an index is, as its creator asked for it and as it is stored.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "ashlar/index.h"
#include "ashlar/result.h"
#include "index/index_keys.h"

namespace ashlar {

inline constexpr std::size_t kMaximumIndexNameBytes = 255;
inline constexpr std::size_t kMaximumIndexFields = 16;
inline constexpr std::size_t kMaximumIndexes = 1000;

struct IndexDefinition {
  IndexId id = 0;
  std::string name;
  IndexOptions options;
  IndexState state = IndexState::kBuilding;
  std::string message;  // of a failed one
  // Of the library whose sort keys the entries hold; empty without collation.
  std::string collation_version;
  // Of the rules by which the entries were made; see definition_version.h.
  int64_t version = 1;
  // Its entries are being rebuilt for a newer version. Opening waits for that.
  bool upgrading = false;
  // Documents with lone surrogates are known to have entries; see skipped_documents.h.
  bool accepts_lone_surrogates = false;
  // Not stored. JSON that is too deep fails the build of a new index. Any other build leaves it
  // out, as earlier releases did, so that an index that has worked is not lost.
  bool is_new = false;

  // Compact JSON.
  std::string to_text() const;
  //   kCorruption    no definition; says what is wrong.
  //   kUnsupported   written by a newer version.
  static Result<IndexDefinition> parse(IndexId id, std::string_view text);
};

}  // namespace ashlar
