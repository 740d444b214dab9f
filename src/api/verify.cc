#include "api/verify.h"

#include <utility>

#include "api/database_internals.h"
#include "base/try.h"
#include "index/index_check.h"
#include "types/collection_check.h"

namespace ashlar {

Result<VerifyReport> verify_files_and_indexes(const Database& database, const Progress& progress) {
  Engine& engine = DatabaseInternals::engine(database);
  VerifyFindings findings;
  ASHLAR_TRY(engine.verify(progress, &findings));
  // All files have been read; the indexes are compared with what the documents say.
  const auto go_on = [&] { return !progress || progress(findings.bytes, findings.bytes); };
  const Status compared =
      check_indexes(engine, DatabaseInternals::indexes(database), go_on,
                    [&](std::string problem) { findings.problems.push_back(std::move(problem)); });
  if (compared.is(StatusCode::kCorruption) || compared.is(StatusCode::kIoError)) {
    findings.problems.push_back("the indexes could not be compared with their documents: " +
                                compared.to_string());
  } else {
    ASHLAR_TRY(compared);
  }
  VerifyReport report;
  report.files = findings.files;
  report.bytes = findings.bytes;
  report.entries = findings.entries;
  report.problems = std::move(findings.problems);
  return report;
}

Result<VerifyReport> Database::verify(const Progress& progress) const {
  if (engine_ == nullptr) {
    return parts_->delegate->ask<VerifyReport>(
        {.method = rpc::Method::kVerify, .progress = &progress});
  }
  ASHLAR_TRY_ASSIGN(VerifyReport report, verify_files_and_indexes(*this, progress));
  // A damaged file would be reported again for each collection in it.
  if (!report.problems.empty()) return report;
  const auto go_on = [&] { return !progress || progress(report.bytes, report.bytes); };
  ASHLAR_TRY(redis::verify_collections(*engine_, go_on, &report.problems));
  return report;
}

}  // namespace ashlar
