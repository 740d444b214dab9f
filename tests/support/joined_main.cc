// main() of a program that joins several test files. With --file=NAME_test.cc
// it runs the tests of that file only, further narrowed by GTEST_FILTER or --gtest_filter.
#include <gtest/gtest.h>

#include <cstdio>
#include <string>
#include <string_view>

namespace ashlar::joined_main {
namespace {

constexpr std::string_view kFileFlag = "--file=";
// The SKIP_RETURN_CODE of cmake/Tests.cmake.
constexpr int kAllSkipped = 77;

// Extends GoogleTest's filter so that it excludes the tests of the other test files. A test that is
// defined elsewhere, such as in a header, runs with every file rather than with none. Returns false
// if `file` has no test.
bool select_file(std::string_view file) {
  std::string filter = GTEST_FLAG_GET(filter);
  if (filter.find('-') == std::string::npos) filter += '-';
  bool found = false;
  const testing::UnitTest& all = *testing::UnitTest::GetInstance();
  for (int i = 0; i < all.total_test_suite_count(); ++i) {
    const testing::TestSuite& suite = *all.GetTestSuite(i);
    for (int j = 0; j < suite.total_test_count(); ++j) {
      const testing::TestInfo& test = *suite.GetTestInfo(j);
      const std::string_view path = test.file();
      if (path.substr(path.rfind('/') + 1) == file) {
        found = true;
      } else if (path.ends_with("_test.cc")) {
        filter.append(":").append(suite.name()).append(".").append(test.name());
      }
    }
  }
  GTEST_FLAG_SET(filter, filter);
  return found;
}

// Puts the given filter back once the tests are selected, or the log would list every excluded
// test.
class FilterRestorer : public testing::EmptyTestEventListener {
 public:
  void OnTestProgramStart(const testing::UnitTest& /*all*/) override {
    GTEST_FLAG_SET(filter, given_);
  }

 private:
  std::string given_ = GTEST_FLAG_GET(filter);
};

int run(int argument_count, char** arguments) {
  testing::InitGoogleTest(&argument_count, arguments);
  if (argument_count == 1) return RUN_ALL_TESTS();
  const std::string_view argument = arguments[1];
  if (argument_count > 2 || !argument.starts_with(kFileFlag)) {
    std::fprintf(stderr, "usage: %s [--file=NAME_test.cc] [--gtest_...]\n", arguments[0]);
    return 2;
  }
  testing::UnitTest::GetInstance()->listeners().Append(new FilterRestorer);
  if (!select_file(argument.substr(kFileFlag.size()))) {
    std::fprintf(stderr, "%s: this program has no test of that file\n", arguments[1]);
    return 2;
  }
  if (RUN_ALL_TESTS() != 0) return 1;
  return testing::UnitTest::GetInstance()->successful_test_count() == 0 ? kAllSkipped : 0;
}

}  // namespace
}  // namespace ashlar::joined_main

int main(int argument_count, char** arguments) {
  return ashlar::joined_main::run(argument_count, arguments);
}
