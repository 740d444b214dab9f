#include "server/state/slow_log.h"

#include <algorithm>
#include <ctime>
#include <utility>

namespace ashlar::redis {
namespace {

constexpr std::size_t kLoggedArguments = 32;
constexpr std::size_t kLoggedArgumentBytes = 128;

std::string logged_argument(std::string_view argument) {
  std::string text(argument.substr(0, kLoggedArgumentBytes));
  if (argument.size() > text.size()) {
    text += "... (" + std::to_string(argument.size() - text.size()) + " more bytes)";
  }
  return text;
}

std::vector<std::string> logged_arguments(const Command& command, Arguments arguments) {
  const std::size_t name_words = command.is_subcommand ? 2 : 1;
  const bool is_cut = arguments.size() > kLoggedArguments;
  const std::size_t shown = is_cut ? kLoggedArguments - 1 : arguments.size();
  std::vector<std::string> logged;
  for (std::size_t i = 0; i < shown; ++i) {
    const bool is_secret = command.has(kSecret) && i >= name_words;
    logged.push_back(is_secret ? "(redacted)" : logged_argument(arguments[i]));
  }
  if (is_cut) {
    logged.push_back("... (" + std::to_string(arguments.size() - shown) + " more arguments)");
  }
  return logged;
}

}  // namespace

void SlowLog::add(const Command& command, Arguments arguments, uint64_t duration_us,
                  const ClientRecord& client, uint64_t length) {
  Entry entry;
  entry.time_s = static_cast<uint64_t>(std::time(nullptr));
  entry.duration_us = duration_us;
  entry.arguments = logged_arguments(command, arguments);
  entry.address = client.address;
  {
    const Locked lock(client.mutex);
    entry.client_name = client.labels.name;
  }
  const Locked lock(mutex_);
  entry.id = next_id_++;
  entries_.push_front(std::move(entry));
  if (entries_.size() > length) entries_.resize(length);
}

std::vector<SlowLog::Entry> SlowLog::newest(uint64_t count) const {
  const Locked lock(mutex_);
  const auto taken = static_cast<std::ptrdiff_t>(std::min<uint64_t>(count, entries_.size()));
  return {entries_.begin(), entries_.begin() + taken};
}

std::size_t SlowLog::size() const {
  const Locked lock(mutex_);
  return entries_.size();
}

void SlowLog::clear() {
  const Locked lock(mutex_);
  entries_.clear();
}

}  // namespace ashlar::redis
