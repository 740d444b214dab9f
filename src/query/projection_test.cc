#include "query/projection.h"

#include <gtest/gtest.h>

#include <random>

#include "document/json_text.h"
#include "filter/path_text.h"

namespace ashlar::projection_test {
namespace {

class Documents {
 public:
  std::string pick(std::initializer_list<const char*> choices) {
    return choices.begin()[random_() % choices.size()];
  }

  std::string object(int depth) {
    std::string text = "{" + space();
    for (auto left = random_() % 5; left > 0; --left) {
      text += pick({R"("a")", R"("b")", R"("0")", R"("é")", R"("\u0061")", R"("c\"")"}) + space() +
              ":" + space() + value(depth) + space() + (left > 1 ? "," : "");
    }
    return text + "}";
  }

 private:
  std::string space() { return pick({"", "", " ", "\n\t"}); }

  std::string value(int depth) {
    if (depth > 0 && random_() % 3 == 0)
      return random_() % 2 == 0 ? object(depth - 1) : "[ " + value(depth - 1) + " ,1]";
    return pick({"null", "true", "-0", "1.50", "1e3", "123456789012345678901234567890", R"("")",
                 R"("\u00e9\n\/")", R"("longer than two vectors of sixteen bytes: é \" ")"});
  }

  std::minstd_rand random_{testing::UnitTest::GetInstance()->random_seed() + 1U};
};

TEST(Projection, CopyingGivesTheTextOfProjectingATree) {
  Documents documents;
  int copies = 0;
  for (int round = 0; round < 20'000; ++round) {
    const std::string text = documents.object(2);
    Projection projection{round % 2 == 0 ? Projection::Kind::kFields : Projection::Kind::kWithout,
                          {}};
    for (int count = round % 3; count >= 0; --count)
      projection.paths.push_back(
          parse_dotted_path(documents.pick({"a", "b", "0", "é", "a.b"})).value());
    std::string copy;
    if (!project_by_copying(text, projection, &copy)) continue;
    ++copies;
    ASSERT_EQ(copy, to_json(project(parse_json(text).value(), projection))) << text;
  }
  EXPECT_GT(copies, 2000);
}

}  // namespace
}  // namespace ashlar::projection_test
