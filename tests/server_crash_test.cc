// A server in this process, with clients on loopback: power cuts and failed syncs on the simulated
// disk, and the serializability of its transactions.
//
// ASHLAR_SEED repeats the choices, but not their timing. ASHLAR_SERVER_STEPS scales the work.
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <sstream>
#include <string>
#include <thread>
#include <vector>

#include "base/limits.h"
#include "base/mutex.h"
#include "env/sim/sim_env.h"
#include "server/server.h"
#include "support/expect.h"
#include "support/history_checker.h"
#include "support/random.h"
#include "support/server_client.h"
#include "support/temporary_folder.h"

namespace ashlar::server_crash_test {
namespace {

using Words = ServerClient::Words;
using Commands = std::vector<Words>;
using namespace std::chrono_literals;

uint64_t scale() {
  return environment_number("ASHLAR_SERVER_STEPS", 40);
}

// A server on a free port. A null `env` is the real disk.
class RunningServer {
 public:
  explicit RunningServer(Env* env, std::string folder = "/db",
                         Durability durability = Durability::kDisk) {
    redis::Settings settings;
    settings.dir = std::move(folder);
    settings.port = 0;
    settings.durability = durability;
    settings.memory = Options::kMinimumMemoryBudget;
    settings.threads = 2;
    settings.env = env;
    const redis::Log silent = [](LogLevel, std::string_view, auto) {};
    server_ = redis::Server::start(std::move(settings), silent).value();
  }

  uint16_t port() const { return server_->state().settings.port.value_or(0); }
  Database& database() const { return server_->state().shard->database(); }
  void wait_for_blocked_client() const {
    while (server_->state().gauges.blocked_clients == 0) std::this_thread::sleep_for(1ms);
  }

 private:
  std::unique_ptr<redis::Server> server_;
};

// Calls `step` again and again on a thread, until it is destroyed.
class Repeater {
 public:
  explicit Repeater(std::function<void()> step)
      : thread_([this, step = std::move(step)] {
          while (!is_stopping_) step();
        }) {}
  ~Repeater() {
    is_stopping_ = true;
    thread_.join();
  }

 private:
  std::atomic<bool> is_stopping_{false};
  std::thread thread_;
};

void in_parallel(std::size_t count, const std::function<void(std::size_t index)>& work) {
  std::vector<std::thread> threads;
  threads.reserve(count);
  for (std::size_t i = 0; i < count; ++i) threads.emplace_back(work, i);
  for (std::thread& thread : threads) thread.join();
}

// --- The ways to write atomically ----------------------------------------------------------------

enum class Style { kMulti, kScript, kBegin };
constexpr Style kStyles[] = {Style::kMulti, Style::kScript, Style::kBegin};

// No word has a quote or a backslash.
Commands atomically(Style style, Commands commands) {
  if (style != Style::kScript) {
    commands.insert(commands.begin(), Words{style == Style::kMulti ? "MULTI" : "ASH.BEGIN"});
    commands.push_back({style == Style::kMulti ? "EXEC" : "ASH.COMMIT"});
    return commands;
  }
  std::string script;
  for (const Words& command : commands) {
    script += "redis.call(";
    for (const std::string& word : command) script.append("'").append(word).append("',");
    script.back() = ')';
  }
  return {{"EVAL", script, "0"}};
}

// --- Power cuts ----------------------------------------------------------------------------------

// A commit looks at the clock before it syncs. The pause gives a reply that left too early the time
// to arrive.
class SlowEnv : public SimEnv {
 public:
  using SimEnv::SimEnv;
  uint64_t monotonic_ns() override {
    std::this_thread::sleep_for(100us);
    return SimEnv::monotonic_ns();
  }
};

// Each writer counts up, and adds each count to a collection of every type in the same transaction.
// Others learn of the counts by reading, from messages, and from a queue.
class PowerCuts : public testing::Test {
 protected:
  // A client saw that `counter` had reached `count` when the disk had done so many operations.
  struct Sighting {
    std::size_t operations;
    std::string counter;
    uint64_t count;
    std::string source;
  };

  static std::string counter_of(Style style) { return std::to_string(static_cast<int>(style)); }
  // Of growing length, so that collections outgrow their heads, and values go to value files.
  static std::string member(uint64_t count) {
    return std::to_string(100000 + count) + std::string(count * 53 % 1400, 'x');
  }

