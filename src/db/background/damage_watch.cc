#include "db/background/damage_watch.h"

#include <algorithm>
#include <utility>

namespace ashlar {
namespace {

// What is damaged is read again, as the device may have had a bad moment: after kJobRetryDelay,
// then after twice as long each time, up to an hour.
constexpr int kMostDoublings = 13;

}  // namespace

DamageWatch::DamageWatch(const VersionSet& versions, TaskRunner& tasks,
                         std::function<void()> checked)
    : versions_(versions),
      checked_(std::move(checked)),
      check_(tasks, Lane::kMaintenance, Task::Rearm::kAtStart, [this] { check(); }) {}

void DamageWatch::watch_damage() {
  check_.schedule(kJobRetryDelay * (1 << std::min(damage_looks_.load(), kMostDoublings)));
}

void DamageWatch::check() {
  damage_looks_.fetch_add(1);
  look_at_damage_again();
  if (damage_left().ok()) {
    damage_looks_.store(0);
  } else {
    watch_damage();
  }
  checked_();
}

// What is sound now may be merged.
void DamageWatch::look_at_damage_again() const {
  const auto version = versions_.current();
  const auto look = [](const auto& file) {
    if (file->is_damaged() && file->reader->verify({}).ok()) file->note_damage(false);
  };
  for (const auto& table : version->all_tables()) look(table);
  for (const auto& [number, file] : version->value_files) look(file);
}

// Why not everything is merged that could be.
Status DamageWatch::damage_left() const {
  const auto version = versions_.current();
  const auto damage_of = [](const auto& file) {
    return Status::corruption(file.path() +
                              ": is damaged, and was not merged; verify() says where");
  };
  for (const auto& table : version->all_tables()) {
    if (table->is_damaged()) return damage_of(*table);
  }
  for (const auto& [number, file] : version->value_files) {
    if (file->is_damaged()) return damage_of(*file);
  }
  return {};
}

}  // namespace ashlar
