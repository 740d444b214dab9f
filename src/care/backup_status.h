// How recent a database's scheduled or continuous backup is. The process that makes the backups
// writes it to the database's folder, where a server reads it for its metrics.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "env/env.h"

namespace ashlar {

inline constexpr char kBackupStatusFileName[] = ".backup.prom";

struct BackupStatus {
  // What is missing or malformed is 0.
  static BackupStatus decode(std::string_view text);
  static BackupStatus read(Env& env, const std::string& path);
  // In Prometheus's text format.
  std::string encode() const;

  friend bool operator==(const BackupStatus&, const BackupStatus&) = default;

  uint64_t backed_up_s = 0;
  uint64_t interval_s = 0;
  uint64_t has_uploads = 0;
  uint64_t uploaded_s = 0;
};

struct BackupMetric {
  std::string_view name;  // without the prefix "ashlar_"
  uint64_t BackupStatus::* field;
  std::string_view help;
};

inline constexpr auto kBackupMetrics = std::to_array<BackupMetric>({
    {"backup_timestamp_seconds", &BackupStatus::backed_up_s,
     "Time of the newest state that can be restored; 0 if none is known."},
    {"backup_interval_seconds", &BackupStatus::interval_s,
     "How often that time should advance; 0 without a schedule."},
    {"backup_upload_enabled", &BackupStatus::has_uploads, "Whether the backups are uploaded."},
    {"backup_upload_timestamp_seconds", &BackupStatus::uploaded_s,
     "Time of the newest state that has been uploaded; 0 if none is known."},
});

}  // namespace ashlar
