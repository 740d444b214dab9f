#include "index/skipped_documents.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "index/index_test_support.h"

namespace ashlar {
namespace {

class SkippedDocumentsTest : public IndexTest {
 protected:
  // Leaves what release 0.1.0 would: an index without the mark, and no entry for `skipped`.
  void store_old_index(std::string_view skipped) {
    must(set("a", R"({"n":1,"s":"\ud83d\ude00 \\ud800"})"));
    must(catalogue_->create("by_n", {.fields = {"$.n"}}));
    IndexDefinition definition = index("by_n")->definition();
    definition.state = IndexState::kReady;
    definition.accepts_lone_surrogates = false;
    definition.times = TimeOrder::kText;
    const std::string key = definition_key(definition.id);
    const std::string text = definition.to_text();
    Commit commit;
    commit.set_rules(engine_->write_rules());
    commit.set(key, text, 0, false);
    commit.set("b", skipped, 0, false);
    must(engine_->write(&commit, {}));
    close();
  }
};

TEST_F(SkippedDocumentsTest, AnOldIndexThatLacksADocumentIsRebuiltByAWriter) {
  store_old_index(R"({"n":2,"s":"\ud83d"})");
  open(Durability::kProcess, true);
  EXPECT_TRUE(has_skipped_documents(*index("by_n"), *engine_));
  EXPECT_EQ(problems(), std::vector<std::string>{});
  close();
  open();
  EXPECT_EQ(info("by_n").state, IndexState::kReady);
  EXPECT_EQ(entries("by_n"), (std::vector<std::string>{"(1) a", "(2) b"}));
  EXPECT_FALSE(has_skipped_documents(*index("by_n"), *engine_));
}

TEST_F(SkippedDocumentsTest, ACompleteOldIndexIsScannedOnlyOnce) {
  store_old_index(R"(no document \ud83d)");
  open();
  close();
  open(Durability::kProcess, true);
  EXPECT_TRUE(index("by_n")->definition().accepts_lone_surrogates);
  EXPECT_EQ(info("by_n").state, IndexState::kReady);
  EXPECT_EQ(entries("by_n"), std::vector<std::string>{"(1) a"});
}

}  // namespace
}  // namespace ashlar