  void note(const std::string& counter, uint64_t count, const char* source) {
    const std::size_t operations = sim_.operation_count();
    const Locked lock(mutex_);
    sightings_.push_back({operations, counter, count, source});
  }

  void write(uint16_t port, Style style) {
    ServerClient client(port);
    const std::string counter = counter_of(style);
    for (uint64_t count = 1; count <= scale(); ++count) {
      const std::string number = std::to_string(count);
      const std::string news = std::string(counter).append(number);
      const Commands commands =
          atomically(style, {{"INCR", counter},
                             {"PUBLISH", "news", news},
                             {"RPUSH", "queue", news},
                             {"HSET", counter + ":hash", number, member(count)},
                             {"SADD", counter + ":set", member(count)},
                             {"ZADD", counter + ":zset", number, member(count)},
                             {"RPUSH", counter + ":list", member(count)},
                             {"XADD", counter + ":stream", number, "f", member(count)}});
      ServerReply reply = client.pipeline(commands);
      while (reply.text.starts_with("TX")) reply = client.pipeline(commands);
      ASSERT_FALSE(reply.is_error()) << reply.text;
      note(counter, count, "a reply");
      // The read runs in the batch of the write before it.
      note("plain", client.pipeline({{"INCR", "plain"}, {"GET", "plain"}}).number(), "a pipeline");
    }
  }

  // The text is a counter's digit and its count.
  void listen(ServerClient& client, const Commands& request, const char* source) {
    for (uint64_t i = 0; i < std::size(kStyles) * scale(); ++i) {
      client.send(request);
      const ServerReply reply = client.read();
      ASSERT_FALSE(reply.elements.empty()) << source << ": " << reply.text;
      const std::string& news = reply.elements.back().text;
      note(news.substr(0, 1), std::stoull(news.substr(1)), source);
      if (!request.empty()) note("pops", i + 1, source);
    }
  }

  void run_clients() {
    const RunningServer server(&sim_);
    ServerClient subscriber(server.port());
    ServerClient popper(server.port());
    ServerClient reader(server.port());
    subscriber.call({"SUBSCRIBE", "news"});
    Random random(seed_);
    const Repeater background([&] {
      std::this_thread::sleep_for(1ms);
      sim_.advance(1ms);
      sim_.run_background(1);
      if (random.one_in(50)) EXPECT_OK(server.database().flush());
    });
    const Repeater reads([&] {
      for (const Style style : kStyles) {
        note(counter_of(style), reader.call({"GET", counter_of(style)}).number(), "a read");
      }
    });
    in_parallel(std::size(kStyles) + 2, [&](std::size_t index) {
      if (index == 0) return listen(subscriber, {}, "a message");
      if (index == 1) return listen(popper, {{"BLPOP", "queue", "0"}}, "BLPOP");
      write(server.port(), kStyles[index - 2]);
    });
  }

  static void expect_collections(ServerClient& client, const std::string& counter, uint64_t count) {
    Words expected;
    for (uint64_t each = 1; each <= count; ++each) expected.push_back(member(each));
    const std::pair<Words, std::string> reads[] = {
        {{"HVALS", counter + ":hash"}, "HLEN"},
        {{"SMEMBERS", counter + ":set"}, "SCARD"},
        {{"ZRANGE", counter + ":zset", "0", "-1"}, "ZCARD"},
        {{"LRANGE", counter + ":list", "0", "-1"}, "LLEN"},
        {{"XRANGE", counter + ":stream", "-", "+"}, "XLEN"}};
    for (const auto& [read, size] : reads) {
      Words members;
      for (const ServerReply& each : client.call(read).elements) {
        members.push_back(each.elements.empty() ? each.text : each.elements[1].elements[1].text);
      }
      std::sort(members.begin(), members.end());
      EXPECT_TRUE(members == expected) << read[1] << " has " << members.size() << " of " << count;
      EXPECT_EQ(client.call({size, read[1]}).number(), count) << read[1];
    }
  }

