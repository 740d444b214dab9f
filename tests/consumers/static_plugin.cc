// A plug-in whose static object uses a database while the dynamic loader holds its lock.
#include <ashlar/database.h>

#include <cstdlib>
#include <memory>
#include <string>

namespace {

class Store {
 public:
  Store() { work(); }
  ~Store() { work(); }
  Store(const Store&) = delete;
  Store& operator=(const Store&) = delete;

 private:
  void work() {
    for (int i = 0; i < 20; ++i) {
      if (!db_->set(std::to_string(i), R"({"n":1})").ok() || !db_->flush().ok()) std::abort();
    }
    const auto indexed = db_->create_index("n", {.prefix = "", .fields = {"n"}, .exist_ok = true});
    if (!indexed.ok() || !db_->compact().ok()) std::abort();
  }

  const std::unique_ptr<ashlar::Database> db_ = ashlar::Database::connect("loaded.db").value();
};

const Store kStore;  // NOLINT(bugprone-throwing-static-initialization)

}  // namespace
