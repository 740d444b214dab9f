#include "compaction/picker.h"

#include <gtest/gtest.h>

#include <sstream>

#include "base/limits.h"
#include "compaction/tidying.h"
#include "env/sim/sim_env.h"

namespace ashlar {
namespace {

// Versions are written down, one part a line; sizes are bytes, counts entries:
//
//   run a-c 100                     a run of one table; add "*N": N such runs; "range": with a
//   range
//                                   tombstone; "open": one without end
//   partition m bottom 1000         "-" for the first partition's lower bound
//   fragment 100                    of the last partition, newest first
//   ... dead=30 of=100 seq=7        tombstones, entries, largest sequence of the table
//   ... expires=50-200x10           ten entries expire between these moments
//   ... quarter=70                  a quarter of its bytes has expired behind this moment
//   ... values=9:1000               the table points to so many bytes of a value file
//   ... damaged                     of a table or a value file
//   values 9 4000000 of=4000000     a value file, its bytes and value bytes; "compressed", or
//                                   "segment": its values in no order, or "scattered": as one of
//                                   several flushes left them
class TestVersion {
 public:
  explicit TestVersion(const std::string& text) {
    std::istringstream lines(text);
    for (std::string line; std::getline(lines, line);) {
      std::istringstream in(line);
      std::string kind;
      if (!(in >> kind)) continue;
      if (kind == "run") {
        add_runs(in);
      } else if (kind == "partition") {
        add_partition(in);
      } else if (kind == "fragment") {
        std::string bytes;
        in >> bytes;
        partition_->fragments.push_back(table("a", "z", bytes, in));
      } else {
        add_value_file(in);
      }
    }
  }
  std::shared_ptr<const Version> get() const { return version_; }

 private:
  std::shared_ptr<StoredTable> table(const std::string& smallest, const std::string& largest,
                                     const std::string& bytes, std::istringstream& in,
                                     SequenceNumber newest = 5) {
    TableSummary summary;
    summary.file_number = ++next_number_;
    summary.smallest_key = smallest;
    summary.largest_key = largest;
    summary.file_bytes = std::stoull(bytes);
    summary.user_bytes = summary.file_bytes;
    summary.entry_count = 100;
    summary.largest_sequence = newest;
    bool damaged = false;
    for (std::string word; in >> word;) {
      set(word, &summary);
      damaged = damaged || word == "damaged";
    }
    auto stored = std::make_shared<StoredTable>(env_, "none", summary, nullptr);
    stored->note_damage(damaged);
    return stored;
  }
  void set(const std::string& word, TableSummary* summary) {
    const auto number = [&](std::size_t from) { return std::stoull(word.substr(from)); };
    if (word.starts_with("dead=")) summary->tombstone_count = number(5);
    if (word.starts_with("of=")) summary->entry_count = number(3);
    if (word.starts_with("seq=")) summary->largest_sequence = number(4);
    if (word == "range" || word == "open") summary->range_tombstone_count = 1;
    if (word == "open") summary->unbounded = true;
    if (word.starts_with("*")) repeat_ = static_cast<int>(number(1));
    if (word.starts_with("expires=")) {
      summary->earliest_expiry_ms = number(8);
      summary->latest_expiry_ms = number(word.find('-') + 1);
      summary->expiring_count = number(word.find('x', 8) + 1);
    }
    if (word.starts_with("quarter=")) summary->quarter_expired_ms = number(8);
    if (word.starts_with("values=")) {
      summary->value_references.push_back({number(7), number(word.find(':') + 1)});
    }
  }
  void add_runs(std::istringstream& in) {
    std::string range;
    std::string bytes;
    in >> range >> bytes;
    repeat_ = 1;
    const auto only = table(range.substr(0, 1), range.substr(2), bytes, in);
    for (int i = 0; i < repeat_; ++i) {
      auto run = std::make_shared<Run>();
      run->number = ++next_number_;
      run->tables.push_back(only);
      version_->runs.push_back(run);
    }
  }
  void add_partition(std::istringstream& in) {
    std::string lower;
    std::string what;
    std::string bytes;
    in >> lower >> what >> bytes;
    partition_ = std::make_shared<Partition>();
    partition_->number = version_->partitions.size() + 1;
    partition_->lower = lower == "-" ? "" : lower;
    if (what == "bottom") partition_->bottom = table("a", "z", bytes, in, 0);
    version_->partitions.push_back(partition_);
  }
  void add_value_file(std::istringstream& in) {
    ValueFileSummary summary;
    std::string total;
    in >> summary.file_number >> summary.file_bytes >> total;
    summary.value_bytes = std::stoull(total.substr(3));
    summary.record_count = summary.value_bytes / 1000;
    bool damaged = false;
    for (std::string word; in >> word;) {
      damaged = damaged || word == "damaged";
      if (word == "segment" || word == "scattered") summary.in_key_order = false;
      if (word == "segment") summary.kind = ValueFileKind::kSegment;
      if (word == "compressed") summary.kind = ValueFileKind::kCompressed;
    }
    const auto stored = std::make_shared<StoredValueFile>(env_, "none", summary, nullptr);
    stored->note_damage(damaged);
    version_->value_files[summary.file_number] = stored;
  }

