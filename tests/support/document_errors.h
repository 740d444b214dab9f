// Expects the errors of ashlar/ashlar.h.
#pragma once

#include <gmock/gmock.h>

#include <string>

#include "ashlar/error.h"

namespace ashlar {

using testing::HasSubstr;

// The text of the Error that `call` throws.
std::string thrown_error_of(const auto& call) {
  try {
    call();
  } catch (const Error& error) {
    EXPECT_EQ(error.status().to_string(), error.what());
    return error.what();
  }
  return "no error";
}

}  // namespace ashlar

#define EXPECT_ERROR(call, text) EXPECT_THAT(thrown_error_of([&] { call; }), HasSubstr(text))
