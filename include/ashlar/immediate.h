// For an event loop, which answers a call at once if it can, and otherwise gives it to a thread.
//
//   Status status;
//   if (!ashlar::run_immediately([&] { status = db.get(key, &value); }) && !status.ok())
//     pool.submit(…);   // the same call again
#pragma once

#pragma GCC visibility push(default)
namespace ashlar {

bool run_immediately(void (*calls)(const void* context), const void* context);

// Runs `calls`, and returns false if one of them was refused. The library refuses, with kBusy, what
// would wait for the disk, another process or a commit, or would go on for over 250 microseconds.
//
// A refused call has no effect: a transaction stays open, with its earlier writes. A refused range
// has ended, and a refused begin() or snapshot() gives an object whose calls fail. A call that has
// succeeded counts, even if false is returned.
//
// `calls` may read, and may begin, use and end transactions, of which it commits only those without
// writes. It must not make other writes or maintenance calls, or use a feed. A range that was
// opened outside such a function may only be advanced by try_advance().
template <typename Calls>
bool run_immediately(const Calls& calls) {
  return run_immediately([](const void* context) { (*static_cast<const Calls*>(context))(); },
                         &calls);
}

}  // namespace ashlar
#pragma GCC visibility pop
