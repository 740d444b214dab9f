// main() of the fuzz targets without libFuzzer: runs one of them over the files named, and those in
// the folders named. Fails when there are none.
//
//   fuzz_replay --target=NAME PATH...     a program with one target needs no --target
#include "replay.h"

#include <cstdio>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <map>
#include <vector>

namespace {

constexpr std::string_view kTargetFlag = "--target=";

std::map<std::string_view, ashlar::FuzzFunction>& registered_targets() {
  static std::map<std::string_view, ashlar::FuzzFunction> targets;
  return targets;
}

bool replay(ashlar::FuzzFunction entry, const std::filesystem::path& file) {
  std::ifstream in(file, std::ios::binary);
  const std::vector<char> bytes{std::istreambuf_iterator<char>(in), {}};
  if (!in.good() && !in.eof()) return false;
  entry(reinterpret_cast<const uint8_t*>(bytes.data()), bytes.size());
  return true;
}

}  // namespace

bool ashlar::register_fuzz_target(std::string_view name, FuzzFunction entry) {
  registered_targets().emplace(name, entry);
  return true;
}

int main(int argument_count, char** arguments) {
  const auto& targets = registered_targets();
  auto target = targets.size() == 1 ? targets.begin() : targets.end();
  int first_path = 1;
  if (argument_count > 1 && std::string_view(arguments[1]).starts_with(kTargetFlag)) {
    target = targets.find(arguments[first_path++] + kTargetFlag.size());
  }
  if (target == targets.end()) {
    std::fprintf(stderr, "usage: %s --target=NAME PATH...\ntargets:", arguments[0]);
    for (const auto& [name, entry] : targets) {
      std::fprintf(stderr, " %.*s", static_cast<int>(name.size()), name.data());
    }
    std::fputc('\n', stderr);
    return 2;
  }

  int files = 0;
  for (int i = first_path; i < argument_count; ++i) {
    const std::filesystem::path path = arguments[i];
    if (!std::filesystem::is_directory(path)) {
      files += replay(target->second, path) ? 1 : 0;
      continue;
    }
    for (const auto& entry : std::filesystem::directory_iterator(path)) {
      files += replay(target->second, entry.path()) ? 1 : 0;
    }
  }
  std::printf("%d inputs\n", files);
  return files > 0 ? 0 : 1;
}
