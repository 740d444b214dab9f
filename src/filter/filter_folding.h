// Turns many equalities on one field into one list, which is searched in logarithmic time.
#pragma once

#include "filter/filter_node.h"

namespace ashlar {

// A filter that matches the same documents. In a long `or`, the equalities and lists on each path
// become one `in`; in a long `and`, their negations become one `not in`. Only for matching: the
// result is not in the form [FIL-1].
FilterNodePtr fold_equalities(const FilterNodePtr& filter);

}  // namespace ashlar