  void expect_survivors(SimEnv* after, std::size_t operations) {
    const RunningServer server(after);
    ServerClient client(server.port());
    std::map<std::string, uint64_t> counts{{"plain", client.call({"GET", "plain"}).number()}};
    for (const Style style : kStyles) {
      const uint64_t count = client.call({"GET", counter_of(style)}).number();
      counts[counter_of(style)] = count;
      counts["pops"] += count;
      expect_collections(client, counter_of(style), count);
    }
    const uint64_t queued = client.call({"LLEN", "queue"}).number();
    ASSERT_LE(queued, counts["pops"]);
    counts["pops"] -= queued;
    const Locked lock(mutex_);
    for (const Sighting& seen : sightings_) {
      if (seen.operations > operations) continue;
      ASSERT_GE(counts[seen.counter], seen.count) << seen.counter << " in " << seen.source;
    }
  }

  const uint64_t seed_ = test_seed();
  SlowEnv sim_{seed_};
  mutable Mutex mutex_;
  std::vector<Sighting> sightings_ ASHLAR_GUARDED_BY(mutex_);
};

TEST_F(PowerCuts, LeaveAllThatAnyClientSawAndWholeTransactions) {
  SCOPED_TRACE(seed_text(seed_));
  run_clients();
  ASSERT_FALSE(HasFailure());
  SimRandom random(seed_);
  SimCrash crash = sim_.crash_points();
  const uint64_t cuts = 2 * scale();
  for (uint64_t cut = 0; cut <= cuts; ++cut) {
    crash.advance_to(crash.operation_count() * cut / cuts);
    const auto after = sim_.restart(crash.image(crash.random_fates(&random)), cut);
    after->record_history(false);
    expect_survivors(after.get(), crash.position());
    ASSERT_FALSE(HasFailure()) << "after operation " << crash.position();
  }
}

// Each round renews a string, edits a document in place, and replaces the members of a set, which
// moves to a new id in every few rounds.
TEST(ChurnPowerCuts, LeaveOneWholeRound) {
  const std::string pad(20'000, 'x');
  const auto document = [&](uint64_t round) {
    return R"({"n":)" + std::to_string(1000 + round) + R"(,"pad":")" + pad + "\"}";
  };
  const auto with_members = [](Words command, uint64_t round) {
    for (uint64_t i = 0; i < 50; ++i)
      command.push_back("the member " + std::to_string(50 * round + i));
    return command;
  };
  constexpr uint64_t kDeadline = 9'000'000'000;
  SimEnv sim(test_seed());
  std::vector<std::size_t> acknowledged;  // the disk's operations after each round
  {
    const Repeater background([&] {
      std::this_thread::sleep_for(1ms);
      sim.run_background(1);
    });
    const RunningServer server(&sim);
    ServerClient client(server.port());
    client.pipeline({{"CONFIG", "SET", "chunk-strings", "yes"},
                     {"SET", "session", pad, "EXAT", std::to_string(kDeadline)},
                     {"SET", "document", document(0)},
                     with_members({"SADD", "room"}, 0)});
    acknowledged.push_back(sim.operation_count());
    for (uint64_t round = 1; round <= 12; ++round) {
      client.pipeline(
          atomically(Style::kMulti, {{"EXPIREAT", "session", std::to_string(kDeadline + round)},
                                     {"JSON.NUMINCRBY", "document", "$.n", "1"},
                                     with_members({"SADD", "room"}, round),
                                     with_members({"SREM", "room"}, round - 1)}));
      acknowledged.push_back(sim.operation_count());
    }
  }
  SimRandom random(test_seed());
  SimCrash crash = sim.crash_points();
  for (std::size_t cut = acknowledged.front(); cut <= acknowledged.back(); ++cut) {
    crash.advance_to(cut);
    const auto after = sim.restart(crash.image(crash.random_fates(&random)), cut);
    const RunningServer server(after.get());
    ServerClient client(server.port());
    const uint64_t round = client.call({"EXPIRETIME", "session"}).number() - kDeadline;
    ASSERT_TRUE(round == acknowledged.size() - 1 || acknowledged.at(round + 1) > cut) << cut;
    EXPECT_TRUE(client.call({"GET", "session"}).text == pad) << cut;
    EXPECT_TRUE(client.call({"GET", "document"}).text == document(round)) << cut;
    EXPECT_EQ(client.call({"SMEMBERS", "room"}).elements.size(), 50U) << cut;
    for (const ServerReply& has :
         client.call(with_members({"SMISMEMBER", "room"}, round)).elements) {
      ASSERT_EQ(has.number(), 1U) << cut;
    }
  }
}

// A replica with data of its own takes a copy, and then commits that count up. Returns, for each
// count, how many operations its disk had done when it had acknowledged the count as durable.
std::vector<std::size_t> replicate_counts(SimEnv* sim) {
  SimEnv primary_sim(2);
  const Repeater background([&] {
    std::this_thread::sleep_for(1ms);
    primary_sim.run_background(1);
    sim->run_background(1);
  });
  const RunningServer primary(&primary_sim);
  const RunningServer replica(sim);
  ServerClient client(primary.port());
  EXPECT_EQ(ServerClient(replica.port())
                .pipeline({{"SET", "old", "1"},
                           {"REPLICAOF", "127.0.0.1", std::to_string(primary.port())}})
                .text,
            "OK");
  std::vector<std::size_t> operations{sim->operation_count()};
  while (operations.size() <= scale() / 2) {
    const std::size_t bytes = operations.size() == 5 ? kHugeValueBytes : 2000;
    client.pipeline(
        atomically(Style::kMulti, {{"INCR", "count"}, {"SET", "value", std::string(bytes, 'v')}}));
    EXPECT_EQ(client.call({"WAITAOF", "0", "1", "0"}).elements.at(1).number(), 1U);
    operations.push_back(sim->operation_count());
  }
  return operations;
}

TEST(ReplicaPowerCuts, LeaveTheOldDataOrAllThatWasAcknowledged) {
  const uint64_t seed = test_seed();
  SCOPED_TRACE(seed_text(seed));
  SimEnv sim(seed);
  const std::vector<std::size_t> acknowledged = replicate_counts(&sim);
  SimRandom random(seed);
  SimCrash crash = sim.crash_points();
  const std::size_t span = acknowledged.back() - acknowledged.front();
  for (uint64_t cut = 0; cut <= scale(); ++cut) {
    crash.advance_to(acknowledged.front() + span * cut / scale());
    SCOPED_TRACE("after operation " + std::to_string(crash.position()));
    const auto after = sim.restart(crash.image(crash.random_fates(&random)), cut);
    after->record_history(false);
    const RunningServer server(after.get());
    ServerClient client(server.port());
    ASSERT_EQ(client.call({"ROLE"}).elements.at(0).text, "slave");
    const bool is_kept = std::ranges::any_of(after->list("/").value(), [](const auto& entry) {
      return entry.name.starts_with("db.aside-");
    });
    const ServerReply counted = client.call({"GET", "count"});
    if (counted.text.starts_with("LOADING")) {  // it is still empty
      ASSERT_TRUE(is_kept && acknowledged.at(1) > crash.position());
      continue;
    }
    ASSERT_FALSE(counted.is_error()) << counted.text;
    const uint64_t count = counted.number();
    ASSERT_TRUE(count + 1 == acknowledged.size() || acknowledged.at(count + 1) > crash.position());
    ASSERT_EQ(client.call({"STRLEN", "value"}).number(),
              count == 0 ? 0 : (count == 5 ? kHugeValueBytes : 2000));
    ASSERT_NE(client.call({"EXISTS", "old"}).number() == 1, is_kept);
  }
}

// --- Failed syncs --------------------------------------------------------------------------------

void break_disk(SimEnv& sim, StatusCode code) {
  for (const SimCall call : {SimCall::kWrite, SimCall::kSync}) {
    sim.inject({.call = call, .lasting = true, .code = code});
  }
}

bool survives_kill(SimEnv& sim, const std::string& key) {
  const auto after = sim.after_kill(1);
  const RunningServer server(after.get());
  return ServerClient(server.port()).call({"EXISTS", key}).number() == 1;
}

// The commit is in the WAL when its sync fails, so it may be there after a restart.
void expect_uncertain(const Commands& commands, StatusCode code) {
  SCOPED_TRACE(commands[0][0] + ", " + std::string(to_string(code)));
  SimEnv sim(1);
  const RunningServer server(&sim);
  ServerClient client(server.port());
  ServerClient subscriber(server.port());
  ASSERT_EQ(client.call({"SET", "old", "v"}).text, "OK");
  subscriber.call({"SUBSCRIBE", "news"});
  break_disk(sim, code);
  EXPECT_EQ(client.pipeline(commands).text.substr(0, 10), "UNCERTAIN ");
  EXPECT_EQ(subscriber.call({"PING"}).elements.at(0).text, "pong");
  EXPECT_EQ(client.call({"GET", "old"}).text, "v");
  EXPECT_TRUE(client.call({"GET", "new"}).is_null);
  const ServerReply later = client.call({"SET", "later", "v"});
  EXPECT_TRUE(later.is_error());
  EXPECT_TRUE(later.text.starts_with("UNCERTAIN") || !survives_kill(sim, "later")) << later.text;
}

TEST(FailedSyncs, AreAnsweredAsUncertainAndPublishNothing) {
  for (const StatusCode code : {StatusCode::kIoError, StatusCode::kNoSpace}) {
    expect_uncertain({{"SET", "new", "v"}}, code);
    for (const Style style : kStyles) {
      expect_uncertain(atomically(style, {{"SET", "new", "v"}, {"PUBLISH", "news", "x"}}), code);
    }
  }
}

TEST(FailedSyncs, ShowNoUncommittedValueToAReadInTheSameBatch) {
  SimEnv sim(1);
  const RunningServer server(&sim);
  ServerClient client(server.port());
  ASSERT_EQ(client.call({"SET", "k", "old"}).text, "OK");
  break_disk(sim, StatusCode::kIoError);
  const ServerReply reply = client.pipeline({{"SET", "k", "new"}, {"GET", "k"}});
  EXPECT_TRUE(reply.text == "old" || reply.type == '-') << reply.text;
}

TEST(FailedSyncs, HandNoElementToABlockedClient) {
  SimEnv sim(1);
  const RunningServer server(&sim);
  ServerClient pusher(server.port());
  ServerClient popper(server.port());
  ASSERT_EQ(pusher.call({"SET", "old", "v"}).text, "OK");
  popper.send({{"BLMOVE", "queue", "taken", "LEFT", "LEFT", "0"}});
  server.wait_for_blocked_client();
  break_disk(sim, StatusCode::kIoError);
  EXPECT_EQ(pusher.call({"RPUSH", "queue", "job"}).text.substr(0, 10), "UNCERTAIN ");
  EXPECT_EQ(popper.read().text.substr(0, 10), "UNCERTAIN ");
}

// --- Serializability -----------------------------------------------------------------------------

using Kind = ObservedOperation::Kind;

// Reads and appends to lists of numbers, which are Redis lists under even keys and strings under
// odd ones.
class Historian {
 public:
  static constexpr uint32_t kWindow = 5;

