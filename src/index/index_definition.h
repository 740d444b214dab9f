// What an index is, as its creator asked for it and as it is stored.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "ashlar/index.h"
#include "ashlar/result.h"
#include "document/time_order.h"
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
  // How its entries and its filter order times. FORMAT.md, "Times in indexes", explains how these
  // three are stored so that release 0.6.0 is never misled.
  TimeOrder times = TimeOrder::kText;
  // With kInstant, once it is built: release 0.6.0 would give some document other entries.
  bool differs_from_text = false;
  // With kInstant: the filter is read with_old_operators(), as it always is with kText.
  bool has_old_operators = false;

  // For new entries in that order. The filter's operators keep their meaning.
  IndexDefinition with_times(TimeOrder order) const;

  // Compact JSON.
  std::string to_text() const;
  //   kCorruption    no definition; says what is wrong.
  //   kUnsupported   written by a newer version.
  static Result<IndexDefinition> parse(IndexId id, std::string_view text);
};

}  // namespace ashlar
