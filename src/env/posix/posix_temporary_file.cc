#include "env/posix/posix_temporary_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <string>
#include <utility>

#include "env/posix/posix_error.h"
#include "env/posix/posix_file.h"
#include "env/posix/posix_open.h"

namespace ashlar {
namespace {

std::string temporary_folder() {
  const char* const chosen = secure_getenv("TMPDIR");
  return chosen != nullptr && *chosen != '\0' ? chosen : "/tmp";
}

// For file systems without O_TMPFILE. The file loses its name before anything is written to it.
Result<Descriptor> create_and_unlink(const std::string& folder) {
  std::string path = join_path(folder, "ashlar-XXXXXX");
  const Descriptor created(mkostemp(path.data(), O_CLOEXEC));
  if (created.get() < 0) return posix_error("create a file in", folder, errno);
  if (unlink(path.c_str()) != 0) return posix_error("remove", path, errno);
  // A closed standard stream must not become this file.
  Descriptor moved(fcntl(created.get(), F_DUPFD_CLOEXEC, STDERR_FILENO + 1));
  if (moved.get() < 0) return posix_error("duplicate the descriptor of", path, errno);
  return moved;
}

Result<Descriptor> create_unnamed(const std::string& folder) {
  // O_EXCL forbids giving the file a name later.
  auto opened = open_descriptor(folder, O_TMPFILE | O_RDWR | O_EXCL);
  if (!opened.ok()) return create_and_unlink(folder);
  if (fchmod(opened->get(), S_IRUSR | S_IWUSR) != 0) return posix_error("chmod in", folder, errno);
  return opened;
}

}  // namespace

Result<std::unique_ptr<File>> open_posix_temporary_file() {
  const std::string folder = temporary_folder();
  auto created = create_unnamed(folder);
  if (created.ok()) {
    return adopt_posix_file("a temporary file in " + folder, std::move(created).value());
  }
  const Status& failure = created.status();
  // Callers would take kNotFound for a missing key.
  return Status(failure.is(StatusCode::kNotFound) ? StatusCode::kIoError : failure.code(),
                std::string(failure.message()) + "; set TMPDIR to a writable folder");
}

}  // namespace ashlar