  Historian(uint16_t port, uint64_t seed) : client_(port), random_(seed) {}

  // One transaction of a random kind, on keys from `first_key` on.
  ObservedTransaction act(uint32_t first_key) {
    ObservedTransaction seen;
    for (uint64_t count = random_.between(1, 4); count > 0; --count) {
      const auto key = static_cast<uint32_t>(first_key + random_.below(kWindow));
      const bool reads = random_.one_in(2);
      seen.operations.push_back(
          {reads ? Kind::kReadList : Kind::kAppend, key, reads ? 0 : next_value_++, 0, {}});
    }
    seen.begin_ns = redis::steady_ns();
    if (seen.operations.size() == 1) {
      run(seen.operations[0]);
      seen.committed = true;
    } else {
      seen.committed = random_.one_in(2) ? with_begin(seen.operations) : with_exec(seen.operations);
    }
    seen.end_ns = redis::steady_ns();
    if (!seen.committed) std::erase_if(seen.operations, is_read);
    return seen;
  }

  ObservedTransaction read_all(uint32_t key_count) {
    ObservedTransaction seen;
    for (uint32_t key = 0; key < key_count; ++key) {
      seen.operations.push_back({Kind::kReadList, key, 0, 0, {}});
    }
    seen.begin_ns = redis::steady_ns();
    seen.committed = with_begin(seen.operations);
    seen.end_ns = redis::steady_ns();
    return seen;
  }

