#include "workloads/crash.h"

#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <filesystem>
#include <thread>

#include "harness/files.h"
#include "workloads/upkeep.h"

namespace kvb {
namespace {

constexpr double kLongestLoadS = 300;
// So that each repetition is killed at another place of the log.
constexpr uint64_t kMoreRecordsEachTime = 37'717;

// How many records were acknowledged, in a file that both processes map.
class Acknowledged {
 public:
  static std::string path(const Config& config) { return config.open.folder + ".ack"; }

  explicit Acknowledged(const Config& config) : file_(path(config), O_RDWR | O_CREAT) {
    file_.allocate(mapping_.size());
  }
  std::atomic_ref<uint64_t> count() const {
    return std::atomic_ref(*reinterpret_cast<uint64_t*>(mapping_.data()));
  }

 private:
  const OpenFile file_;
  const Mapping mapping_{sizeof(uint64_t), &file_};
};

// A fork would lack the threads that engines keep for the whole process.
pid_t start_victim(std::vector<std::string> command_line) {
  command_line.push_back(kVictimFlag);
  std::vector<char*> arguments;
  for (std::string& word : command_line) arguments.push_back(word.data());
  arguments.push_back(nullptr);
  pid_t victim = 0;
  if (posix_spawn(&victim, "/proc/self/exe", nullptr, nullptr, arguments.data(), environ) != 0) {
    die("can't start the process that is to be killed");
  }
  return victim;
}

// Returns how many records it had acknowledged.
uint64_t kill_a_load(const Config& config) {
  const uint64_t wanted = std::min(
      config.record_count, config.operation_count + kMoreRecordsEachTime * config.repetition);
  const Acknowledged acknowledged(config);
  acknowledged.count() = 0;
  const pid_t victim = start_victim(config.command_line);
  for (const double end_s = now_s() + kLongestLoadS;
       acknowledged.count() < wanted && now_s() < end_s;) {
    std::this_thread::sleep_for(std::chrono::microseconds(200));
    if (waitpid(victim, nullptr, WNOHANG) == victim) die("the load ended before it was killed");
  }
  kill(victim, SIGKILL);
  waitpid(victim, nullptr, 0);
  std::filesystem::remove(Acknowledged::path(config));
  return acknowledged.count();
}

}  // namespace

void crash(Bench& bench, const Step& step) {
  bench.empty_folder();
  const uint64_t acknowledged = kill_a_load(bench.config());
  Measurement recovery = measure_opening(bench);
  Caller caller = bench.new_caller();
  for (Record record = 0; record < acknowledged; ++record) caller.get(record);
  recovery.tally.add(caller.tally());
  bench.report(step.name, recovery,
               {{"acked", acknowledged},
                {"lost", caller.tally().wrong},
                {"recovery_ms", recovery.used.seconds * 1e3}});
}

void fill_until_killed(const Config& config) {
  const Acknowledged acknowledged(config);
  Bench bench(config);
  Caller caller = bench.new_caller();
  for (Record record = 0; record < config.record_count; ++record) {
    caller.put(record, 0);
    acknowledged.count().store(record + 1, std::memory_order_release);
  }
  while (true) pause();
}

}  // namespace kvb
