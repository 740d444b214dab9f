// Index definitions in an export. Each is a line {"index_definition": {…}}, whose value is the text
// of an IndexDefinition.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "ashlar/index.h"
#include "tools/import/entry_source.h"

namespace ashlar::tools {

inline constexpr std::string_view kIndexMember = "index_definition";

// The line has the name and the options only, and no line end.
std::string format_index_line(const IndexInfo& index);
// Appends the index that `definition`, the value of kIndexMember, describes.
//   kInvalidArgument  it is malformed, or no database can hold so many.
Status add_index_definition(std::string_view definition, std::vector<IndexInfo>* indexes);

// Returns the indexes to carry, and names all others through `on_note`. A failed listing is an
// error only if the indexes are wanted.
Result<std::vector<IndexInfo>> choose_indexes(const Result<std::vector<IndexInfo>>& listed,
                                              bool are_wanted, const OnNote& on_note);

}  // namespace ashlar::tools
