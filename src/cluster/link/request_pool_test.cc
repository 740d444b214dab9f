#include "cluster/link/request_pool.h"

#include <gtest/gtest.h>

#include <atomic>
#include <deque>
#include <future>
#include <thread>
#include <vector>

namespace ashlar::cluster::request_pool_test {

using namespace std::chrono_literals;

TEST(RequestPool, RequestsBeginInOrderAndShareThePlaces) {
  std::vector<int> order;
  {
    TimerThread timers;
    RequestPool pool(&timers, "test", 1);
    for (int number = 0; number < 5; ++number) {
      pool.submit([&order, number] {
        order.push_back(number);
        std::this_thread::sleep_for(15ms);
        order.push_back(number);
      });
    }
  }
  EXPECT_EQ(order, (std::vector{0, 0, 1, 1, 2, 2, 3, 3, 4, 4}));
}

// An answer may be slow because its request waits for a lock, which says nothing about the others.
TEST(RequestPool, SlowAnswersLetNoLaterRequestKeepItsPlace) {
  std::deque<ThreadSignal> answers;
  std::atomic<std::size_t> begun{0};
  std::promise<void> has_run;
  TimerThread timers;
  RequestPool pool(&timers, "test", 8);
  const auto add_waiters = [&](int count) {
    for (; count > 0; --count) {
      pool.submit([&begun, &answer = answers.emplace_back()] {
        ++begun;
        answer.wait_until(UINT64_MAX, WaitKind::kRoundTrip);
      });
    }
  };
  add_waiters(104);
  while (begun < answers.size()) std::this_thread::sleep_for(1ms);
  std::this_thread::sleep_for(300ms);
  for (std::size_t at = 0; at < 32; ++at) answers[at].set();
  add_waiters(64);
  pool.submit([&has_run] { has_run.set_value(); });
  EXPECT_EQ(has_run.get_future().wait_for(3s), std::future_status::ready);
  for (ThreadSignal& answer : answers) answer.set();
}

}  // namespace ashlar::cluster::request_pool_test
