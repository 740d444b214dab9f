// Reads for whose end the thread stays awake.
//
// To fall asleep and be woken took up to a quarter of such a read's time on a virtual machine with
// a quick device (docs/decisions/0033-misses-pass-the-system-cache.md).
#pragma once

#include <cstddef>
#include <cstdint>

namespace ashlar {

// As pread(2) on a descriptor with O_DIRECT: the number of bytes read, or -1. Blocks.
//
// Asks for the answer again and again (io_submit(2), io_getevents(2)), for 200 us at most. It
// sleeps instead while more threads read than there are processors, for a while behind an answer
// that took longer than that, and where the system has no such calls or forbids them.
//
// Threads: any.
int64_t read_awake(int descriptor, uint64_t offset, char* to, std::size_t bytes) noexcept;

}  // namespace ashlar
