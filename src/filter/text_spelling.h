// Filters as text, for people and shells.
//
//   age > 30 and city in ("Paris", "Rome") and tags contains "new"
//
//   a and b, a or b, not a, (a)       `not` binds closest, `or` least
//   = == != <> < <= > >=              with a value to their right
//   city in ("Rome", 'Paris')         city not in (…)
//   age between 18 and 65             both ends included
//   tags contains "new"               the array has such an element, or the string such a part
//   tags contains all ("a", "b")      `has all` does not search strings
//   any items (sku = "x" and n > 2)   one element fulfils all of it
//   any scores ($ > 5 and $ < 9)      $ is the element
//   size(tags) = 2
//   name matches /^A/i                or matches "^A"i; flags i, m, s; \/ is a slash
//   name starts with "A"
//   name like "A%"                    or ilike, for either case; like "5!%" escape "!"
//   n % 4 = 1                         or n mod 4 = 1; also with !=
//   email exists                      or exists(email); email is missing
//   age is number                     is null, bool, number, integer, string, array, object; is not
//   … true, false                       every document, none; no text at all means every document
//
// `not` may stand before in, between, contains, matches, starts, like, exists. Key words may be in
// capitals. Values are JSON; strings may also stand in single quotes. A field: name, e-mail,
// address.city, items[0].price or items.0.price, $['any name']; a name that is a key word needs the
// last form. `x = null` and `x is null` hold for a missing field, too; `x is stored null` does not.
#pragma once

#include <string>
#include <string_view>

#include "ashlar/result.h"
#include "filter/filter_node.h"

namespace ashlar {

//   kInvalidArgument  it is no filter; the message has the line, with a caret below the place.
Result<FilterNodePtr> parse_text_filter(std::string_view text);

std::string write_text_filter(const FilterNode& filter);

// Appends a string in single quotes, which `token` includes, as JSON would have it: its escapes are
// JSON's, and \'. Whether they are right shows when that is parsed.
void append_requoted(std::string_view token, std::string* json);

// Whether a field's name has to be quoted because it is a key word, in whatever case.
bool is_reserved_word(std::string_view name);

}  // namespace ashlar
