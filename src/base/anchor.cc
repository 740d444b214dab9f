#include "base/anchor.h"

namespace ashlar::anchor_v1 {

constinit Process process;
thread_local constinit Thread thread;

}  // namespace ashlar::anchor_v1
