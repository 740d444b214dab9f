#include "care/backup_status.h"

#include <charconv>

namespace ashlar {

BackupStatus BackupStatus::decode(std::string_view text) {
  BackupStatus status;
  for (const BackupMetric& metric : kBackupMetrics) {
    const std::string start = "\nashlar_" + std::string(metric.name) + " ";
    const std::size_t at = text.find(start);
    if (at == std::string_view::npos) continue;
    const std::string_view digits = text.substr(at + start.size());
    std::from_chars(digits.begin(), digits.end(), status.*metric.field);
  }
  return status;
}

BackupStatus BackupStatus::read(Env& env, const std::string& path) {
  constexpr uint64_t kMaximumBytes = 4096;
  return decode(read_file(env, path, kMaximumBytes).value_or(""));
}

std::string BackupStatus::encode() const {
  std::string text;
  for (const BackupMetric& metric : kBackupMetrics) {
    const std::string name = "ashlar_" + std::string(metric.name) + " ";
    text.append("# HELP ").append(name).append(metric.help);
    text.append("\n# TYPE ").append(name).append("gauge\n");
    text.append(name).append(std::to_string(this->*metric.field)).append("\n");
  }
  return text;
}

}  // namespace ashlar
