// Parses stored values, which may or may not be documents.
#pragma once

#include <string_view>

#include "ashlar/result.h"
#include "document/json_parts.h"
#include "document/json_value.h"

namespace ashlar {

// Puts the wanted parts of the document, or more, into *document. False if the value is not a
// document.
//   kTooLarge  the parts have more than kMaximumJsonValues values, or the value is JSON that is
//              deeper than kMaximumJsonDepth.
Result<bool> parse_document(std::string_view value, const WantedParts& wanted, JsonValue* document);

// The same without a limit, for finding the index entries that a document already has: an earlier
// release may have indexed a document of any size.
bool parse_indexed_document(std::string_view value, const WantedParts& wanted, JsonValue* document);

// `status` with the key of the document that it is about.
Status about_document(std::string_view key, const Status& status);

// Reads the wanted parts, and no more of the value than that takes. If it returns true,
// parse_document() would give the same parts, or find that the value is no document, but not fail.
bool parse_front_of_document(std::string_view value, const WantedParts& wanted,
                             JsonValue* document);

}  // namespace ashlar
