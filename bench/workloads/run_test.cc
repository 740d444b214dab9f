// A run passes with an engine that is right, and with none that is quick by being wrong.
#include "workloads/run.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <mutex>
#include <sstream>

#include "support/temporary_folder.h"
#include "workloads/overload.h"

namespace kvb {
namespace {

enum class Flaw {
  kNone,
  kLosesPuts,
  kKeepsOldValues,
  kIgnoresDeletions,
  kMissesKeys,
  kGetsNeighbours,
  kDamagesValues,
  kSkipsOneOfMany,
  kScansTooFew,
  kScansFromTheNext,
  kScansFromTheOneBefore,
};

// Outlasts the engines, as their files would.
struct MapStore {
  std::mutex mutex;
  std::map<std::string, std::string, std::less<>> entries;
  Flaw flaw = Flaw::kNone;
};

class MapSession : public Session {
 public:
  explicit MapSession(MapStore* store) : store_(*store) {}
  void put(std::string_view key, std::string_view value) override {
    const std::lock_guard lock(store_.mutex);
    if (has(Flaw::kLosesPuts) && key.ends_with("00")) return;
    if (has(Flaw::kKeepsOldValues) && store_.entries.contains(key)) return;
    store_.entries[std::string(key)] = value;
  }
  void del(std::string_view key) override {
    const std::lock_guard lock(store_.mutex);
    if (!has(Flaw::kIgnoresDeletions)) store_.entries.erase(std::string(key));
  }
  void put_batch(std::span<const Entry> entries) override {
    for (const auto& [key, value] : entries) put(key, value);
  }
  bool get(std::string_view key, std::string_view& value) override {
    const std::lock_guard lock(store_.mutex);
    const auto at =
        has(Flaw::kGetsNeighbours) ? store_.entries.upper_bound(key) : store_.entries.find(key);
    if (at == store_.entries.end() || has(Flaw::kMissesKeys)) return false;
    value = copy_of(at->second);
    return true;
  }
  void get_many(std::span<const std::string_view> keys, VisitValue visit, void* context) override {
    Session::get_many(keys.first(keys.size() - has(Flaw::kSkipsOneOfMany)), visit, context);
  }
  void scan(std::string_view from, std::size_t limit, Visit visit, void* context) override {
    const std::lock_guard lock(store_.mutex);
    auto at = std::next(store_.entries.lower_bound(from), has(Flaw::kScansFromTheNext));
    if (has(Flaw::kScansFromTheOneBefore)) --at;
    for (limit -= has(Flaw::kScansTooFew); at != store_.entries.end() && limit > 0; ++at, --limit) {
      visit(context, at->first, copy_of(at->second));
    }
  }

 private:
  bool has(Flaw flaw) const { return store_.flaw == flaw; }
  std::string_view copy_of(const std::string& value) {
    copy_ = value;
    if (has(Flaw::kDamagesValues)) ++copy_[16];
    return copy_;
  }

  MapStore& store_;
  std::string copy_;
};

class MapEngine : public Engine {
 public:
  explicit MapEngine(MapStore* store) : store_(store) {}
  void open(const OpenOptions&) override {}
  void close() override {}
  std::unique_ptr<Session> session() override { return std::make_unique<MapSession>(store_); }
  void settle(bool) override {}

 private:
  MapStore* const store_;
};

class Workloads : public testing::Test {
 protected:
  Workloads() {
    config_.engine = "map";
    config_.open.folder = folder_ / "db";
    config_.results_path = folder_ / "results";
    config_.record_count = config_.operation_count = 2050;
  }
  bool pass(std::vector<std::string> workloads, Flaw flaw = Flaw::kNone) {
    store_.flaw = flaw;
    config_.workloads = std::move(workloads);
    return run_workloads(config_);
  }

