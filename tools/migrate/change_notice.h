// The replies in which a source names its changed keys. No I/O.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string>

#include "tools/migrate/replies.h"

namespace ashlar::tools::migrate {

// The COUNT of ASH.CHANGES.
inline constexpr std::size_t kFeedPageCommits = 2000;

// `database` is nullopt if the source does not tell it.
using OnChange = std::function<void(std::optional<int> database, const std::string& name)>;

// What one reply of the source says besides names.
struct ChangeNotice {
  bool is_flush = false;  // keys have changed that it does not name
  bool has_more = false;  // further changes may be waiting
  std::string token{};    // of a change feed
};

// Both give kIoError if the reply has the wrong form.
// For a connection that gets invalidations, as messages or as pushes of RESP3. PING's reply ends
// them.
Result<ChangeNotice> parse_invalidation(const Reply& reply, const OnChange& on_change);
// For the reply of ASH.CHANGES.
Result<ChangeNotice> parse_feed_page(const Reply& reply, int database, const OnChange& on_change);

}  // namespace ashlar::tools::migrate
