#include "remote/local_results.h"

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <memory>
#include <optional>
#include <utility>

#include "base/try.h"

namespace ashlar::remote {
namespace {

constexpr uint64_t kCopyMemoryBytes = uint64_t{128} << 20;

class CopyCursor final : public DocumentCursor {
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
  std::string resume_token() const override { return {}; }

 private:
  Status open_copy() {
    std::error_code ignored;
    std::string folder = std::filesystem::temp_directory_path(ignored) / "ashlar-XXXXXX";
    if (::mkdtemp(folder.data()) == nullptr) {
      return Status::io_error(std::string("a temporary folder (TMPDIR chooses its place): ") +
                              std::strerror(errno));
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

rpc::Scan query_copy_of(const DocumentRange& documents,
                        const std::function<JsonRange(const Database& copy)>& query) {
  auto cursor = std::make_unique<CopyCursor>();
  ASHLAR_TRY(cursor->start(documents, query));
  return {std::move(cursor)};
}

}  // namespace ashlar::remote
