#include "tools/shell/continuation.h"

#include <gtest/gtest.h>

namespace ashlar::tools {
namespace {

TEST(Continuation, AnOpenBracketOrQuoteTakesTheNextLine) {
  for (const std::string_view begun :
       {"set k {\n", "set k {\"a\": [1,\n", "  set k {\"a\": \"}\n", "set k 'one\n", "set \"my\n",
        "find u: where (a = 1\n", "update u: where true merge {\n", "count u: where a = \"x\n",
        "find u: where a matches /x\n"}) {
    EXPECT_TRUE(is_unfinished(begun)) << begun;
  }
}

TEST(Continuation, WhatIsClosedOrWrongTakesNone) {
  for (const std::string_view complete :
       {"\n", "# it's\n", "get k\n", "set k {\"a\": \"{\"}\n", "set k {\n\"a\": 1\n}\n",
        "set k {no}\n", "set k it\\'s\n", "it's no command\n", "find u: where (a = \")\")\n",
        "find u: where a matches /[(]/\n", "find u: where items[0].n = 1\n",
        "find u: where (a = 1\n or a = 2)\n"}) {
    EXPECT_FALSE(is_unfinished(complete)) << complete;
  }
}

}  // namespace
}  // namespace ashlar::tools
