#include "tools/server/event_log.h"

#include <spdlog/logger.h>
#include <spdlog/sinks/base_sink.h>
#include <spdlog/sinks/stdout_sinks.h>

#include <chrono>
#include <condition_variable>
#include <cstdio>
#include <memory>
#include <mutex>
#include <utility>

#include "base/background_thread.h"
#include "base/json_object.h"
#include "base/mutex.h"
#include "base/printable.h"

namespace ashlar::redis {
namespace {

constexpr std::size_t kMaximumLoggedValueBytes = 2048;
constexpr std::chrono::milliseconds kLogLineTimeout{50};
constexpr std::size_t kMaximumLogBacklogBytes = std::size_t{1} << 20;

// Writes to standard error on a thread of its own. A caller waits briefly for its line, so that a
// crash does not lose it, but not while earlier lines are stuck.
class BoundedWaitSink final : public spdlog::sinks::base_sink<std::mutex> {
 public:
  ~BoundedWaitSink() override {
    {
      const Locked lock(backlog_mutex_);
      is_stopping_ = true;
    }
    changed_.notify_all();
    writer_.join();
  }

 private:
  void sink_it_(const spdlog::details::log_msg& message) override {
    spdlog::memory_buf_t line;
    formatter_->format(message, line);
    UniqueLock lock(backlog_mutex_);
    if (backlog_.size() < kMaximumLogBacklogBytes) backlog_.append(line.data(), line.size());
    if (std::exchange(is_writing_, true)) return;
    changed_.notify_all();
    changed_.wait_for(lock.native(), kLogLineTimeout,
                      [this]() ASHLAR_REQUIRES(backlog_mutex_) { return !is_writing_; });
  }

  void flush_() override {}

  void write_lines() {
    UniqueLock lock(backlog_mutex_);
    while (!backlog_.empty() || !is_stopping_) {
      if (backlog_.empty()) {
        is_writing_ = false;
        changed_.notify_all();
        changed_.wait(lock.native());
        continue;
      }
      const std::string lines = std::exchange(backlog_, {});
      const Unlocked unlocked(backlog_mutex_);
      std::fwrite(lines.data(), 1, lines.size(), stderr);
    }
  }

  Mutex backlog_mutex_;
  std::condition_variable changed_;
  std::string backlog_ ASHLAR_GUARDED_BY(backlog_mutex_);
  bool is_writing_ ASHLAR_GUARDED_BY(backlog_mutex_) = false;
  bool is_stopping_ ASHLAR_GUARDED_BY(backlog_mutex_) = false;
  std::thread writer_ = start_background_thread([this] { write_lines(); });
};

spdlog::sink_ptr make_sink(bool may_block) {
  if (may_block) return std::make_shared<spdlog::sinks::stderr_sink_mt>();
  return std::make_shared<BoundedWaitSink>();
}

spdlog::level::level_enum spdlog_level(LogLevel level) {
  constexpr spdlog::level::level_enum kLevels[] = {spdlog::level::debug, spdlog::level::info,
                                                   spdlog::level::warn, spdlog::level::err};
  return kLevels[static_cast<std::size_t>(level)];
}

std::string log_field(LogFormat format, std::string_view name, std::string_view value) {
  std::string text = printable(value.substr(0, kMaximumLoggedValueBytes));
  if (value.size() > kMaximumLoggedValueBytes) text += "...";
  if (format == LogFormat::kJson) return "," + json_quoted(name) + ":" + json_quoted(text);
  std::string field = " " + std::string(name) + "=\"";
  for (const char c : text) field.append(c == '"' ? "\\" : "").push_back(c);
  return field + "\"";
}

}  // namespace

Log make_event_log(LogFormat format, LogLevel level, bool may_block) {
  const auto logger = std::make_shared<spdlog::logger>("ashlar-server", make_sink(may_block));
  logger->set_level(spdlog_level(level));
  logger->set_pattern(format == LogFormat::kJson
                          ? R"({"time":"%Y-%m-%dT%H:%M:%S.%eZ","level":"%l"%v})"
                          : "time=%Y-%m-%dT%H:%M:%S.%eZ level=%l%v",
                      spdlog::pattern_time_type::utc);
  // A log that cannot be written, as on a full disk, has nowhere to report that.
  logger->set_error_handler([](const std::string&) {});
  return [logger, format](LogLevel severity, std::string_view event,
                          std::initializer_list<LogField> fields) {
    if (!logger->should_log(spdlog_level(severity))) return;
    std::string line = log_field(format, "event", event);
    for (const LogField& field : fields) line += log_field(format, field.name, field.value);
    logger->log(spdlog_level(severity), spdlog::string_view_t(line));
  };
}

}  // namespace ashlar::redis