 private:
  using Operations = std::vector<ObservedOperation>;

  static bool is_read(const ObservedOperation& operation) {
    return operation.kind == Kind::kReadList;
  }

  static Words command_of(const ObservedOperation& operation) {
    const std::string key = std::to_string(operation.key);
    const bool is_list = operation.key % 2 == 0;
    if (is_read(operation)) return is_list ? Words{"LRANGE", key, "0", "-1"} : Words{"GET", key};
    // The spaces make a list outgrow its head.
    return {is_list ? "RPUSH" : "APPEND", key,
            std::to_string(operation.value) + std::string(100, ' ')};
  }

  static void take(const ServerReply& reply, ObservedOperation& operation) {
    EXPECT_FALSE(reply.is_error()) << reply.text;
    if (!is_read(operation)) return;
    std::string text = reply.text;
    for (const ServerReply& element : reply.elements) text += element.text;
    std::istringstream numbers(text);
    for (uint64_t number = 0; numbers >> number;) operation.list.push_back(number);
  }

  void run(ObservedOperation& operation) { take(client_.call(command_of(operation)), operation); }

  bool with_begin(Operations& operations) {
    EXPECT_EQ(client_.call({"ASH.BEGIN"}).text, "OK");
    for (ObservedOperation& operation : operations) run(operation);
    const ServerReply reply = client_.call({"ASH.COMMIT"});
    EXPECT_TRUE(reply.text == "OK" || reply.text.starts_with("TXCONFLICT ")) << reply.text;
    return !reply.is_error();
  }

