// Finds the arguments of queries, updates and indexes that probably do not mean what they say.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "ashlar/warnings.h"
#include "txn/delegate.h"

namespace ashlar {

// A text that looks like a mistake, although the stored data may show that it is meant literally.
enum class Doubt : unsigned char { kField, kPatchMember, kPrefix };
enum class Evidence : unsigned char { kNone, kLiteral, kMistake };
using FindEvidence = std::function<Evidence(Doubt doubt, std::string_view text)>;

// Without `find_evidence` it judges by the spelling alone. Arguments that the call refuses are left
// to it.
std::vector<Warning> check_arguments(const rpc::Call& call, Dialect dialect,
                                     const FindEvidence& find_evidence = {});

// Warns of a name that reads as an expression, a list or, if `is_ordered`, a direction.
std::optional<Warning> check_field_name(std::string_view name, bool is_ordered, Dialect dialect);

// A user's text as a warning shows it: short, and without control characters.
std::string shown_text(std::string_view text);

}  // namespace ashlar