  const ashlar::TemporaryFolder folder_;
  MapStore store_;
  const Registered<MapEngine> registered_{"map", &store_};
  Config config_;
};

TEST_F(Workloads, PassWithAnEngineThatIsRight) {
  using enum KeyShape;
  for (const KeyShape shape : {kDecimal, kBinary, kKinds, kGaps}) {
    config_.key_shape = shape;
    config_.mixes_value_sizes = !config_.mixes_value_sizes;
    EXPECT_TRUE(pass({"fillrandom", "settle", "reopen", "readrandom:2", "readzipf", "readmissing",
                      "readmany", "seek10", "seek100", "ycsb-a:2", "ycsb-d:3", "ycsb-e:2", "ycsb-f",
                      "readwhilewriting", "seekmissing", "overwrite:3", "readseq", "deleteall"}));
  }
}

TEST_F(Workloads, EveryLoadSetsAllRecordsAndNoticesLostOnes) {
  for (const char* load :
       {"fillrandom:3", "fillseq", "fillstreams", "filllate", "fillbatch", "fillsync"}) {
    store_.entries.clear();
    EXPECT_FALSE(pass({load}, Flaw::kLosesPuts)) << load;
    EXPECT_TRUE(pass({load, "readseq"})) << load;
  }
}

TEST_F(Workloads, FailForEachKindOfWrongAnswer) {
  const std::pair<Flaw, std::vector<const char*>> cases[] = {
      {Flaw::kKeepsOldValues, {"overwrite"}},
      {Flaw::kIgnoresDeletions, {"deleteall"}},
      {Flaw::kMissesKeys, {"readrandom:2", "ycsb-d:2", "readmany", "readwhilewriting", "reopen"}},
      {Flaw::kGetsNeighbours, {"readrandom", "readmissing:2"}},
      {Flaw::kDamagesValues, {"readzipf", "ycsb-f", "readmany", "seek10", "readseq", "warm"}},
      {Flaw::kSkipsOneOfMany, {"readmany"}},
      {Flaw::kScansTooFew, {"seek10", "seekmissing", "ycsb-e"}},
      {Flaw::kScansFromTheOneBefore, {"seekmissing"}},
      {Flaw::kScansFromTheNext, {"seek100", "readseq"}}};
  for (const auto& [flaw, workloads] : cases) {
    for (const char* workload : workloads) {
      store_.entries.clear();
      ASSERT_TRUE(pass({"fillrandom"}));
      EXPECT_FALSE(pass({workload}, flaw)) << workload << ", flaw " << static_cast<int>(flaw);
    }
  }
}

TEST_F(Workloads, AreJudgedAllTheSameWhereTimeRunsOut) {
  ASSERT_TRUE(pass({"fillrandom"}));
  config_.limit_s = 0;
  EXPECT_FALSE(pass({"readrandom"}, Flaw::kMissesKeys));
  EXPECT_TRUE(pass({"overwrite:3", "ycsb-d", "readseq"}));
}

TEST_F(Workloads, ThatComeAgainAreCounted) {
  ASSERT_TRUE(pass({"fillrandom", "readrandom", "readrandom:2", "readrandom"}));
  const std::string results = ashlar::file_bytes(config_.results_path);
  EXPECT_NE(results.find(R"("threads":2,"nth":1)"), std::string::npos);
  EXPECT_NE(results.find(R"("threads":1,"nth":2)"), std::string::npos);
}

TEST_F(Workloads, WriteAmplificationBehindOverloadIsCountedFromItsBeginning) {
  config_.open.settings["overload_s"] = 1;
  Bench bench(config_);
  const double before_s = now_s();
  overload(bench, {"overload"});
  EXPECT_GE(bench.history().before_writes.seconds, before_s);
  EXPECT_EQ(
      std::ranges::count(ashlar::file_bytes(config_.results_path + ".map.overload.tsv"), '\n'), 2);
}

TEST_F(Workloads, ThatMakeNoSenseAreRefusedBeforeAnyBegins) {
  EXPECT_DEATH(pass({"fillrandom", "reed"}), "no workload 'reed'");
  EXPECT_DEATH(pass({"fillrandom", "readseq:2"}), "takes no number");
  EXPECT_DEATH(pass({"fillrandom", "readrandom:0"}), "number of threads");
  EXPECT_FALSE(std::filesystem::exists(config_.results_path));
}

}  // namespace
}  // namespace kvb
