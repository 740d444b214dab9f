// Deeply nested documents and filters fit into the stacks of threads, which are small on musl.
#include <gtest/gtest.h>
#include <pthread.h>

#include <functional>
#include <string>
#include <thread>

#include "ashlar/database.h"
#include "document/json_text.h"
#include "filter/filter.h"
#include "support/expect.h"

namespace ashlar::small_stack_test {
namespace {

// Runs `body` on a thread with 128 KiB of stack, which is musl's own default.
void run_on_small_stack(std::function<void()> body) {
#if !defined(__OPTIMIZE__) || defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
  GTEST_SKIP() << "stack frames are larger without optimisation, or with a sanitizer";
#endif
  constexpr std::size_t kStackBytes = std::size_t{128} << 10;
  pthread_attr_t attributes;
  ASSERT_EQ(pthread_attr_init(&attributes), 0);
  ASSERT_EQ(pthread_attr_setstacksize(&attributes, kStackBytes), 0);
  pthread_t thread{};
  const auto run = [](void* function) -> void* {
    (*static_cast<std::function<void()>*>(function))();
    return nullptr;
  };
  ASSERT_EQ(pthread_create(&thread, &attributes, run, &body), 0);
  pthread_join(thread, nullptr);
  pthread_attr_destroy(&attributes);
}

std::string nested(int depth, const char* before, const char* middle, const char* after) {
  std::string text;
  for (int level = 0; level < depth; ++level) text += before;
  text += middle;
  for (int level = 0; level < depth; ++level) text += after;
  return text;
}

void use_documents(int depth) {
  const auto db = Database::memory().value();
  const std::string objects = nested(depth, R"({"a":)", "1", "}");
  ASSERT_OK(db->set("1", objects));
  ASSERT_OK(db->set("2", R"({"a":)" + nested(depth - 1, "[", "1", "]") + "}"));
  ASSERT_OK(db->create_index("a", {.fields = {"a"}}));  // on a thread of the library
  ASSERT_OK(db->set("3", objects));
  EXPECT_EQ(db->find("", "", {.sort = {"a"}, .fields = {"a"}}).to_vector().size(), 3U);
  EXPECT_EQ(db->update_where("", "{}", objects).value(), 3U);
  EXPECT_EQ(db->count_by("", "a").value().size(), 1U);
  EXPECT_TRUE(db->verify().value().problems.empty());
}

void use_filters(int depth) {
  const auto db = Database::memory().value();
  ASSERT_OK(db->set("1", R"({"a":1})"));
  for (const std::string& filter :
       {nested(depth, "(", "a = 1", ")"), nested(depth, "not (", "a = 1", ")"),
        nested(depth / 2, "a = 2 or (a > 0 and (", "a = 1", "))"),
        nested(depth / 2, R"({"$or":[{"a":2},{"$and":[{"a":1},)", R"({"a":1})", "]}]}")}) {
    const Result<uint64_t> count = db->count_where("", filter);
    ASSERT_OK(count);
    EXPECT_EQ(*count, 1U);
  }
}

TEST(SmallStack, HoldsUsualDocumentsAndFilters) {
  run_on_small_stack([] {
    use_documents(64);
    use_filters(16);
  });
}

TEST(DefaultStack, HoldsTheDeepestDocumentsAndFilters) {
  std::thread([] {
    use_documents(kMaximumJsonDepth);
    use_filters(kMaximumFilterDepth - 2);
    for (const std::string& filter :
         {nested(10'000, "(", "a = 1", ")"), "a = " + nested(10'000, "[", "1", "]"),
          nested(10'000, R"({"$and":[)", R"({"a":1})", "]}")}) {
      EXPECT_CODE(Database::memory().value()->count_where("", filter), kInvalidArgument);
    }
  }).join();
}

}  // namespace
}  // namespace ashlar::small_stack_test
