// How a process that follows the WAL asks the folder's writer to retain it.
#pragma once

namespace ashlar {

// An empty file. A writer that finds it at opening, or at a later write, begins the history, as for
// a change feed.
inline constexpr char kFollowRequestFileName[] = ".followed";

}  // namespace ashlar
