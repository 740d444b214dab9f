#include "tools/input/interrupt.h"

#include <gtest/gtest.h>

#include <csignal>
#include <cstdlib>

#include "tools/commands/session.h"

namespace ashlar::tools {
namespace {

using testing::ExitedWithCode;
using testing::KilledBySignal;

// Ends the process, with 0 if the signals were remembered.
[[noreturn]] void raise_and_exit(int signal, int times) {
  for (int i = 0; i < times; ++i) std::raise(signal);
  std::exit(interrupted() ? 0 : 1);
}

TEST(InterruptDeathTest, WhatNeverAsksIsEndedAtOnce) {
  const auto run_and_raise = [](int signal) {
    Session session(std::string(), Options(), false);
    session.run({"exit"});
    raise_and_exit(signal, 1);
  };
  EXPECT_EXIT(run_and_raise(SIGINT), KilledBySignal(SIGINT), "");
  EXPECT_EXIT(run_and_raise(SIGTERM), KilledBySignal(SIGTERM), "");
}

TEST(InterruptDeathTest, WhatAsksMayEndItselfOnce) {
  const auto ask_and_raise = [](int times) {
    if (!interrupted()) raise_and_exit(SIGTERM, times);
  };
  EXPECT_EXIT(ask_and_raise(1), ExitedWithCode(0), "");
  EXPECT_EXIT(ask_and_raise(2), KilledBySignal(SIGTERM), "");
}

TEST(InterruptDeathTest, TheNextCommandOfAScriptMayNeverAsk) {
  const auto ask_release_and_raise = [] {
    if (interrupted()) return;
    release_interrupts();
    raise_and_exit(SIGINT, 1);
  };
  EXPECT_EXIT(ask_release_and_raise(), KilledBySignal(SIGINT), "");
}

TEST(InterruptDeathTest, TheShellOutlivesEveryInterruptButOnlyOneTermination) {
  const auto catch_and_raise = [](int signal, int times) {
    catch_interrupts();
    raise_and_exit(signal, times);
  };
  EXPECT_EXIT(catch_and_raise(SIGINT, 3), ExitedWithCode(0), "");
  EXPECT_EXIT(catch_and_raise(SIGTERM, 1), ExitedWithCode(0), "");
  EXPECT_EXIT(catch_and_raise(SIGTERM, 2), KilledBySignal(SIGTERM), "");
}

TEST(InterruptDeathTest, OnlyAnInterruptIsForgotten) {
  const auto forget = [](int signal) {
    catch_interrupts();
    std::raise(signal);
    forget_interrupt();
    std::exit(interrupted() && terminated() ? 0 : 1);
  };
  EXPECT_EXIT(forget(SIGTERM), ExitedWithCode(0), "");
  EXPECT_EXIT(forget(SIGINT), ExitedWithCode(1), "");
}

}  // namespace
}  // namespace ashlar::tools
