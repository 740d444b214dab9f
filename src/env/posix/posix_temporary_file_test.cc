#include "env/posix/posix_temporary_file.h"

#include <gtest/gtest.h>
#include <sys/stat.h>

#include <cstdlib>
#include <filesystem>
#include <string>

namespace ashlar {
namespace {

// NOLINTBEGIN(concurrency-mt-unsafe): these tests have one thread.
class PosixTemporaryFile : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_NE(mkdtemp(folder_.data()), nullptr);
    setenv("TMPDIR", folder_.c_str(), 1);
  }
  void TearDown() override {
    setenv("TMPDIR", before_.c_str(), 1);
    std::filesystem::remove_all(folder_);
  }

  const std::string before_ = std::filesystem::temp_directory_path();
  std::string folder_ = std::filesystem::canonical(before_) / "ashlar-test-XXXXXX";
};
// NOLINTEND(concurrency-mt-unsafe)

TEST_F(PosixTemporaryFile, IsPrivateAndHasNoName) {
  const auto file = open_posix_temporary_file().value();
  ASSERT_TRUE(file->write(0, "abc").ok());
  std::string read(3, ' ');
  ASSERT_TRUE(file->read(0, read.data(), read.size()).ok());
  EXPECT_EQ(read, "abc");
  EXPECT_TRUE(std::filesystem::is_empty(folder_));
  int found = 0;
  for (const auto& descriptor : std::filesystem::directory_iterator("/proc/self/fd")) {
    if (!std::filesystem::read_symlink(descriptor).string().starts_with(folder_)) continue;
    struct stat state{};
    ASSERT_EQ(stat(descriptor.path().c_str(), &state), 0);
    EXPECT_EQ(state.st_mode & 0777, 0600u);
    EXPECT_EQ(state.st_nlink, 0u);
    ++found;
  }
  EXPECT_EQ(found, 1);
}

TEST_F(PosixTemporaryFile, AMissingFolderIsNamed) {
  std::filesystem::remove(folder_);
  const Status status = open_posix_temporary_file().status();
  EXPECT_TRUE(status.is(StatusCode::kIoError)) << status.to_string();
  EXPECT_NE(status.message().find(folder_), std::string::npos);
  EXPECT_NE(status.message().find("TMPDIR"), std::string::npos);
}

}  // namespace
}  // namespace ashlar
