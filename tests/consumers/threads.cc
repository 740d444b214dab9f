// Uses a database from several threads, for ThreadSanitizer. Usage: threads FOLDER
#include <ashlar/database.h>

#include <cstdlib>
#include <iostream>
#include <thread>

namespace {

constexpr int kThreads = 3;
constexpr int kRounds = 300;

template <typename Outcome>
void require(const Outcome& outcome) {
  if (outcome.ok()) return;
  std::cerr << ashlar::status_of(outcome).to_string() << '\n';
  std::abort();
}

void work(ashlar::Database* db) {
  for (int round = 0; round < kRounds; ++round) {
    const std::string key = "d:" + std::to_string(round % 50);
    require(db->set(key, R"({"n":)" + std::to_string(round) + "}"));
    require(db->get(key));
    require(db->transact([](ashlar::Transaction& tx) { return tx.increment("rounds"); }));
    require(db->count_where("d:", "n > 290"));
    if (round % 100 == 99) require(db->compact());
  }
}

bool counts_all_rounds(std::unique_ptr<ashlar::Database> db) {
  require(db->create_index("n", {.prefix = "d:", .fields = {"n"}}));
  std::vector<std::thread> threads;
  threads.reserve(kThreads);
  for (int i = 0; i < kThreads; ++i) threads.emplace_back(work, db.get());
  for (std::thread& thread : threads) thread.join();
  return db->get("rounds").value() == std::to_string(kThreads * kRounds);
}

}  // namespace

int main(int argc, char** argv) {
  const bool is_right = argc == 2 && counts_all_rounds(ashlar::Database::open(argv[1]).value()) &&
                        counts_all_rounds(ashlar::Database::memory().value());
  return is_right ? 0 : 1;
}
