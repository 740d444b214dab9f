#include "resp/error.h"

#include <gtest/gtest.h>

namespace ashlar::redis {
namespace {

TEST(ErrorReply, EveryStatusCodeSurvivesTheWire) {
  for (int number = 1; number <= static_cast<int>(StatusCode::kWrongType); ++number) {
    const Status failure(static_cast<StatusCode>(number), "why");
    for (const bool aborts_exec : {false, true}) {
      Error error = error_of(failure);
      error.aborts_exec = aborts_exec;
      const Error read = read_error(write_error(error));
      EXPECT_EQ(status_code_of(read.kind), failure.code());
      EXPECT_EQ(read.message, "why");
    }
  }
}

TEST(ErrorReply, KeepsTheTextsOfRedisAndTheFirstWords) {
  for (const char* text : {"ERR syntax error", "ERR unknown command 'x'", "MOVED 7 ::1:7000",
                           "NOSCRIPT No matching script.",
                           "EXECABORT Transaction discarded because of previous errors.",
                           "EXECABORT Transaction discarded because of: NOPERM no"}) {
    EXPECT_EQ(write_error(read_error(text)), text);
  }
  EXPECT_EQ(write_error({ErrorKind::kNotFound, "no index 'a'"}), "ERR no index 'a' [not-found]");
  EXPECT_EQ(write_error({ErrorKind::kCorruption, "page 3"}), "IOERR page 3 [corruption]");
  EXPECT_EQ(read_error("WRONGTYPE").kind, ErrorKind::kWrongType);
  EXPECT_EQ(read_error("IOERR x [kind-of-a-later-release]").kind, ErrorKind::kIoError);
}

TEST(ErrorReply, AMessageCannotChangeTheKind) {  // [RESP-4]
  for (const std::string message :
       {"x [too-large]", "x\n[busy]", "unknown command", "OOM x", "OOM"}) {
    Error error = error_by_first_word("ERR " + message);
    EXPECT_EQ(read_error(write_error(error)).kind, ErrorKind::kInvalidArgument) << message;
    error.aborts_exec = true;
    EXPECT_EQ(kind_of(error_status(error)), ErrorKind::kInvalidArgument) << message;
  }
}

}  // namespace
}  // namespace ashlar::redis
