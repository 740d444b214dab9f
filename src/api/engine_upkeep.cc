// The engine's calls for indexes, verification and copies.
#include <utility>

#include "api/engine_backend.h"
#include "ashlar/path.h"
#include "care/backup.h"
#include "filter/collation.h"
#include "filter/filter_limits.h"
#include "filter/path_text.h"
#include "index/index_check.h"
#include "types/collection_check.h"

namespace ashlar::api {

Result<IndexOptions> stored_index_options(const IndexOptions& options) {
  // Here, because the limits do not apply to stored indexes.
  Status limits = parse_limited_filter(options.where).status();
  if (limits.is(StatusCode::kTooLarge)) return limits;
  // A stored definition names its collation by the locale.
  IndexOptions stored = options;
  stored.collation = locale_of_collation(options.collation);
  stored.exist_ok = false;
  ASHLAR_TRY_ASSIGN(stored.fields, read_signs(options.fields));
  return stored;
}

Status EngineBackend::create_index(Bytes name, const IndexOptions& options) {
  ASHLAR_TRY_ASSIGN(const IndexOptions stored, stored_index_options(options));
  if (!stored.collation.empty()) ASHLAR_TRY(require_icu("a collation"));
  return indexes_.create(name, stored);
}

Result<VerifyReport> EngineBackend::verify_files_and_indexes(const Progress& progress) {
  VerifyFindings findings;
  ASHLAR_TRY(engine_.verify(progress, &findings));
  // All files have been read; the indexes are compared with what the documents say.
  const auto go_on = [&] { return !progress || progress(findings.bytes, findings.bytes); };
  const Status compared = check_indexes(engine_, indexes_, go_on, [&](std::string problem) {
    findings.problems.push_back(std::move(problem));
  });
  if (compared.is(StatusCode::kCorruption) || compared.is(StatusCode::kIoError)) {
    findings.problems.push_back("the indexes could not be compared with their documents: " +
                                compared.to_string());
  } else {
    ASHLAR_TRY(compared);
  }
  return VerifyReport{findings.files, findings.bytes, findings.entries,
                      std::move(findings.problems)};
}

Result<VerifyReport> EngineBackend::verify(const Progress& progress) {
  ASHLAR_TRY_ASSIGN(VerifyReport report, verify_files_and_indexes(progress));
  // A damaged file would be reported again for each collection in it.
  if (!report.problems.empty()) return report;
  const auto go_on = [&] { return !progress || progress(report.bytes, report.bytes); };
  ASHLAR_TRY(redis::verify_collections(engine_, go_on, &report.problems));
  return report;
}

Status EngineBackend::checkpoint(Bytes destination) {
  ASHLAR_TRY(check_folder_path(destination, &engine_.env().env_for_copies()));
  return engine_.checkpoint(std::string(destination));
}

Result<BackupInfo> EngineBackend::backup(Bytes folder) {
  ASHLAR_TRY(check_folder_path(folder, &engine_.env().env_for_copies()));
  // Tables are copied once, the log with each backup. If that can't be flushed, it will do.
  static_cast<void>(engine_.flush().ok());
  return write_backup(engine_, std::string(folder));
}

}  // namespace ashlar::api
