#include "base/release.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace ashlar::release_test {
namespace {

using testing::HasSubstr;

TEST(Release, WorksWithThePreviousAndWithLaterOnes) {
  for (const std::string_view release : {kPreviousRelease, release_name()})
    EXPECT_TRUE(check_peer_release("the server", release).ok()) << release;
  for (const std::string_view release : {"0.6.1", "0.10.0", "1.0.0"})
    EXPECT_TRUE(check_peer_release("the server", release).ok()) << release;
}

TEST(Release, RefusesAnOlderOneByName) {
  const Status refusal = check_peer_release("the server", "0.5.12");
  EXPECT_EQ(refusal.code(), StatusCode::kUnsupported);
  EXPECT_THAT(std::string(refusal.message()), HasSubstr("the server runs release 0.5.12"));
  EXPECT_THAT(std::string(check_peer_release("node 2", "").message()),
              HasSubstr("node 2 runs a release before 0.6.0"));
}

}  // namespace
}  // namespace ashlar::release_test
