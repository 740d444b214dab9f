// Bad calls and bad folders: each ends in an error that says what is wrong and where, and loses
// nothing.
#include <gtest/gtest.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <thread>
#include <vector>

#include "ashlar/database.h"
#include "support/expect.h"
#include "support/random.h"
#include "support/sample_database.h"
#include "support/temporary_folder.h"

namespace ashlar::faults_test {
namespace {

namespace fs = std::filesystem;

std::unique_ptr<Database> open_new(const std::string& folder) {
  auto opened = Database::open(folder, sample_options());
  EXPECT_OK(opened);
  return opened.ok() ? std::move(opened).value() : nullptr;
}

// --- Calls ---------------------------------------------------------------------------------------

TEST(BadCall, KeysAndValuesBeyondTheLimitsAreRefused) {
  const TemporaryFolder folder;
  const auto database = open_new(folder / "db");
  ASSERT_NE(database, nullptr);
  const std::string longest(65'536, 'k');
  const std::string too_long(65'537, 'k');
  EXPECT_OK(database->set(longest, "v"));
  EXPECT_CODE(database->set(too_long, "v"), kTooLarge);
  EXPECT_CODE(database->del(too_long), kTooLarge);
  EXPECT_CODE(database->set("", "v"), kInvalidArgument);
  EXPECT_CODE(database->set("k", "v", {.durability = {}, .ttl = std::chrono::milliseconds(-1)}),
              kInvalidArgument);
  EXPECT_CODE(database->del_range("b", "a"), kInvalidArgument);
  EXPECT_EQ(database->get(longest).value(), "v");
  EXPECT_EQ(database->count().value(), 1u);
}

TEST(BadCall, AValueOverOneGibibyteIsRefused) {
  const TemporaryFolder folder;
  const auto database = open_new(folder / "db");
  ASSERT_NE(database, nullptr);
  // Never touched, so it takes no memory.
  const std::size_t bytes = (std::size_t{1} << 30) + 1;
  const std::unique_ptr<char[]> zeros(new char[bytes]);
  EXPECT_CODE(database->set("k", std::string_view(zeros.get(), bytes)), kTooLarge);
  EXPECT_CODE(database->get("k"), kNotFound);
}

TEST(BadCall, ASnapshotOfAnotherDatabaseIsRefused) {
  const TemporaryFolder folder;
  const auto database = open_new(folder / "db");
  const auto other = open_new(folder / "other");
  ASSERT_TRUE(database != nullptr && other != nullptr);
  ASSERT_OK(database->set("k", R"({"a":1})"));
  const Snapshot own = database->snapshot();
  const Snapshot foreign = other->snapshot();
  EXPECT_OK(database->get("k", {&own}));
  EXPECT_CODE(database->get("k", {&foreign}), kInvalidArgument);
  EXPECT_CODE(database->get_pinned("k", {&foreign}), kInvalidArgument);
  EXPECT_CODE(database->get_path("k", "a", {&foreign}), kInvalidArgument);
  EXPECT_CODE(database->exists("k", {&foreign}), kInvalidArgument);
  EXPECT_CODE(database->ttl("k", {&foreign}), kInvalidArgument);
  EXPECT_CODE(database->get_many({"k"}, {&foreign}), kInvalidArgument);
  EXPECT_CODE(database->count("", {&foreign}), kInvalidArgument);
  EXPECT_CODE(database->range("", "", {.snapshot = &foreign}).status(), kInvalidArgument);
  EXPECT_CODE(database->keys("", {.snapshot = &foreign}).status(), kInvalidArgument);
  const QueryOptions query{.snapshot = &foreign};
  EXPECT_CODE(database->find("", "a = 1", query).status(), kInvalidArgument);
  EXPECT_CODE(database->count_where("", "a = 1", query), kInvalidArgument);
  EXPECT_CODE(database->distinct("", "a", "", query).status(), kInvalidArgument);
  EXPECT_CODE(database->group("", {}, "", query).status(), kInvalidArgument);
  EXPECT_CODE(database->explain("", "a = 1", query), kInvalidArgument);
}

TEST(BadCall, ABatchWithOneBadWriteWritesNothing) {
  const TemporaryFolder folder;
  const auto database = open_new(folder / "db");
  ASSERT_NE(database, nullptr);
  Batch batch;
  batch.set("good", "v");
  batch.set(std::string(70'000, 'k'), "v");
  EXPECT_CODE(database->write(batch), kTooLarge);
  EXPECT_CODE(database->get("good"), kNotFound);
}

TEST(BadCall, ReadingWithOddKeysFindsNothing) {
  const TemporaryFolder folder;
  const auto database = open_new(folder / "db");
  ASSERT_NE(database, nullptr);
  EXPECT_OK(database->set("k", "v"));
  EXPECT_FALSE(database->get("").ok());
  EXPECT_FALSE(database->get(std::string(100'000, 'k')).ok());
  EXPECT_TRUE(database->range("z", "a").to_vector().empty());
  EXPECT_TRUE(database->prefix(std::string(100'000, 'k')).to_vector().empty());
  EXPECT_EQ(database->range(std::string(100'000, 'a'), "").to_vector().size(), 1u);
}

TEST(BadCall, IncrementOfWhatIsNoNumberChangesNothing) {
  const TemporaryFolder folder;
  const auto database = open_new(folder / "db");
  ASSERT_NE(database, nullptr);
  for (const char* text : {"", "x", "1x", " 1", "1.0", "9223372036854775808", "0x10"}) {
    ASSERT_OK(database->set("n", text));
    SCOPED_TRACE(text);
    EXPECT_CODE(database->increment("n"), kInvalidArgument);
    EXPECT_EQ(database->get("n").value(), text);
  }
  ASSERT_OK(database->set("n", "9223372036854775807"));
  EXPECT_CODE(database->increment("n", 1), kInvalidArgument);
  EXPECT_EQ(database->increment("n", -1).value(), INT64_MAX - 1);
  ASSERT_OK(database->set("n", "-9223372036854775808"));
  EXPECT_CODE(database->increment("n", -1), kInvalidArgument);
}

// --- Folders -------------------------------------------------------------------------------------

TEST(BadFolder, NoneIsMadeWhenThatIsNotAskedFor) {
  const TemporaryFolder folder;
  Options options = sample_options();
  options.create_if_missing = false;
  EXPECT_CODE(Database::open(folder / "none", options), kNotFound);
  EXPECT_FALSE(fs::exists(folder / "none"));
  options.create_if_missing = true;
  options.read_only = true;
  EXPECT_CODE(Database::open(folder / "none", options), kNotFound);
}

TEST(BadFolder, AMemoryBudgetBelowTheMinimumIsRefused) {
  const TemporaryFolder folder;
  Options options;
  options.memory_budget = 1 << 20;
  EXPECT_CODE(Database::open(folder / "db", options), kInvalidArgument);
}

TEST(BadFolder, AFolderWithOtherFilesIsLeftAlone) {
  const TemporaryFolder folder;
  write_file_bytes(folder / "letter.txt", "Dear reader");
  const auto opened = Database::open(folder.path(), sample_options());
  EXPECT_CODE(opened, kInvalidArgument);
  EXPECT_EQ(file_bytes(folder / "letter.txt"), "Dear reader");
  EXPECT_FALSE(fs::exists(folder / "CURRENT"));
}

TEST(BadFolder, AFileInPlaceOfTheFolderIsAnError) {
  const TemporaryFolder folder;
  write_file_bytes(folder / "db", "a file");
  const auto opened = Database::open(folder / "db", sample_options());
  ASSERT_FALSE(opened.ok());
  EXPECT_NE(opened.status().message().find("db"), std::string_view::npos);
  EXPECT_EQ(file_bytes(folder / "db"), "a file");
}

// Whether who opens the folder is refused, and told which process has it.
bool is_told_of(pid_t holder, const std::string& folder) {
  const Status refusal = Database::open(folder, sample_options()).status();
  return refusal.is(StatusCode::kBusy) &&
         refusal.to_string().find("process " + std::to_string(holder)) != std::string::npos;
}

// The other process begins before this one has threads: it would inherit the locks that they hold,
// those of a sanitizer's allocator among them.
TEST(BadFolder, ASecondOpenerIsToldWhoHasIt) {
  const TemporaryFolder folder;
  int until_open[2];
  ASSERT_EQ(pipe(until_open), 0);
  const pid_t child = fork();
  if (child == 0) {
    close(until_open[1]);
    char none = 0;
    _exit(read(until_open[0], &none, 1) == 0 && is_told_of(getppid(), folder / "db") ? 0 : 1);
  }
  const auto database = open_new(folder / "db");
  for (const int end : until_open) close(end);
  int status = 0;
  ASSERT_EQ(waitpid(child, &status, 0), child);
  ASSERT_NE(database, nullptr);
  EXPECT_TRUE(WIFEXITED(status) && WEXITSTATUS(status) == 0);
  EXPECT_TRUE(is_told_of(getpid(), folder / "db"));
  EXPECT_OK(database->set("still", "mine"));
}

TEST(ClosedStandardStreams, AreNotTakenForFiles) {
  const TemporaryFolder folder;
  const pid_t child = fork();
  if (child == 0) {
    for (const int stream : {0, 1, 2}) close(stream);
    const auto database = Database::open(folder / "db", sample_options());
    if (!database.ok() || !(*database)->set("key", "value").ok()) _exit(1);
    for (const int stream : {0, 1, 2}) {
      if (write(stream, "printed by the program", 22) >= 0) _exit(2);
    }
    _exit(0);
  }
  int status = 0;
  ASSERT_EQ(waitpid(child, &status, 0), child);
  EXPECT_TRUE(WIFEXITED(status) && WEXITSTATUS(status) == 0) << status;
}

// Another user, as root's threads are not limited.
TEST(FewThreads, AreAnErrorOfOpening) {
  const TemporaryFolder folder;
  fs::permissions(folder.path(), fs::perms::all);
  const pid_t child = fork();
  if (child == 0) {
    const rlimit one{1, 1};
    if (setrlimit(RLIMIT_NPROC, &one) != 0 || (getuid() == 0 && setuid(65534) != 0)) _exit(2);
    const auto database = Database::open(folder / "db", sample_options());
    _exit(database.status().is(StatusCode::kBusy) ? 0 : 1);
  }
  int status = 0;
  ASSERT_EQ(waitpid(child, &status, 0), child);
  EXPECT_TRUE(WIFEXITED(status) && WEXITSTATUS(status) == 0) << status;
  EXPECT_NE(open_new(folder / "db"), nullptr);
}

TEST(RelativePath, StaysRightWhenTheProgramGoesToAnotherFolder) {
  const TemporaryFolder folder;
  const pid_t child = fork();
  if (child == 0) {
    if (chdir(folder.path().c_str()) != 0) _exit(1);
    Options options = sample_options();
    options.log_archive = "archive";
    options.durability = Durability::kProcess;
    const auto database = Database::open("db", options);
    if (!database.ok() || chdir("/") != 0) _exit(2);
    const std::string value(1000, 'v');
    for (int i = 0; i < 10'000; ++i) {  // goes through several log segments
      if (!(*database)->set("key" + std::to_string(i), value).ok()) _exit(3);
    }
    _exit((*database)->flush().ok() ? 0 : 4);
  }
  int status = 0;
  ASSERT_EQ(waitpid(child, &status, 0), child);
  EXPECT_TRUE(WIFEXITED(status) && WEXITSTATUS(status) == 0) << WEXITSTATUS(status);
  EXPECT_GT(fs::file_size(folder / "archive/000001.log"), 0u);
  const auto database = open_new(folder / "db");
  ASSERT_NE(database, nullptr);
  EXPECT_EQ(database->count().value(), 10'000u);
}

TEST(ForkedChild, HarmsNothingOfWhatItsParentHasOpen) {
  const TemporaryFolder folder;
  auto database = open_new(folder / "db");
  ASSERT_NE(database, nullptr);
  const WriteOptions fast{.durability = Durability::kProcess, .ttl = {}};
  for (int i = 0; i < 100; ++i) ASSERT_OK(database->set("before" + std::to_string(i), "1", fast));
  const pid_t child = fork();
  if (child == 0) {
    alarm(60);
    Batch batch;
    batch.set("child", "1");
    const bool refused =
        database->set("child", "1", fast).is(StatusCode::kReadOnly) &&
        database->del("before1", fast).is(StatusCode::kReadOnly) &&
        database->write(batch, fast).is(StatusCode::kReadOnly) &&
        database->increment("count", 1, fast).status().is(StatusCode::kReadOnly) &&
        database->checkpoint(folder / "copy").is(StatusCode::kReadOnly) &&
        database->sync().is(StatusCode::kReadOnly) && database->flush().is(StatusCode::kReadOnly) &&
        database->compact().is(StatusCode::kReadOnly) && is_told_of(getppid(), folder / "db");
    database.reset();
    _exit(refused ? 0 : 1);
  }
  int status = 0;
  ASSERT_EQ(waitpid(child, &status, 0), child);
  EXPECT_TRUE(WIFEXITED(status) && WEXITSTATUS(status) == 0) << status;
  // The child's end must not have ended its parent's lock.
  EXPECT_TRUE(is_told_of(getpid(), folder / "db"));
  for (int i = 0; i < 100; ++i) ASSERT_OK(database->set("behind" + std::to_string(i), "1", fast));
  database.reset();
  database = open_new(folder / "db");
  ASSERT_NE(database, nullptr);
  EXPECT_EQ(database->count().value(), 200u);
}

// Whatever locks the parent's other threads hold when it forks.
TEST(ForkedChild, IsRefusedBesideItsParentsWriters) {
  const TemporaryFolder folder;
  auto database = open_new(folder / "db");
  ASSERT_NE(database, nullptr);
  ASSERT_OK(database->create_index("number", {.fields = {"number"}}));
  const WriteOptions fast{.durability = Durability::kProcess, .ttl = {}};
  std::atomic<bool> stop = false;
  std::thread writer([&] {
    for (int i = 0; !stop; ++i) {
      EXPECT_OK(database->set("parent" + std::to_string(i % 100), R"({"number":1})", fast));
      EXPECT_OK(database->begin_transaction());
      EXPECT_OK(database->commit());
    }
  });
  for (int i = 0; i < 300 && !HasFailure(); ++i) {
    auto transaction = std::make_optional(database->begin());
    const pid_t child = fork();
    if (child == 0) {
      alarm(60);
      const auto set = [](Transaction& tx) { return tx.set("child", "1"); };
      const bool refused = database->set("child", "1", fast).is(StatusCode::kReadOnly) &&
                           database->expire("parent1", {}).is(StatusCode::kReadOnly) &&
                           database->transact(set).is(StatusCode::kReadOnly) &&
                           database->begin_transaction().is(StatusCode::kReadOnly) &&
                           database->drop_index("number").is(StatusCode::kReadOnly) &&
                           transaction->set("child", "1").is(StatusCode::kReadOnly);
      transaction.reset();
      _exit(refused ? 0 : 1);
    }
    int status = 0;
    ASSERT_EQ(waitpid(child, &status, 0), child);
    EXPECT_TRUE(WIFEXITED(status) && WEXITSTATUS(status) == 0) << status << " at " << i;
  }
  stop = true;
  writer.join();
}

// Opens until it gets the folder, counts itself, and ends. Never more than one has it open.
int race_for(const std::string& folder) {
  while (true) {
    const auto opened = Database::open(folder, sample_options());
    if (opened.status().is(StatusCode::kBusy)) {
      usleep(5000);
      continue;
    }
    if (!opened.ok() || (*opened)->set("inside", "yes").code() != StatusCode::kOk) return 1;
    const bool counted = (*opened)->increment("openings").ok();
    return counted && (*opened)->del("inside").ok() ? 0 : 1;
  }
}

TEST(BadFolder, AHundredWhoOpenAtOnceGetItOneByOne) {
  const TemporaryFolder folder;
  const uint64_t processes = environment_number("ASHLAR_OPENERS", 100);
  std::vector<pid_t> children;
  for (uint64_t i = 0; i < processes; ++i) {
    children.push_back(fork());
    if (children.back() == 0) _exit(race_for(folder / "db"));
  }
  for (const pid_t child : children) {
    int status = 0;
    ASSERT_EQ(waitpid(child, &status, 0), child);
    EXPECT_TRUE(WIFEXITED(status) && WEXITSTATUS(status) == 0);
  }
  const auto database = open_new(folder / "db");
  ASSERT_NE(database, nullptr);
  EXPECT_EQ(database->increment("openings", 0).value(), static_cast<int64_t>(processes));
  EXPECT_CODE(database->get("inside"), kNotFound);
}

TEST(BadFolder, TheLockEndsWithTheDatabase) {
  const TemporaryFolder folder;
  for (int i = 0; i < 3; ++i) {
    const auto database = open_new(folder / "db");
    ASSERT_NE(database, nullptr);
    EXPECT_EQ(database->increment("openings").value(), i + 1);
  }
}

TEST(BadFolder, ReadOnlyBesideAWriterSeesOneMoment) {
  const TemporaryFolder folder;
  const auto writer = open_new(folder / "db");
  ASSERT_NE(writer, nullptr);
  Options options = sample_options();
  options.read_only = true;
  for (uint64_t round = 0; round < 6; ++round) {
    for (uint64_t i = 0; i < 200; ++i) {
      Batch batch;
      const std::string value = Recipe{round * 1000 + i, 900}.make();
      batch.set("a" + std::to_string(i), value);
      batch.set("b" + std::to_string(i), value);
      ASSERT_OK(writer->write(batch, {.durability = Durability::kProcess}));
    }
    if (round == 2) ASSERT_OK(writer->flush());
    if (round == 4) ASSERT_OK(writer->compact());
    const auto reader = Database::open(folder / "db", options);
    ASSERT_OK(reader);
    const auto check = [&] {
      for (uint64_t i = 0; i < 200; ++i) {
        const auto left = (*reader)->get("a" + std::to_string(i));
        ASSERT_OK(left);
        ASSERT_EQ(*left, (Recipe{round * 1000 + i, 900}.make()));
        ASSERT_EQ(*left, (*reader)->get("b" + std::to_string(i)).value_or(""));
      }
      ASSERT_EQ((*reader)->count().value(), 400u);
    };
    check();
    EXPECT_CODE((*reader)->set("x", "y"), kReadOnly);
    EXPECT_CODE((*reader)->flush(), kReadOnly);
    // The writer goes on; the reader stays at its moment.
    for (uint64_t i = 0; i < 200; ++i) ASSERT_OK(writer->del("a" + std::to_string(i)));
    ASSERT_OK(writer->compact());
    check();
    if (HasFatalFailure()) return;
  }
}

TEST(BadFolder, ReadOnlyChangesNoFile) {
  const TemporaryFolder folder;
  const ScriptState expected = make_sample(folder / "db");
  std::map<std::string, std::string> before;
  for (const auto& file : fs::directory_iterator(folder / "db")) {
    before[file.path().filename()] = file_bytes(file.path());
  }
  Options options = sample_options();
  options.read_only = true;
  const Examination seen = examine(folder / "db", expected, options);
  EXPECT_OK(seen.status);
  EXPECT_EQ(seen.wrong, "");
  for (const auto& [name, bytes] : before) {
    EXPECT_TRUE(file_bytes(folder / "db/" + name) == bytes) << name;
  }
}

// --- Files ---------------------------------------------------------------------------------------

class DamagedFile : public testing::TestWithParam<Compression> {
 protected:
  DamagedFile() : expected_(make_sample(sample(), GetParam())) {}

  std::string sample() const { return folder_ / "sample"; }
  std::string copy() const { return folder_ / "copy"; }
  std::string in_copy(const std::string& name) const { return copy() + "/" + name; }

  void fresh_copy() {
    fs::remove_all(copy());
    fs::copy(sample(), copy(), fs::copy_options::recursive);
  }
  Examination look() { return examine(copy(), expected_, sample_options(GetParam())); }

  std::vector<std::string> files(std::string_view suffix) {
    return files_ending_in(sample(), suffix);
  }
  std::vector<std::string> manifests() {
    std::vector<std::string> names = files("");
    std::erase_if(names, [](const std::string& name) { return !name.starts_with("MANIFEST-"); });
    return names;
  }

  // Damages one file of a fresh copy; the damage must be met with an error that names the file.
  void expect_refused(const std::string& name,
                      const std::function<void(const std::string&)>& damage) {
    SCOPED_TRACE(name);
    fresh_copy();
    damage(in_copy(name));
    const Examination seen = look();
    EXPECT_EQ(seen.wrong, "");
    EXPECT_TRUE(!seen.status.ok() || seen.verify_found) << "nobody noticed";
    EXPECT_NE(seen.problems.find(name), std::string::npos) << seen.problems;
  }

  TemporaryFolder folder_;
  ScriptState expected_;
};

TEST_P(DamagedFile, TheUndamagedSampleIsWhole) {
  EXPECT_FALSE(files(".table").empty());
  EXPECT_FALSE(files(".values").empty());
  EXPECT_FALSE(files(".log").empty());
  EXPECT_EQ(manifests().size(), 1u);
  fresh_copy();
  for (int opening = 0; opening < 2; ++opening) {
    const Examination seen = look();
    EXPECT_OK(seen.status);
    EXPECT_EQ(seen.wrong, "");
    EXPECT_FALSE(seen.verify_found) << seen.problems;
  }
}

TEST_P(DamagedFile, AMissingFileIsNamed) {
  const auto remove = [](const std::string& path) { fs::remove(path); };
  for (const std::string& name : files(".table")) expect_refused(name, remove);
  for (const std::string& name : files(".values")) expect_refused(name, remove);
  for (const std::string& name : manifests()) expect_refused(name, remove);
  expect_refused("CURRENT", remove);
}

TEST_P(DamagedFile, ATruncatedFileIsNamed) {
  for (const uint64_t part : {0, 1, 2}) {
    const auto truncate = [part](const std::string& path) {
      fs::resize_file(path, fs::file_size(path) * part / 3 + (part == 2 ? 1 : 0));
    };
    for (const std::string& name : files(".table")) expect_refused(name, truncate);
    for (const std::string& name : files(".values")) expect_refused(name, truncate);
    expect_refused("CURRENT", truncate);
  }
  for (const std::string& name : manifests()) {
    expect_refused(name, [](const std::string& path) { fs::resize_file(path, 0); });
  }
}

TEST_P(DamagedFile, AFlippedBitIsNeverAWrongAnswer) {
  const uint64_t seed = test_seed();
  SCOPED_TRACE(seed_text(seed));
  Random random(seed);
  const uint64_t flips = environment_number("ASHLAR_FLIPS", 120);
  const std::vector<std::string> names = files("");
  for (uint64_t i = 0; i < flips; ++i) {
    const std::string& name = names[random.below(names.size())];
    std::string bytes = file_bytes(sample() + "/" + name);
    if (name == "LOCK" || bytes.empty()) continue;
    const uint64_t at = random.below(bytes.size());
    const uint64_t bit = random.below(8);
    SCOPED_TRACE(name + ", byte " + std::to_string(at) + ", bit " + std::to_string(bit));
    bytes[at] = static_cast<char>(bytes[at] ^ (1 << bit));
    fresh_copy();
    write_file_bytes(in_copy(name), bytes);
    Options options = sample_options(GetParam());
    std::atomic<bool> has_dropped = false;
    options.logger = [&](LogLevel, std::string_view message) {
      if (message.contains("on are dropped")) has_dropped = true;
    };
    const Examination seen = examine(copy(), expected_, options);
    // In a copy, a flip that only zeros follow in its sector looks like a torn write.
    const bool may_be_tear = bytes.find_first_not_of('\0', at + 1) > (at | 511U);
    if (name.ends_with(".log") && may_be_tear && has_dropped) continue;
    ASSERT_EQ(seen.wrong, "");
    if (name.ends_with(".table")) {
      ASSERT_TRUE(!seen.status.ok() || seen.verify_found);
      ASSERT_NE(seen.problems.find(name), std::string::npos) << seen.problems;
    }
  }
}

TEST_P(DamagedFile, AFlipInTheManifestOrCurrentIsAnError) {
  for (const std::string& name : {manifests().front(), std::string("CURRENT")}) {
    const uint64_t bytes = fs::file_size(sample() + "/" + name);
    // The last record of a manifest may be taken for one that was cut off by a crash.
    const uint64_t end = name == "CURRENT" ? bytes : std::min<uint64_t>(bytes, 100);
    for (uint64_t at = 0; at < end; at += 3) {
      SCOPED_TRACE(at);
      fresh_copy();
      std::string content = file_bytes(in_copy(name));
      content[at] = static_cast<char>(content[at] ^ 0x20);
      write_file_bytes(in_copy(name), content);
      const Examination seen = look();
      EXPECT_EQ(seen.wrong, "");
      EXPECT_FALSE(seen.status.ok());
    }
  }
}

TEST_P(DamagedFile, SwappedFilesAreNoticed) {
  for (const char* suffix : {".table", ".values"}) {
    const std::vector<std::string> names = files(suffix);
    if (names.size() < 2) continue;
    fresh_copy();
    fs::rename(in_copy(names[0]), in_copy("kept"));
    fs::rename(in_copy(names[1]), in_copy(names[0]));
    fs::rename(in_copy("kept"), in_copy(names[1]));
    const Examination seen = look();
    EXPECT_EQ(seen.wrong, "");
    EXPECT_FALSE(seen.status.ok());
  }
}

TEST_P(DamagedFile, DamageInTheSyncedPartOfTheLogIsAnError) {
  std::string name;
  std::size_t in_frame = std::string::npos;
  for (const std::string& each : files(".log")) {
    const std::size_t at = file_bytes(sample() + "/" + each).find(kSampleSyncedValue);
    if (at == std::string::npos) continue;
    name = each;
    in_frame = at;
  }
  ASSERT_NE(in_frame, std::string::npos);
  const auto flip = [&](std::size_t at) {
    expect_refused(name, [at](const std::string& path) {
      std::string bytes = file_bytes(path);
      bytes[at] = static_cast<char>(bytes[at] ^ 1);
      write_file_bytes(path, bytes);
      // As after a power cut: what the ring holds is repaired from there.
      const fs::path ring = fs::path(path).parent_path() / "log.ring";
      write_file_bytes(ring, std::string(fs::file_size(ring), '\0'));
    });
  };
  flip(in_frame);
  flip(20);  // the header's segment number
}

TEST_P(DamagedFile, ANewerFormatIsRefusedAsSuch) {
  const auto newer = [](std::size_t at) {
    return [at](const std::string& path) {
      std::string bytes = file_bytes(path);
      bytes[at] = 2;
      write_file_bytes(path, bytes);
    };
  };
  const std::string manifest = manifests().front();
  fresh_copy();
  newer(4)(in_copy(manifest));
  const Examination seen = look();
  EXPECT_TRUE(seen.status.is(StatusCode::kUnsupported)) << seen.problems;
  EXPECT_NE(seen.problems.find(manifest), std::string::npos) << seen.problems;
}

TEST_P(DamagedFile, LeftoversAndForeignFilesDoNotMatter) {
  fresh_copy();
  write_file_bytes(in_copy("CURRENT.temporary"), "half");
  write_file_bytes(in_copy("999999.table"), std::string("\x01\xdb\0\0left by a crash", 19));
  write_file_bytes(in_copy("notes.txt"), "mine");
  const Examination seen = look();
  EXPECT_OK(seen.status);
  EXPECT_EQ(seen.wrong, "");
  EXPECT_EQ(file_bytes(in_copy("notes.txt")), "mine");
  EXPECT_FALSE(fs::exists(in_copy("999999.table")));
}

std::string compression_name(const testing::TestParamInfo<Compression>& parameter) {
  switch (parameter.param) {
    case Compression::kNone:
      return "None";
    case Compression::kLz4:
      return "Lz4";
    case Compression::kSnappy:
      return "Snappy";
    case Compression::kZstd:
      return "Zstd";
  }
  return "Unknown";
}

INSTANTIATE_TEST_SUITE_P(Compressions, DamagedFile,
                         testing::Values(Compression::kNone, Compression::kLz4,
                                         Compression::kSnappy, Compression::kZstd),
                         compression_name);

}  // namespace
}  // namespace ashlar::faults_test
