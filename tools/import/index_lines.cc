#include "tools/import/index_lines.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "index/index_definition.h"
#include "tools/format/text.h"

namespace ashlar::tools {

std::string format_index_line(const IndexInfo& index) {
  IndexDefinition definition;
  definition.name = index.name;
  definition.options = index.options;
  definition.state = IndexState::kReady;
  return fmt::format(R"({{"{}": {}}})", kIndexMember, definition.to_text());
}

Status add_index_definition(std::string_view definition, std::vector<IndexInfo>* indexes) {
  if (indexes->size() == kMaximumIndexes) {
    return Status::invalid_argument(fmt::format("more than {} indexes", kMaximumIndexes));
  }
  const auto parsed = IndexDefinition::parse(static_cast<IndexId>(indexes->size() + 1), definition);
  if (!parsed.ok()) return Status::invalid_argument(std::string(parsed.status().message()));
  indexes->push_back({.name = parsed->name, .options = parsed->options});
  return {};
}

Result<std::vector<IndexInfo>> choose_indexes(const Result<std::vector<IndexInfo>>& listed,
                                              bool are_wanted, const OnNote& on_note) {
  std::vector<IndexInfo> chosen;
  if (!listed.ok()) {
    if (are_wanted) return listed;
    on_note(fmt::format("note: indexes, if any, are not copied: {}", listed.status().message()));
    return chosen;
  }
  std::vector<std::string> unwanted;
  for (const IndexInfo& index : *listed) {
    if (index.state == IndexState::kFailed) {
      on_note(
          fmt::format("left out, the index {}: it has failed in the source", escape(index.name)));
    } else if (are_wanted) {
      chosen.push_back(index);
    } else {
      unwanted.push_back(escape(index.name) + (index.options.unique ? " (unique)" : ""));
    }
  }
  if (!unwanted.empty()) {
    on_note(fmt::format("warning: indexes are left out: {}; export --with-indexes carries them",
                        fmt::join(unwanted, ", ")));
  }
  return chosen;
}

}  // namespace ashlar::tools
