#include "tools/server/event_log.h"

#include <spdlog/logger.h>
#include <spdlog/sinks/stdout_sinks.h>

#include <memory>

#include "base/json_object.h"
#include "base/printable.h"

namespace ashlar::redis {
namespace {

constexpr std::size_t kMaximumLoggedValueBytes = 2048;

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

Log make_event_log(LogFormat format, LogLevel level) {
  const auto logger = std::make_shared<spdlog::logger>(
      "ashlar-server", std::make_shared<spdlog::sinks::stderr_sink_mt>());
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
