// Shares databases with a plug-in, so that two copies of the library's internals work on each.
// Usage: host FOLDER
#include <sys/wait.h>
#include <unistd.h>

#include <cstdlib>
#include <iostream>
#include <thread>
#include <vector>

#include "modules.h"

namespace {

void require(bool holds, const char* expectation) {
  if (holds) return;
  std::cerr << "failed: " << expectation << '\n';
  std::_Exit(1);
}

void both_know_a_threads_transaction(const std::string& folder) {
  const auto db = ashlar::Database::open(folder).value();
  require(db->begin_transaction().ok(), "a transaction begins");
  std::thread([&] { require(delete_in_plugin(*db).ok(), "another thread has none"); }).join();
  require(!delete_in_plugin(*db).ok(), "the plug-in finds this thread's");
  require(db->rollback().ok(), "it ends");
}

void both_count_forks(const std::string& folder) {
  const pid_t child = fork();
  if (child == 0) {
    const auto db = connect_in_plugin(folder);
    require(db->set("key", "value").ok(), "a child writes to a database that it has opened");
    std::_Exit(0);
  }
  int status = 1;
  require(waitpid(child, &status, 0) == child && status == 0, "the child succeeds");
}

// The plug-in's background threads free the memtables that the program's code reads.
void both_wait_for_readers(const std::string& folder) {
  constexpr int kThreads = 4;
  const auto db = connect_in_plugin(folder);
  const std::string value(2000, 'v');
  const auto work = [&] {
    for (int round = 0; round < 2000; ++round) {
      const std::string key = std::to_string(round % 100);
      require(db->set(key, value).ok() && (round % 50 != 0 || db->flush().ok()), "it writes");
      for (int i = 0; i < 100; ++i) require(db->get(key).value() == value, "it reads");
    }
  };
  std::vector<std::thread> threads;
  threads.reserve(kThreads);
  for (int i = 0; i < kThreads; ++i) threads.emplace_back(work);
  for (std::thread& thread : threads) thread.join();
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 2) return 2;
  both_know_a_threads_transaction(argv[1]);
  both_count_forks(argv[1]);
  both_wait_for_readers(argv[1]);
}
