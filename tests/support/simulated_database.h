// A test fixture with one database on a simulated disk.
#pragma once

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "ashlar/database.h"
#include "env/sim/sim_env.h"
#include "support/expect.h"

namespace ashlar {

class SimulatedDatabaseTest : public testing::Test {
 protected:
  using Texts = std::vector<std::string>;

  void SetUp() override {
    sim_->record_history(false);
    open();
  }

  void open() {
    Options options;
    options.memory_budget = std::size_t{256} << 20;
    options.durability = Durability::kProcess;
    options.env = sim_.get();
    auto opened = Database::open("/db", options);
    ASSERT_OK(opened);
    db_ = std::move(opened).value();
  }

  void kill_and_reopen() {
    auto after = sim_->after_kill(1);
    db_.reset();
    sim_ = std::move(after);
    open();
  }

  static Texts keys_in(const DocumentRange& found) {
    Texts keys;
    for (const auto& [key, json] : found) keys.emplace_back(key);
    EXPECT_OK(found.status());
    return keys;
  }
  static Texts documents_in(const DocumentRange& found) {
    Texts documents;
    for (const auto& [key, json] : found) documents.emplace_back(json);
    EXPECT_OK(found.status());
    return documents;
  }
  static Texts values_in(const JsonRange& found) {
    Texts values;
    for (const auto& json : found) values.emplace_back(json);
    EXPECT_OK(found.status());
    return values;
  }

  void expect_verified() const { EXPECT_EQ(db_->verify().value().problems, Texts{}); }

  std::unique_ptr<SimEnv> sim_ = std::make_unique<SimEnv>(1);
  std::unique_ptr<Database> db_;
};

}  // namespace ashlar
