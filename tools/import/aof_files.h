// Recognises the append-only files (AOF) of Redis and Valkey.
//
// Only Redis's own loader replays them correctly, because it expires nothing until the end. Sent as
// commands, they lose each key whose first expiry time has passed, even if it was renewed.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace ashlar::tools {

inline constexpr std::string_view kAofAdvice =
    "to import an AOF, copy appendonlydir or appendonly.aof into a new folder COPY, start "
    "'redis-server --dir COPY --appendonly yes --bind 127.0.0.1 --port 6390' (with your "
    "--appenddirname and --appendfilename, if they differ), and run "
    "'ashlar DB import redis://127.0.0.1:6390'";

// Says what the text is, if it starts like an AOF's commands or manifest. Otherwise empty.
std::string_view describe_aof_text(std::string_view sample);

// Whether the path is named like a part of an AOF, is a folder that holds one, or is a dump beside
// one.
bool belongs_to_aof(const std::string& path);

// Whether the file is a dump beside an AOF that was written later.
// `saved_at_s` is the dump's own record of its time, which survives a copy; 0 if there is none.
bool has_newer_aof(const std::string& path, int64_t saved_at_s);

}  // namespace ashlar::tools