  // The reads before the first append are made under WATCH, and the rest inside MULTI.
  bool with_exec(Operations& operations) {
    std::size_t watched = 0;
    for (; watched < operations.size() && is_read(operations[watched]); ++watched) {
      EXPECT_EQ(client_.call({"WATCH", std::to_string(operations[watched].key)}).text, "OK");
      run(operations[watched]);
    }
    Commands commands;
    for (std::size_t i = watched; i < operations.size(); ++i) {
      commands.push_back(command_of(operations[i]));
    }
    const ServerReply reply = client_.pipeline(atomically(Style::kMulti, commands));
    EXPECT_FALSE(reply.is_error()) << reply.text;
    for (std::size_t i = 0; i < reply.elements.size(); ++i) {
      take(reply.elements[i], operations.at(watched + i));
    }
    return !reply.is_null;
  }

  static inline std::atomic<uint64_t> next_value_{1};
  ServerClient client_;
  Random random_;
};

void expect_serializable(Durability durability) {
  constexpr uint64_t kAttemptsPerKey = 16;
  const uint64_t seed = test_seed();
  SCOPED_TRACE(seed_text(seed));
  const TemporaryFolder folder;
  const RunningServer server(nullptr, folder / "db", durability);
  const Repeater flushes([&] {
    std::this_thread::sleep_for(50ms);
    EXPECT_OK(server.database().flush());
  });
  const uint64_t total = 75 * scale();
  std::vector<ObservedTransaction> history(total);
  std::atomic<uint64_t> attempts{0};
  in_parallel(6, [&](std::size_t index) {
    Historian historian(server.port(), seed + index);
    for (uint64_t number = attempts++; number < total; number = attempts++) {
      history[number] = historian.act(static_cast<uint32_t>(number / kAttemptsPerKey));
    }
  });
  const auto key_count = static_cast<uint32_t>(total / kAttemptsPerKey + Historian::kWindow);
  history.push_back(Historian(server.port(), seed).read_all(key_count));
  const auto anomaly = find_anomaly(history);
  if (anomaly) ADD_FAILURE() << anomaly->name << ": " << anomaly->description;
  // There was contention, but not so much that nothing happened.
  const uint64_t committed = std::ranges::count_if(history, &ObservedTransaction::committed);
  EXPECT_GT(committed, total / 3);
  EXPECT_LT(committed, total);
}

TEST(ServerTransactions, AreStrictlySerializableWithDiskDurability) {
  expect_serializable(Durability::kDisk);
}

TEST(ServerTransactions, AreStrictlySerializableWithProcessDurability) {
  expect_serializable(Durability::kProcess);
}

}  // namespace
}  // namespace ashlar::server_crash_test
