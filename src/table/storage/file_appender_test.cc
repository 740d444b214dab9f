#include "table/storage/file_appender.h"

#include <gtest/gtest.h>

#include <deque>
#include <string>

#include "base/try.h"
#include "env/sim/sim_env.h"

namespace ashlar {
namespace {

// As on a device that is busy: what is begun is written only when somebody waits for it.
class LateFile final : public File {
 public:
  explicit LateFile(std::unique_ptr<File> file) : file_(std::move(file)) {}
  ~LateFile() override { (void)end_begun(); }

  void begin_write(uint64_t offset, std::string_view bytes) override {
    waiting_.emplace_back(offset, bytes);
  }
  Status end_begun() override {
    for (const auto& [offset, bytes] : std::exchange(waiting_, {}))
      File::begin_write(offset, bytes);
    return File::end_begun();
  }
  Status write(uint64_t offset, std::string_view bytes) override {
    return file_->write(offset, bytes);
  }
  Status sync() override { return file_->sync(); }
  const std::string& path() const override { return file_->path(); }

  Status read(uint64_t, char*, std::size_t) const override { return unused(); }
  Status write_synced(uint64_t, std::string_view) override { return unused(); }
  Status allocate(uint64_t) override { return unused(); }
  Status truncate(uint64_t) override { return unused(); }
  Result<uint64_t> size() const override { return unused(); }
  void advise(uint64_t, uint64_t, Advice) const override {}

 private:
  static Status unused() { return Status::unsupported("not for appending"); }

  const std::unique_ptr<File> file_;
  std::deque<std::pair<uint64_t, std::string_view>> waiting_;
};

class LateEnv final : public SimEnv {
 public:
  using SimEnv::SimEnv;
  Result<std::unique_ptr<File>> open_file(const std::string& path,
                                          const FileOptions& options) override {
    ASHLAR_TRY_ASSIGN(auto file, SimEnv::open_file(path, options));
    return std::unique_ptr<File>(std::make_unique<LateFile>(std::move(file)));
  }
};

class FileAppenderTest : public testing::Test {
 protected:
  static constexpr std::size_t kRoomForAll = std::size_t{2} << 20;

  // Appends some pieces; without an image if that is to have no bytes.
  void fill(std::size_t image_bytes) {
    std::optional<GrowingImage> image;
    if (image_bytes > 0)
      image = GrowingImage::create(image_bytes, PageSize::kSmall, nullptr).value();
    file_ = FileAppender::create(env_, "file", nullptr, std::move(image)).value();
    for (int i = 0; i < 100; ++i) {
      const std::string more(3 * kPageBytes, static_cast<char>(i));
      ASSERT_TRUE(file_->append(more).ok());
      wanted_ += more;
    }
  }
  Status finish() {
    uint32_t checksum = 0;
    ASHLAR_TRY(file_->finish(wanted_.substr(0, kPageBytes), &checksum));
    return file_->sync();
  }
  void expect_whole_file() {
    ASSERT_TRUE(finish().ok());
    EXPECT_TRUE(env_.contents("file").value() == wanted_);
  }

  LateEnv env_{1};
  std::unique_ptr<FileAppender> file_;
  std::string wanted_ = std::string(kPageBytes, 'h');
};

TEST_F(FileAppenderTest, FillsNoPieceThatIsStillToBeWritten) {
  fill(0);
  expect_whole_file();
  EXPECT_FALSE(file_->take_image());
}

TEST_F(FileAppenderTest, WithAnImageWaitsForNoWriteBeforeTheEnd) {
  fill(kRoomForAll);
  EXPECT_EQ(env_.calls(SimCall::kWrite), 0u);
  expect_whole_file();
  GrowingImage image = file_->take_image().value();
  EXPECT_TRUE(std::string_view(image.data(), image.size()) == wanted_);
}

TEST_F(FileAppenderTest, MovesNoImageThatIsStillToBeWritten) {
  fill(kPageBytes);
  expect_whole_file();
}

TEST_F(FileAppenderTest, AWriteThatFailsIsNotForgottenForThoseBehindIt) {
  env_.inject({.call = SimCall::kWrite, .skip = 1, .code = StatusCode::kNoSpace});
  fill(kRoomForAll);
  EXPECT_TRUE(finish().is(StatusCode::kNoSpace));
}

TEST_F(FileAppenderTest, ThatIsGivenUpKeepsItsImageForWhatWasBegunAndLeavesNothing) {
  fill(kRoomForAll);
  file_.reset();
  EXPECT_FALSE(env_.exists("file").value());
}

}  // namespace
}  // namespace ashlar
