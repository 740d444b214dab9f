#include "tools/remote/local_results.h"

#include <fmt/format.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <memory>
#include <optional>
#include <utility>

#include "base/try.h"
#include "tools/io/interrupt.h"

namespace ashlar::tools::remote {
namespace {

constexpr uint64_t kCopyMemoryBytes = uint64_t{128} << 20;

class CopyCursor final : public Cursor {
 public:
  CopyCursor() = default;
  CopyCursor(const CopyCursor&) = delete;
  CopyCursor& operator=(const CopyCursor&) = delete;
  ~CopyCursor() override {
    results_ = {};
    copy_.reset();
    std::error_code ignored;
    if (!folder_.empty()) std::filesystem::remove_all(folder_, ignored);
  }

  Status start(const DocumentRange& documents,
               const std::function<JsonRange(const Database&)>& query) {
    ASHLAR_TRY(documents.status());
    ASHLAR_TRY(open_copy());
    for (const auto& [key, json] : documents) {
      if (interrupted()) return interrupted_error();
      ASHLAR_TRY(copy_->set(key, json));
    }
    ASHLAR_TRY(documents.status());
    results_ = query(*copy_);
    show();
    return {};
  }

  void next() override {
    ++results_.begin();
    show();
  }
  const Status& status() const override { return results_.status(); }

 private:
  Status open_copy() {
    // Asked before there is a folder to remove.
    if (interrupted()) return interrupted_error();
    std::error_code ignored;
    std::string folder = std::filesystem::temp_directory_path(ignored) / "ashlar-XXXXXX";
    if (::mkdtemp(folder.data()) == nullptr) {
      return Status::io_error(
          fmt::format("a temporary folder (TMPDIR chooses its place): {}", std::strerror(errno)));
    }
    folder_ = std::move(folder);
    Options options;
    options.memory_budget = kCopyMemoryBytes;
    options.durability = Durability::kProcess;
    ASHLAR_TRY_ASSIGN(copy_, Database::open(folder_, options));
    return {};
  }

  void show() {
    valid_ = results_.begin() != results_.end();
    if (valid_) entry_.value = *results_.begin();
  }

  std::string folder_;
  std::unique_ptr<Database> copy_;
  JsonRange results_;
};

}  // namespace

JsonRange query_copy_of(const DocumentRange& documents,
                        const std::function<JsonRange(const Database& copy)>& query) {
  auto cursor = std::make_unique<CopyCursor>();
  Status started = cursor->start(documents, query);
  return started.ok() ? JsonRange(std::move(cursor)) : JsonRange(std::move(started));
}

}  // namespace ashlar::tools::remote
