#include "env/incidental_entries.h"

#include <algorithm>
#include <array>

namespace ashlar {

bool is_incidental_entry(std::string_view name) {
  constexpr auto kNames = std::to_array<std::string_view>(
      {"lost+found", "aquota.user", "aquota.group", "quota.user", "quota.group", "CACHEDIR.TAG",
       "Thumbs.db", "desktop.ini", "Desktop.ini", "System Volume Information", "$RECYCLE.BIN",
       "__MACOSX", "Icon\r", "@eaDir", "#recycle", "#snapshot", "~snapshot"});
  return name.starts_with('.') || std::ranges::find(kNames, name) != kNames.end();
}

}  // namespace ashlar