  SimEnv env_{1};
  std::shared_ptr<Version> version_ = std::make_shared<Version>();
  std::shared_ptr<Partition> partition_;
  uint64_t next_number_ = 100;
  int repeat_ = 1;
};

// "distribute 8 runs: 1 fragment, 2 settle", partitions by number; then the relocated files.
std::string to_text(const std::optional<MergePlan>& plan) {
  if (!plan) return "nothing";
  std::string text = plan->reason + ":";
  for (const MergePlan::Target& target : plan->targets) {
    text += " " + std::to_string(plan->base->partitions[target.partition]->number);
    text += target.settle ? " settle," : target.join_fragments ? " join," : " fragment,";
  }
  for (const uint64_t number : plan->relocated_value_files) {
    text += " empty " + std::to_string(number) + ",";
  }
  text.pop_back();
  return text;
}

PickerState busy() {
  return {1000, kMaximumSequence, false};
}
PickerState idle() {
  return {1000, kMaximumSequence, true};
}
PickerState with_time() {
  PickerState state = idle();
  state.may_order_values = true;
  return state;
}
PickerState scanned() {
  return {1000, kMaximumSequence, false, true};
}
PickerState with_snapshot_at(SequenceNumber sequence) {
  return {1000, sequence, false};
}

std::string pick(const std::string& text, const PickerState& state) {
  return to_text(pick_merge(TestVersion(text).get(), state));
}

TEST(Picker, DoesNothingForASettledTree) {
  EXPECT_EQ(pick("", busy()), "nothing");
  EXPECT_EQ(pick("", idle()), "nothing");
  EXPECT_EQ(pick("partition - bottom 1000\npartition m bottom 1000", idle()), "nothing");
}

TEST(Picker, DistributesOnceThereAreEnoughRuns) {
  EXPECT_EQ(pick("run a-z 10 *7", busy()), "nothing");
  EXPECT_EQ(pick("run a-z 10 *8", busy()), "distribute 8 runs");
}

TEST(Picker, DistributesOnlyToPartitionsThatRunsReach) {
  const std::string partitions =
      "partition - bottom 10000\npartition g bottom 10000\npartition p bottom 10000\n";
  EXPECT_EQ(pick(partitions + "run h-k 10 *8", busy()), "distribute 8 runs: 2 fragment");
  EXPECT_EQ(pick(partitions + "run a-g 10 *8", busy()),
            "distribute 8 runs: 1 fragment, 2 fragment");
  EXPECT_EQ(pick(partitions + "run h-k 10 *8 open", busy()),
            "distribute 8 runs: 2 fragment, 3 fragment");
}

TEST(Picker, SettlesAtOnceWhereTheShareOfARunIsLargeAgainstTheBottom) {
  EXPECT_EQ(pick("partition - bottom 1000\nrun a-z 62 *8", busy()),
            "distribute 8 runs: 1 fragment");
  EXPECT_EQ(pick("partition - bottom 1000\nrun a-z 63 *8", busy()), "distribute 8 runs: 1 settle");
  EXPECT_EQ(pick("partition - none 0\nrun a-z 1 *8", busy()), "distribute 8 runs: 1 settle");
}

// Of twelve partitions that are all due, the later the riper, those that a distribution settles.
// `first` is said of the first one besides.
std::string settled_of_twelve(int run_bytes, const PickerState& state,
                              const std::string& first = "") {
  std::string text = "partition - bottom 1000\nfragment 510 " + first + "\n";
  for (char lower = 'b'; lower <= 'l'; ++lower) {
    text += std::string("partition ") + lower + " bottom 1000\n";
    text += "fragment " + std::to_string(500 + lower) + "\n";
  }
  const TestVersion version(text + "run a-z " + std::to_string(run_bytes) + " *8");
  const MergePlan plan = pick_merge(version.get(), state).value();
  std::string settled;
  for (const MergePlan::Target& target : plan.targets) settled += target.settle ? 'x' : '.';
  return settled;
}

TEST(Picker, PartitionsThatAreAllDueTakeTurnsAsFastAsRunsMakeThemSo) {
  EXPECT_EQ(settled_of_twelve(1, busy()), "..........xx");
  EXPECT_EQ(settled_of_twelve(300, busy()), ".......xxxxx");
  EXPECT_EQ(settled_of_twelve(750, busy()), "xxxxxxxxxxxx");
  PickerState state = busy();
  state.table_bytes = 1000;
  EXPECT_EQ(settled_of_twelve(1, state), "........xxxx");
}

TEST(Picker, GarbageDoesNotWaitForItsTurnNorDoesAnIdleDatabaseOrAFullDisk) {
  EXPECT_EQ(settled_of_twelve(1, busy(), "dead=90"), "x..........x");
  EXPECT_EQ(settled_of_twelve(1, busy(), "range"), "x..........x");
  EXPECT_EQ(settled_of_twelve(1, idle()), "xxxxxxxxxxxx");
  PickerState state = busy();
  state.lacks_room = true;
  EXPECT_EQ(settled_of_twelve(1, state), "xxxxxxxxxxxx");
}

TEST(Picker, ADistributionWithoutRoomGoesInSteps) {
  const std::string runs = "run a-z 100000 *8\n";
  const std::string bottom = "partition - bottom 300000\n";
  PickerState state = busy();
  state.room_bytes = 3'000'000;
  EXPECT_EQ(pick(runs + bottom, state), "distribute 8 runs: 1 settle");
  state.room_bytes = 700'000;
  EXPECT_EQ(pick(runs + bottom, state), "distribute 3 runs: 1 fragment");
  EXPECT_EQ(pick(runs + bottom + "fragment 300000", state), "settle partition 1: 1 settle");
  EXPECT_EQ(pick(runs + "run a-z 100000 range\nrun a-z 100000 *3\n" + bottom, state),
            "distribute 4 runs: 1 fragment");
}

TEST(Picker, NoPartitionWaitsWithTwiceTheFragmentsThatMakeItDue) {
  const std::string others =
      "run a-z 1 *8\npartition - bottom 1000\nfragment 2000\npartition m bottom 1000\n";
  EXPECT_EQ(pick(others + "fragment 990", busy()), "distribute 8 runs: 1 settle, 2 fragment");
  EXPECT_EQ(pick(others + "fragment 1010", busy()), "distribute 8 runs: 1 settle, 2 settle");
}

TEST(Picker, SettlesFragmentsThatAreLargeOrMany) {
  EXPECT_EQ(pick("partition - bottom 1000\nfragment 500", busy()), "nothing");
  EXPECT_EQ(pick("partition - bottom 1000\nfragment 501", busy()), "settle partition 1: 1 settle");
  EXPECT_EQ(pick("partition - bottom 1000\nfragment 201", busy()), "nothing");
  EXPECT_EQ(pick("partition - bottom 1000\nfragment 201", idle()), "settle partition 1: 1 settle");
  const std::string seven =
      "fragment 1\nfragment 1\nfragment 1\nfragment 1\nfragment 1\nfragment "
      "1\nfragment 1\n";
  EXPECT_EQ(pick("partition - bottom 1000\n" + seven, busy()), "nothing");
  EXPECT_EQ(pick("partition - bottom 100\n" + seven + "fragment 1", busy()),
            "settle partition 1: 1 settle");
}

TEST(Picker, SettlesSmallFragmentsWithWhatWasSavedWhereThereIsTime) {
  const std::string tree =
      "partition - bottom 1000\nfragment 1\npartition m bottom 2000\nfragment 2";
  const auto saved = [](PickerState state, uint64_t bytes) {
    state.saved_bytes = bytes;
    return state;
  };
  EXPECT_EQ(pick(tree, saved(with_time(), 1000)), "nothing");
  EXPECT_EQ(pick(tree, saved(with_time(), 2000)), "settle partition 1: 1 settle");
  EXPECT_EQ(pick(tree, saved(with_time(), 3000)), "settle partition 2: 2 settle");
  EXPECT_EQ(pick(tree, saved(idle(), 3000)), "nothing");
  EXPECT_EQ(pick("partition - bottom 1000 dead=1", saved(with_time(), 3000)), "nothing");
  const std::string run = "partition - bottom 1000\nrun a-z 1";
  EXPECT_EQ(pick(run, saved(with_time(), 500)), "nothing");
  EXPECT_EQ(pick(run, saved(with_time(), 501)), "distribute 1 runs: 1 fragment");
  EXPECT_TRUE(pick_merge(TestVersion(tree).get(), saved(with_time(), 3000))->optional);
}

TEST(Picker, JoinsManyFragmentsThatAreTinyAgainstTheBottom) {
  std::string tree = "partition - bottom 1000\n";
  for (int i = 0; i < 8; ++i) tree += "fragment 1\n";
  for (const PickerState& state : {busy(), idle()}) {
    EXPECT_EQ(pick(tree, state), "join fragments of partition 1: 1 join");
    EXPECT_EQ(pick(tree + "fragment 60", state), "settle partition 1: 1 settle");
  }
}

TEST(Picker, JoinsSmallNeighboursOfOneSize) {
  PickerState state = busy();
  state.table_bytes = 8000;
  const auto partitions = [](int count, int bytes) {
    std::string tree;
    for (int i = 0; i < count; ++i) {
      tree += std::string("partition ") + (i == 0 ? "-" : std::string(1, 'a' + i)) + " bottom " +
              std::to_string(bytes) + "\n";
    }
    return tree;
  };
  EXPECT_EQ(pick(partitions(7, 100), state), "nothing");
  EXPECT_EQ(pick(partitions(9, 100), state),
            "join small partitions: 1 settle, 2 settle, 3 settle, 4 settle, 5 settle, 6 settle, 7 "
            "settle, 8 settle");
  EXPECT_EQ(pick(partitions(9, 1001), state), "nothing");
  // What was joined before is larger than what came behind it.
  EXPECT_EQ(pick("partition - bottom 800\n" + partitions(7, 100), state), "nothing");
  const auto full = [&](const std::string& tree) {
    return to_text(plan_full_merge(TestVersion(tree).get(), state));
  };
  EXPECT_EQ(full(partitions(2, 100)), "full merge: 1 settle, 2 settle");
  EXPECT_EQ(full(partitions(2, 1001)), "nothing");
  // Nothing else has to be written anew for that.
  EXPECT_EQ(full("partition - bottom 9000\npartition b bottom 10\npartition c bottom 900\n"
                 "partition d bottom 9000\npartition e bottom 10"),
            "full merge: 2 settle, 3 settle");
}

TEST(Picker, SettlesThePartitionWithMostFirst) {
  EXPECT_EQ(pick("partition - bottom 100\nfragment 60\npartition m bottom 100\nfragment 70\n"
                 "partition x bottom 1000\nfragment 400",
                 busy()),
            "settle partition 2: 2 settle");
}

TEST(Picker, SettlesGarbageThatAMergeCouldDrop) {
  EXPECT_EQ(pick("partition - bottom 1000 dead=20 of=100", busy()), "nothing");
  EXPECT_EQ(pick("partition - bottom 1000 dead=21 of=100", busy()), "settle partition 1: 1 settle");
  // A snapshot that is older than the table holds its garbage.
  EXPECT_EQ(pick("partition - bottom 1000 dead=50 of=100 seq=7", with_snapshot_at(6)), "nothing");
  EXPECT_EQ(pick("partition - bottom 1000 dead=50 of=100 seq=7", with_snapshot_at(7)),
            "settle partition 1: 1 settle");
}

TEST(Picker, SettlesExpiredEntries) {
  EXPECT_EQ(pick("partition - bottom 1000 expires=100-900x30 of=100", busy()),
            "settle partition 1: 1 settle");
  EXPECT_EQ(pick("partition - bottom 1000 expires=1000-2000x100 of=100", busy()), "nothing");
  EXPECT_EQ(pick("partition - bottom 1000 expires=500-1500x100 of=100", busy()),
            "settle partition 1: 1 settle");
  EXPECT_EQ(pick("partition - bottom 1000 expires=500-1500x30 of=100", busy()), "nothing");
}

TEST(Picker, SettlesWhatHasExpiredBesideAFewThatLiveLong) {
  const std::string table = "partition - bottom 1000 expires=100-90000000x100 seq=7 quarter=";
  EXPECT_EQ(pick(table + "1000", busy()), "nothing");
  EXPECT_EQ(pick(table + "999", busy()), "settle partition 1: 1 settle");
  EXPECT_EQ(pick(table + "999", with_snapshot_at(6)), "nothing");
  EXPECT_FALSE(has_expired_garbage(*TestVersion(table + "1000").get(), 1000));
  EXPECT_TRUE(has_expired_garbage(*TestVersion(table + "999").get(), 1000));
}

TEST(Picker, AnIdleDatabaseMergesAFewLargeValuesThatMayReplaceOthers) {
  const std::string bottom = "partition - bottom 1000000 values=8:90000000\n";
  EXPECT_EQ(pick(bottom + "run a-z 100 values=9:4000000", idle()), "nothing");
  EXPECT_EQ(pick(bottom + "run a-z 100 values=9:5000000", idle()), "distribute 1 runs: 1 fragment");
  EXPECT_EQ(pick(bottom + "fragment 100 values=9:7000000", idle()), "nothing");
  EXPECT_EQ(pick(bottom + "fragment 100 values=9:8000000", idle()), "settle partition 1: 1 settle");
  EXPECT_EQ(pick(bottom + "fragment 100 values=9:8000000", busy()), "nothing");
}

TEST(Picker, SettlesBelowARangeTombstoneThatNobodyLooksBehind) {
  EXPECT_EQ(pick("partition - bottom 1000\nfragment 1 range seq=7", busy()),
            "settle partition 1: 1 settle");
  EXPECT_EQ(pick("partition - bottom 1000\nfragment 1 range seq=7", with_snapshot_at(6)),
            "nothing");
}

TEST(Picker, AnIdleDatabaseDistributesWhatABusyOneLeaves) {
  const std::string tree = "partition - bottom 1000\n";
  EXPECT_EQ(pick(tree + "run a-z 50", idle()), "nothing");
  EXPECT_EQ(pick(tree + "run a-z 51", idle()), "distribute 1 runs: 1 fragment");
  EXPECT_EQ(pick(tree + "run a-z 51", busy()), "nothing");
  EXPECT_EQ(pick(tree + "run a-z 1 *2", idle()), "distribute 2 runs: 1 fragment");
  EXPECT_EQ(pick(tree + "run a-z 1 range", idle()), "distribute 1 runs: 1 fragment");
  EXPECT_EQ(pick(tree + "run a-z 1 dead=21 of=100", idle()), "distribute 1 runs: 1 fragment");
}

TEST(Picker, RunsThatRangesLookIntoAllTheTimeAreDistributedEarly) {
  const std::string tree = "partition - bottom 1000\n";
  EXPECT_EQ(pick(tree + "run a-z 10 *2", scanned()), "distribute 2 runs: 1 fragment");
  EXPECT_EQ(pick(tree + "run a-z 10", scanned()), "nothing");
  EXPECT_EQ(pick(tree + "run a-z 10 *2", busy()), "nothing");
}

TEST(Picker, RunsThatPointToMuchMoreThanTheyHoldAreDistributedEarly) {
  const std::string tree = "partition - bottom 800\nvalues 9 4000000 of=4000000\n";
  EXPECT_EQ(pick(tree + "run a-z 100 values=9:4000 *2", busy()), "distribute 2 runs: 1 fragment");
  EXPECT_EQ(pick(tree + "run a-z 100 values=9:3999 *2", busy()), "nothing");
  EXPECT_EQ(pick(tree + "run a-z 100 values=9:4000000", busy()), "nothing");
}

TEST(Picker, EmptiesValueFilesThatAreMostlyGarbage) {
  const std::string tree = "partition - bottom 1000\npartition m bottom 1000 values=9:2300000\n";
  EXPECT_EQ(pick(tree + "values 9 4000000 of=4000000", idle()),
            "collect garbage of value files: 2 settle, empty 9");
  EXPECT_EQ(pick(tree + "values 9 4000000 of=3000000", idle()), "nothing");
  // Beside writers only what has little left.
  EXPECT_EQ(pick(tree + "values 9 11000000 of=11000000", busy()), "nothing");
  EXPECT_EQ(pick(tree + "values 9 12000000 of=12000000", busy()),
            "collect garbage of value files: 2 settle, empty 9");
  // Too small to be worth it; and one that nothing points to is removed without being emptied.
  EXPECT_EQ(pick("partition - bottom 1000 values=9:1\nvalues 9 200000 of=190000", idle()),
            "nothing");
  EXPECT_EQ(pick("partition - bottom 1000\nvalues 9 4000000 of=4000000", idle()), "nothing");
}

TEST(Picker, PutsValuesInTheOrderOfTheirKeysWhereThereIsTimeAndRoom) {
  const std::string tree =
      "partition - bottom 1000 values=8:4000000\npartition m bottom 1000 values=9:4000000\n";
  const std::string ordered = "values 8 4000000 of=4000000\n";
  EXPECT_EQ(pick(tree + ordered + "values 9 4000000 of=4000000 segment", with_time()),
            "order values: 2 settle, empty 9");
  EXPECT_EQ(pick(tree + ordered + "values 9 4000000 of=4000000 segment", idle()), "nothing");
  EXPECT_EQ(pick(tree + ordered + "values 9 4000000 of=4000000", with_time()), "nothing");
  // What has to be done comes first, and without it.
  EXPECT_EQ(
      pick(tree + "run a-z 600\n" + ordered + "values 9 4000000 of=4000000 segment", with_time()),
      "distribute 1 runs: 1 settle, 2 settle");
}

TEST(Picker, CompressesValuesWhereThereIsTimeAndRoom) {
  const std::string tree =
      "partition - bottom 1000 values=8:4000000\npartition m bottom 1000 values=9:4000000\n";
  const std::string files = "values 8 4000000 of=4000000 compressed\nvalues 9 4000000 of=4000000";
  PickerState state = with_time();
  EXPECT_EQ(pick(tree + files, state), "nothing");
  state.compress_values = true;
  EXPECT_EQ(pick(tree + files, state), "order values: 2 settle, empty 9");
  EXPECT_EQ(pick(tree + files + " compressed", state), "nothing");
  state.may_order_values = false;
  EXPECT_EQ(pick(tree + files, state), "nothing");
  EXPECT_EQ(to_text(plan_full_merge(TestVersion(tree + files).get(), state)), "nothing")
      << "all at once would need as much room again";
}

TEST(Picker, OrdersAPartitionsValuesAtOnceUnlessTheyAreMany) {
  std::string bottoms = "partition - bottom 1000";
  std::string files;
  for (int i = 1; i <= 5; ++i) {
    bottoms += " values=" + std::to_string(i) + ":100000000";
    files += "values " + std::to_string(i) + " 100000000 of=100000000 segment\n";
  }
  EXPECT_EQ(pick(bottoms + "\n" + files, with_time()),
            "order values: 1 settle, empty 1, empty 2, empty 3");
}

TEST(Picker, BringsTogetherWhatFlushesHaveScattered) {
  const auto tree = [](int scattered, const std::string& bytes, const std::string& of_others) {
    std::string bottom = "partition - bottom 1000000 values=99:" + of_others;
    std::string files = "values 99 " + of_others + " of=" + of_others + "\n";
    for (int i = 1; i <= scattered; ++i) {
      bottom += " values=" + std::to_string(i) + ":" + bytes;
      files += "values " + std::to_string(i) + " " + bytes + " of=" + bytes + " scattered\n";
    }
    return bottom + "\n" + files;
  };
  EXPECT_EQ(pick(tree(4, "1000000", "12000000"), with_time()),
            "order values: 1 settle, empty 1, empty 2, empty 3, empty 4");
  EXPECT_EQ(pick(tree(4, "1000000", "12000000"), idle()), "nothing");
  EXPECT_EQ(pick(tree(4, "1000000", "12000001"), with_time()), "nothing") << "most is in order";
  EXPECT_EQ(pick(tree(3, "9000000", "9000000"), with_time()), "nothing") << "few files";
  EXPECT_EQ(pick(tree(4, "200000", "1"), with_time()), "nothing") << "less than the table";
  EXPECT_EQ(pick(tree(15, "100000", "12000000"), with_time()), "nothing");
  EXPECT_NE(pick(tree(16, "100000", "12000000"), with_time()), "nothing") << "too many files";
}

TEST(Picker, EmptiesValueFilesForSeveralPartitionsAtOnce) {
  const auto tree = [](const std::string& bytes) {
    return "partition - bottom 1000 values=8:" + bytes +
           "\npartition m bottom 1000 values=9:" + bytes +
           "\npartition t bottom 1000 values=9:" + bytes + "\n";
  };
  const std::string little = tree("4000000");
  EXPECT_EQ(pick(little + "values 8 4000000 of=4000000 segment\n"
                          "values 9 8000000 of=8000000 segment",
                 with_time()),
            "order values: 1 settle, 2 settle, 3 settle, empty 8, empty 9");
  EXPECT_EQ(pick(little + "values 8 9000000 of=9000000\nvalues 9 20000000 of=20000000", idle()),
            "collect garbage of value files: 1 settle, 2 settle, 3 settle, empty 8, empty 9");
  PickerState full_disk = with_time();
  full_disk.lacks_room = true;
  EXPECT_EQ(pick(little + "values 8 9000000 of=9000000\nvalues 9 20000000 of=20000000", full_disk),
            "collect garbage of value files: 1 settle, empty 8");
  const std::string much = tree("70000000");
  EXPECT_EQ(pick(much + "values 8 150000000 of=150000000\nvalues 9 300000000 of=300000000", idle()),
            "collect garbage of value files: 1 settle, empty 8");
}

// Beside writers there is always more garbage, and most files have values of all partitions.
TEST(Picker, GoesOnWhereTheOldestGarbageIsStillNeeded) {
  const std::string values = "values 8 4000000 of=4000000\nvalues 9 4000000 of=4000000";
  EXPECT_EQ(pick("partition - bottom 20000000 values=9:10\n"
                 "partition m bottom 20000000 values=8:10 values=9:10\n"
                 "partition t bottom 20000000 values=8:10 values=9:10\n" +
                     values,
                 busy()),
            "collect garbage of value files: 2 settle, empty 8, empty 9");
  EXPECT_EQ(pick("partition - bottom 20000000 values=9:10\n"
                 "partition m bottom 20000000 values=8:10 damaged\n" +
                     values,
                 busy()),
            "collect garbage of value files: 1 settle, empty 9");
}

TEST(Picker, GarbageOfValueFilesGoesAlongWithWhatSettlesAnyway) {
  const std::string tree = "values 9 4000000 of=4000000\npartition - bottom 1000 values=9:10\n";
  EXPECT_EQ(pick(tree + "run a-z 100 *8", busy()), "distribute 8 runs: 1 settle, empty 9");
  EXPECT_EQ(pick(tree + "run a-z 10 *8", busy()), "distribute 8 runs: 1 fragment");
  EXPECT_EQ(pick(tree + "fragment 600", busy()), "settle partition 1: 1 settle, empty 9");
  PickerState full_disk = busy();
  full_disk.lacks_room = true;
  EXPECT_EQ(pick(tree + "run a-z 100 *8", full_disk), "distribute 8 runs: 1 settle");
}

TEST(Picker, NoMoreGoesAlongThanANewFileHolds) {
  const std::string tree =
      "partition - bottom 1000 values=7:30000000 values=8:30000000 "
      "values=9:30000000\nfragment 600\n";
  std::string files;
  for (const char* number : {"7", "8", "9"}) {
    files += std::string("values ") + number + " 200000000 of=200000000\n";
  }
  EXPECT_EQ(pick(tree + files, busy()), "settle partition 1: 1 settle, empty 7, empty 8");
}

TEST(Picker, SmallValueFilesGoAlongOnceTheyAreMany) {
  const auto taken = [](int files, int partitions) {
    std::string text = "partition - bottom 1000\nfragment 600";
    for (int i = 0; i < files; ++i) text += " values=" + std::to_string(10 + i) + ":9000";
    text += "\n";
    for (int i = 1; i < partitions; ++i) {
      text += "partition " + std::string(1, static_cast<char>('a' + i)) + " bottom 1000\n";
    }
    for (int i = 0; i < files; ++i) text += "values " + std::to_string(10 + i) + " 9000 of=9000\n";
    return pick_merge(TestVersion(text).get(), busy())->relocated_value_files.size();
  };
  EXPECT_EQ(taken(63, 1), 0u);
  EXPECT_EQ(taken(64, 1), 64u);
  EXPECT_EQ(taken(79, 20), 0u);
  EXPECT_EQ(taken(80, 20), 80u);
}

TEST(Picker, FewLargeValuesAreNotWorthLargeTables) {
  const auto tree = [](const std::string& tables, int partitions) {
    std::string text;
    for (int i = 0; i < partitions; ++i) {
      text += "partition " + (i == 0 ? "-" : std::string(1, static_cast<char>('a' + i))) +
              " bottom " + tables + " values=9:2000000\n";
    }
    const std::string bytes = std::to_string(2000000 * partitions);
    return text + "values 9 " + bytes + " of=" + bytes + " segment";
  };
  EXPECT_EQ(pick(tree("8000000", 1), with_time()), "order values: 1 settle, empty 9");
  EXPECT_EQ(pick(tree("8000001", 1), with_time()), "nothing");
  // No more tables than some 16 MiB at once.
  EXPECT_EQ(pick(tree("8000000", 5), with_time()),
            "order values: 1 settle, 2 settle, 3 settle, empty 9");
}

std::string full(const std::string& text) {
  return to_text(plan_full_merge(TestVersion(text).get(), busy()));
}

TEST(Picker, LeavesWhatIsDamagedAndGoesOnWithTheRest) {
  const std::string partitions = "partition - bottom 10 damaged\npartition m bottom 10\n";
  EXPECT_EQ(pick(partitions + "run a-z 10 *8", busy()), "distribute 8 runs: 1 fragment, 2 settle");
  EXPECT_EQ(pick("partition - bottom 10 damaged\nfragment 50\npartition m bottom 10\nfragment 20",
                 idle()),
            "settle partition 2: 2 settle");
  const std::string fragments = "fragment 1\nfragment 1\nfragment 1\nfragment 1\n";
  EXPECT_EQ(pick("partition - bottom 1000 damaged\n" + fragments + fragments, busy()),
            "join fragments of partition 1: 1 join");
  PickerState small_tables = busy();
  small_tables.table_bytes = 2;
  EXPECT_EQ(pick("partition - bottom 1000 damaged\n" + fragments + fragments, small_tables),
            "nothing");
  small_tables.table_bytes = 4;
  EXPECT_EQ(pick("partition - bottom 1000 damaged\n" + fragments + fragments, small_tables),
            "join fragments of partition 1: 1 join");
  EXPECT_EQ(pick("partition - bottom 1000\nfragment 900 damaged\n" + fragments + fragments, idle()),
            "nothing");
  EXPECT_EQ(pick(partitions + "run a-z 10 *8\nrun a-z 10 damaged", idle()), "nothing");
  const auto full = [](const std::string& text) {
    return to_text(plan_full_merge(TestVersion(text).get(), idle()));
  };
  EXPECT_EQ(full(partitions + "run a-z 10"), "full merge: 1 fragment, 2 settle");
  EXPECT_EQ(full("partition - bottom 10 damaged\nfragment 1"), "nothing");
  const std::string values = "partition - bottom 1000 values=9:1000000 values=10:1000000\n";
  EXPECT_EQ(
      pick(values + "values 9 4000000 of=4000000 damaged\nvalues 10 4000000 of=4000000", idle()),
      "collect garbage of value files: 1 settle, empty 10");
}

TEST(Picker, AFullMergeTakesEverythingIfThereIsSomethingToGain) {
  EXPECT_EQ(full(""), "nothing");
  EXPECT_EQ(full("partition - bottom 1000\npartition m bottom 10"), "nothing");
  EXPECT_EQ(full("run a-z 1"), "full merge");
  EXPECT_EQ(full("partition - bottom 1000\npartition m bottom 10\nrun a-b 1"),
            "full merge: 1 settle, 2 settle");
  EXPECT_EQ(full("partition - bottom 1000 dead=1\npartition m bottom 10"),
            "full merge: 1 settle, 2 settle");
}

TEST(Picker, AFullMergeTakesWhatASnapshotHadKept) {
  PickerState state;
  state.oldest_snapshot = 9;
  const auto full = [&](const std::string& tree) {
    return to_text(plan_full_merge(TestVersion(tree).get(), state));
  };
  EXPECT_EQ(full("partition - bottom 1000 seq=7"), "full merge: 1 settle");
  EXPECT_EQ(full("partition - bottom 1000 seq=12"), "nothing");
}

TEST(Picker, LooksAgainWhenTheFirstTableHasExpired) {
  EXPECT_EQ(next_expiry_ms(*TestVersion("partition - bottom 1000").get()), 0u);
  EXPECT_EQ(next_expiry_ms(*TestVersion("partition - bottom 1000 expires=10-2000x3\n"
                                        "fragment 10 expires=5-1500x1\nrun a-z 10")
                                .get()),
            1500u);
}

// --- Tidying, while writers go on ----------------------------------------------------------------

std::string pick_next(Tidying* tidying, const std::string& text) {
  const auto plan = tidying->pick(TestVersion(text).get(), busy());
  return (plan && plan->optional ? "optional " : "") + to_text(plan);
}

TEST(Tidying, DistributesRunsOnceHoweverManyFollow) {
  Tidying tidying;
  tidying.begin(Tidying::Reason::kGarbage);
  const std::string partition = "partition - bottom 1000\n";
  EXPECT_EQ(pick_next(&tidying, partition + "run a-z 60"),
            "optional distribute 1 runs: 1 fragment");
  EXPECT_EQ(pick_next(&tidying, partition + "fragment 81\nrun a-z 60 *7"),
            "optional settle partition 1: 1 settle");
  EXPECT_TRUE(tidying.has_begun());
  EXPECT_EQ(pick_next(&tidying, partition + "run a-z 60 *7"), "nothing");
  EXPECT_FALSE(tidying.has_begun());
  EXPECT_EQ(pick_next(&tidying, partition + "fragment 81\nrun a-z 60 *7"), "nothing");
}

TEST(Tidying, EndsWithTheNextDistributionThatIsDueAnyway) {
  Tidying tidying;
  tidying.begin(Tidying::Reason::kGarbage);
  const std::string partition = "partition - bottom 1000\n";
  EXPECT_EQ(pick_next(&tidying, partition + "run a-z 20 *8"), "distribute 8 runs: 1 settle");
  EXPECT_TRUE(tidying.has_begun());
  EXPECT_EQ(pick_next(&tidying, partition + "run a-z 20 *8"), "distribute 8 runs: 1 fragment");
  EXPECT_FALSE(tidying.has_begun());
}

// Making fragments takes a tenth of the time, and each partition that is settled then helps.
TEST(Tidying, MakesSmallFragmentsFirstWhereRangesWait) {
  Tidying tidying;
  tidying.begin(Tidying::Reason::kRanges);
  const std::string partition = "partition - bottom 1000\n";
  EXPECT_EQ(pick_next(&tidying, partition + "run a-z 40 *3"),
            "optional distribute 3 runs: 1 fragment");
  EXPECT_EQ(pick_next(&tidying, partition + "fragment 120"),
            "optional settle partition 1: 1 settle");
  EXPECT_EQ(pick_next(&tidying, partition + "fragment 19"), "nothing");
  EXPECT_FALSE(tidying.has_begun());

  tidying.begin(Tidying::Reason::kRanges);
  EXPECT_EQ(pick_next(&tidying, partition + "run a-z 60 *3"),
            "optional distribute 3 runs: 1 settle");
}

}  // namespace
}  // namespace ashlar
