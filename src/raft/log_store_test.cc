// The Raft logs on a simulated disk: what was written comes back, also after a power cut.
#include "raft/log_store.h"

#include <gtest/gtest.h>

#include <map>
#include <random>

#include "db/engine.h"
#include "env/sim/sim_env.h"

namespace ashlar::raft {
namespace {

// A group's record and entries as text, so that failures are readable.
struct LogModel {
  friend bool operator==(const LogModel&, const LogModel&) = default;

  uint64_t term = 0;
  uint64_t base = 0;
  std::map<uint64_t, std::string> entries;
};
using LogModels = std::map<GroupId, LogModel>;

std::string entry_text(const LogEntry& entry) {
  return std::to_string(entry.term) + (entry.changes_members ? "m" : ":") + std::string(entry.data);
}

std::unique_ptr<Engine> open_log_engine(SimEnv& env) {
  Options options;
  options.env = &env;
  options.memory_budget = Options::kMinimumMemoryBudget;
  return Engine::open("log", options).value();
}

LogModels stored_logs(const LogStore& store) {
  LogModels models;
  const std::vector<GroupId> groups = store.groups().value();
  for (const GroupId group : groups) {
    const LogRecord record = store.record(group).value().value_or(LogRecord());
    LogModel& model = models[group] = {record.term, record.base_index, {}};
    const Status read = store.scan(group, record.base_index + 1, [&](const LogEntry& entry) {
      model.entries[entry.index] = entry_text(entry);
      return Status();
    });
    EXPECT_TRUE(read.ok()) << read.to_string();
  }
  return models;
}

// One of the changes that Raft makes, to both the log and its model.
void change_log(std::mt19937& random, GroupLog& log, LogModel& model, LogBatch* batch) {
  const uint64_t count = model.entries.size();
  const auto choice = random() % 10;
  if (choice == 0 && count > 0) {
    model.base += 1 + random() % count;
    log.truncate(model.base, batch);
    model.entries.erase(model.entries.begin(), model.entries.upper_bound(model.base));
  } else if (choice == 1) {
    model = {model.term + 1, model.base + count + random() % 300, {}};
    log.restart_after(model.base, model.term, batch);
  } else {
    const uint64_t replaced = choice == 2 ? random() % (count + 1) : 0;
    log.set_state(model.term += replaced, 0, model.base, batch);
    const std::string data(random() % 3000, static_cast<char>('a' + random() % 26));
    const LogEntry entry{model.base + count + 1 - replaced, model.term, choice == 3, data};
    log.append(entry, batch);
    model.entries.erase(model.entries.lower_bound(entry.index), model.entries.end());
    model.entries[entry.index] = entry_text(entry);
  }
  EXPECT_EQ(log.first_index(), model.base + 1);
  EXPECT_EQ(log.last_index(), model.base + model.entries.size());
}

TEST(LogStore, APowerCutKeepsEveryWrittenBatchAndNoPartOfOne) {
  SimEnv env(1);
  std::mt19937 random(1);
  // After each batch: the disk operations so far, and the logs.
  std::vector<std::pair<std::size_t, LogModels>> written(1);
  {
    const auto engine = open_log_engine(env);
    LogStore store(*engine);
    LogModels models;
    std::map<GroupId, GroupLog> logs;
    for (int round = 0; round < 60; ++round) {
      LogBatch batch;
      for (int change = 0; change < 4; ++change) {
        const auto group = static_cast<GroupId>(random() % 3 * 255);
        GroupLog& log = logs.try_emplace(group, group, LogRecord()).first->second;
        change_log(random, log, models[group], &batch);
      }
      ASSERT_TRUE(store.write(&batch).ok());
      written.emplace_back(env.operation_count(), models);
      if (round % 20 == 10) {
        ASSERT_TRUE(engine->flush().ok());
      }
    }
  }
  SimRandom fates(1);
  SimCrash crash = env.crash_points();
  std::size_t durable = 0;
  for (std::size_t moment = 0; moment <= crash.operation_count(); moment += 3) {
    while (durable + 1 < written.size() && written[durable + 1].first <= moment) ++durable;
    crash.advance_to(moment);
    const auto after = env.restart(crash.image(crash.random_fates(&fates)), moment);
    after->record_history(false);
    const auto engine = open_log_engine(*after);
    const LogModels found = stored_logs(LogStore(*engine));
    const std::size_t next = std::min(durable + 1, written.size() - 1);
    ASSERT_TRUE(found == written[durable].second || found == written[next].second)
        << "after operation " << moment << ", in batch " << next;
  }
  EXPECT_EQ(durable + 1, written.size());
}

TEST(LogStore, AMissingEntryIsCorruption) {
  SimEnv env(1);
  const auto engine = open_log_engine(env);
  LogStore store(*engine);
  LogBatch batch;
  for (const uint64_t index : {1U, 2U, 4U}) batch.put_entry(7, {index, 1, false, "data"});
  ASSERT_TRUE(store.write(&batch).ok());
  EXPECT_EQ(store.entry(7, 2).value().data, "data");
  EXPECT_TRUE(store.entry(7, 3).status().is(StatusCode::kCorruption));
  EXPECT_TRUE(GroupLog(7, {}).load(store).is(StatusCode::kCorruption));
}

TEST(GroupLog, WeighsItsEntries) {
  GroupLog log(1, {});
  LogBatch batch;
  const std::string data(1000, 'x');
  for (uint64_t index = 1; index <= 10; ++index) log.append({index, index, false, data}, &batch);
  log.truncate(2, &batch);
  EXPECT_EQ(log.term_of(2), 2U);
  EXPECT_EQ(log.bytes_from(1), 8000U);
  EXPECT_EQ(log.bytes_from(11), 0U);
  EXPECT_EQ(log.first_within(3500), 8U);
  log.append({9, 20, false, ""}, &batch);
  EXPECT_EQ(log.bytes_from(8), 1512U);
}

}  // namespace
}  // namespace ashlar::raft
