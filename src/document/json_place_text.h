// Names a place in a JSON text, for messages.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace ashlar {

// The path, such as $.items[0], of the value that follows `front`, which is the start of a JSON
// text.
inline std::string path_after(std::string_view front) {
  struct Level {
    bool is_array;
    std::size_t index = 0;
    std::string_view name{};
  };
  std::vector<Level> levels;
  std::string_view last_string;
  for (std::size_t at = 0; at < front.size(); ++at) {
    const char byte = front[at];
    if (byte == '"') {
      const std::size_t start = ++at;
      while (at < front.size() && front[at] != '"') at += front[at] == '\\' ? 2U : 1U;
      last_string = front.substr(start, at - start);
    } else if (byte == '[' || byte == '{') {
      levels.push_back({byte == '['});
    } else if (levels.empty()) {
      continue;
    } else if (byte == ']' || byte == '}') {
      levels.pop_back();
    } else if (byte == ',') {
      ++levels.back().index;
      levels.back().name = {};
    } else if (byte == ':') {
      levels.back().name = last_string;
    }
  }
  std::string path = "$";
  for (const Level& level : levels)
    path +=
        level.is_array ? "[" + std::to_string(level.index) + "]" : "." + std::string(level.name);
  return path;
}

}  // namespace ashlar
