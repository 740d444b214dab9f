#include "server/run/monitors.h"

#include <algorithm>
#include <chrono>
#include <cstddef>

#include "base/hex.h"
#include "server/run/mailbox.h"

namespace ashlar::redis {
namespace {

constexpr std::size_t kMaximumMonitorLineBytes = std::size_t{8} << 20;

void append_monitored_argument(std::string_view argument, std::string* lines) {
  constexpr std::string_view kEscaped = "\\\"\n\r\t\a\b";
  lines->append(" \"");
  for (const char c : argument) {
    if (lines->size() >= kMaximumMonitorLineBytes) break;
    const auto byte = static_cast<unsigned char>(c);
    if (const std::size_t at = kEscaped.find(c); at != std::string_view::npos) {
      lines->append({'\\', "\\\"nrtab"[at]});
    } else if (byte < ' ' || byte > '~') {
      append_hex_escape(lines, byte);
    } else {
      lines->push_back(c);
    }
  }
  lines->append(lines->size() >= kMaximumMonitorLineBytes ? "...\"" : "\"");
}

std::string monitor_frames(std::string_view lines) {
  const int64_t now_us =
      std::chrono::system_clock::now().time_since_epoch() / std::chrono::microseconds(1);
  const std::string start = "+" + std::to_string(now_us / 1'000'000) + "." +
                            std::to_string(1'000'000 + now_us % 1'000'000).substr(1) + " ";
  std::string frames;
  while (!lines.empty()) {
    const std::size_t end = lines.find('\n');
    frames.append(start).append(lines.substr(0, end)).append("\r\n");
    lines.remove_prefix(end + 1);
  }
  return frames;
}

}  // namespace

void append_monitor_line(const Command& command, Arguments arguments, int database,
                         std::string_view source, std::string* lines) {
  if (command.has(kAdmin) || lines->size() >= kMaximumMonitorLineBytes) return;
  lines->append("[").append(std::to_string(database)).append(" ").append(source).append("]");
  const std::size_t name_words = command.is_subcommand ? 2 : 1;
  for (std::size_t i = 0; i < arguments.size() && lines->size() < kMaximumMonitorLineBytes; ++i) {
    const bool is_secret = command.has(kSecret) && i >= name_words;
    append_monitored_argument(is_secret ? "(redacted)" : arguments[i], lines);
  }
  lines->push_back('\n');
}

void Monitors::add(const Client& client) {
  const Locked lock(mutex_);
  std::erase_if(monitors_, [&](const Monitor& monitor) { return monitor.record == client.record; });
  monitors_.push_back({client.record, client.home});
  client.record->is_monitor = true;
}

bool Monitors::send(std::string_view lines) {
  // Held throughout, so that all monitors see one order, and times that do not go back.
  const Locked lock(mutex_);
  std::erase_if(monitors_, [](const Monitor& monitor) { return !monitor.record->is_monitor; });
  if (lines.empty()) return !monitors_.empty();
  const std::string frames = monitor_frames(lines);
  for (const Monitor& monitor : monitors_) {
    monitor.home->put({monitor.record->id, Notice::Kind::kMonitorLines, frames});
    monitor.home->ring();
  }
  return !monitors_.empty();
}

bool Monitors::empty() const {
  const Locked lock(mutex_);
  return monitors_.empty();
}

}  // namespace ashlar::redis
