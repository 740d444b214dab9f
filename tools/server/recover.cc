#include "tools/server/recover.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cstdio>

#include "cluster/gateway/cut_backup.h"
#include "env/posix/posix_env.h"
#include "tools/server/setting_values.h"

namespace ashlar::redis {
namespace {

constexpr char kStepsAfterRecovery[] =
    "\nThis node is now the only member of a new cluster. Start it as usual. Then start every "
    "other\n"
    "node with an empty folder; one that still has its old folder is told to stop.\n"
    "The old content is in the subfolder before-recovery.N, which you can delete.\n";

}  // namespace

Status run_restore(const Settings& settings, std::vector<std::string> folders, uint64_t cut) {
  for (std::string& folder : folders) ASHLAR_TRY(take_folder(std::string(folder), &folder));
  std::string warning;
  ASHLAR_TRY_ASSIGN(const std::string report,
                    cluster::restore_cut(*real_env(), folders, settings.dir, cut, &warning));
  if (!warning.empty()) std::fprintf(stderr, "warning: %s\n", warning.c_str());
  std::fputs(report.c_str(), stdout);
  std::fputs("Found a new cluster with this folder and empty ones on the other founders.\n",
             stdout);
  return {};
}

Status run_recovery(const Settings& settings, cluster::RecoveryRequest request) {
  struct stat folder{};
  if (::geteuid() == 0 && ::stat(settings.dir.c_str(), &folder) == 0 && folder.st_uid != 0) {
    return Status::invalid_argument("run the recovery as the owner of " + settings.dir +
                                    ", or the server cannot open the new files");
  }
  request.folder = settings.dir;
  for (std::string& other : request.other_folders)
    ASHLAR_TRY(take_folder(std::string(other), &other));
  Options options;
  options.env = real_env();
  options.memory_budget = settings.memory;
  options.durability = Durability::kProcess;
  ASHLAR_TRY_ASSIGN(const std::string report, cluster::recover_cluster(request, options));
  std::fputs(report.c_str(), stdout);
  std::fputs(request.is_dry_run ? "\nNothing was changed.\n" : kStepsAfterRecovery, stdout);
  return {};
}

}  // namespace ashlar::redis
