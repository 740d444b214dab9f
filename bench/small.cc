// What small databases cost, beside SQLite: many idle ones, a short visit, and rewritten data.
// First, what one database at default settings adds to a process.
//
//   smallbench [DATABASES] [FOLDER]     200 databases, in /tmp/smallbench, if not given
//
// Every write is durable. FOLDER must not exist, and is removed at the end.
#include <sqlite3.h>
#include <sys/stat.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "ashlar/database.h"

namespace {

namespace fs = std::filesystem;
using Clock = std::chrono::steady_clock;

constexpr int kDocuments = 100;
constexpr int kRewrittenDocuments = 1000;
constexpr int kRewrites = 600;
constexpr int kDocumentsPerLoadCommit = 1000;
constexpr int kVisits = 201;
constexpr std::chrono::seconds kSettlingTime{7};
constexpr std::chrono::seconds kIdleTime{10};

void require(bool holds, const std::string& problem) {
  if (holds) return;
  std::fprintf(stderr, "smallbench: %s\n", problem.c_str());
  std::_Exit(1);
}

std::string key_of(int number) {
  return "user:" + std::to_string(number);
}

std::string document_of(int number, int version) {
  const std::string id = std::to_string(number);
  return R"({"id":)" + id + R"(,"name":"User )" + id + R"(","email":"user)" + id +
         R"(@example.com","city":"Lisbon","tags":["a","b"],"version":)" + std::to_string(version) +
         "}";
}

class Store {
 public:
  virtual ~Store() = default;
  // Writes the documents [first, end) in one commit.
  virtual void write(int first, int end, int version) = 0;
  virtual std::string get(const std::string& key) = 0;
};

class AshlarStore final : public Store {
 public:
  explicit AshlarStore(ashlar::Result<std::unique_ptr<ashlar::Database>> opened) {
    require(opened.ok(), opened.status().to_string());
    database_ = *std::move(opened);
  }
  void write(int first, int end, int version) override {
    ashlar::Batch batch;
    for (int i = first; i < end; ++i) batch.set(key_of(i), document_of(i, version));
    const ashlar::Status written = database_->write(batch);
    require(written.ok(), written.to_string());
  }
  std::string get(const std::string& key) override { return database_->get(key).value_or(""); }

 private:
  std::unique_ptr<ashlar::Database> database_;
};

class SqliteStore final : public Store {
 public:
  // An empty path stands for a database in memory.
  explicit SqliteStore(const fs::path& folder) {
    const bool is_new = folder.empty() || fs::create_directory(folder);
    const fs::path file = folder.empty() ? ":memory:" : folder / "db";
    require(sqlite3_open(file.c_str(), &database_) == SQLITE_OK, "cannot open SQLite");
    run("PRAGMA synchronous=FULL");
    if (!is_new) return;
    run("PRAGMA journal_mode=WAL; CREATE TABLE documents(key PRIMARY KEY, value) WITHOUT ROWID");
  }
  ~SqliteStore() override { sqlite3_close(database_); }
  SqliteStore(const SqliteStore&) = delete;
  SqliteStore& operator=(const SqliteStore&) = delete;

  void write(int first, int end, int version) override {
    std::string sql = "REPLACE INTO documents VALUES ";
    for (int i = first; i < end; ++i) {
      sql += (i == first ? "('" : ",('") + key_of(i) + "','" + document_of(i, version) + "')";
    }
    run(sql);
  }
  std::string get(const std::string& key) override {
    return run("SELECT value FROM documents WHERE key = '" + key + "'");
  }

 private:
  // Returns the first column of the last row.
  std::string run(const std::string& sql) {
    std::string value;
    const auto keep = [](void* to, int, char** row, char**) {
      *static_cast<std::string*>(to) = row[0];
      return 0;
    };
    const int code = sqlite3_exec(database_, sql.c_str(), keep, &value, nullptr);
    require(code == SQLITE_OK, sqlite3_errmsg(database_));
    return value;
  }

  sqlite3* database_ = nullptr;
};

struct Kind {
  const char* name;
  std::function<std::unique_ptr<Store>(const fs::path&)> open;
};

double entries_in(const char* folder) {
  return static_cast<double>(std::distance(fs::directory_iterator(folder), {}));
}

double disk_kib(const fs::path& folder) {
  struct stat file{};
  double blocks = 0;
  for (const auto& entry : fs::recursive_directory_iterator(folder)) {
    if (lstat(entry.path().c_str(), &file) == 0) blocks += static_cast<double>(file.st_blocks);
  }
  return blocks / 2;
}

double median_ms(const std::function<void()>& work) {
  std::vector<double> times;
  for (int i = 0; i < kVisits; ++i) {
    const Clock::time_point start = Clock::now();
    work();
    times.push_back(std::chrono::duration<double, std::milli>(Clock::now() - start).count());
  }
  std::ranges::sort(times);
  return times[times.size() / 2];
}

// The time to open the database, read a document and close it.
double visit_ms(const Kind& kind, const fs::path& folder, int version) {
  return median_ms([&] {
    require(kind.open(folder)->get(key_of(7)) == document_of(7, version), "wrong document");
  });
}

// The time to create a database in memory, write a document, read it and close the database.
template <typename InMemory>
double in_memory_ms(const auto& create) {
  return median_ms([&] {
    InMemory store(create());
    store.write(0, 1, 0);
    require(store.get(key_of(0)) == document_of(0, 0), "wrong document");
  });
}

double resident_mib() {
  std::ifstream status("/proc/self/status");
  std::string word;
  while (status >> word && word != "VmRSS:") continue;
  double kib = 0;
  status >> kib;
  return kib / 1024;
}

// Must run first, while the allocator holds no freed memory.
void measure_one_database(const fs::path& folder) {
  const double threads = entries_in("/proc/self/task");
  const double descriptors = entries_in("/proc/self/fd");
  const double mib = resident_mib();
  AshlarStore store(ashlar::Database::connect(folder.string()));
  std::printf("%9s %8s %12s %9s %13s\n", "documents", "threads", "descriptors", "disk KiB",
              "resident MiB");
  int written = 0;
  for (const int documents : {1000, 1'000'000}) {
    for (; written < documents; written += kDocumentsPerLoadCommit) {
      store.write(written, written + kDocumentsPerLoadCommit, 0);
    }
    std::this_thread::sleep_for(kSettlingTime);
    std::printf("%9d %8.0f %12.0f %9.0f %13.1f\n", documents,
                entries_in("/proc/self/task") - threads, entries_in("/proc/self/fd") - descriptors,
                disk_kib(folder), resident_mib() - mib);
  }
}

void measure_idle(const Kind& kind, const fs::path& folder, int count) {
  const double descriptors = entries_in("/proc/self/fd");
  std::vector<std::unique_ptr<Store>> stores;
  for (int i = 0; i < count; ++i) {
    stores.push_back(kind.open(folder / std::to_string(i)));
    stores.back()->write(0, kDocuments, 0);
  }
  std::this_thread::sleep_for(kSettlingTime);
  const std::clock_t before = std::clock();
  std::this_thread::sleep_for(kIdleTime);
  const double seconds = static_cast<double>(std::clock() - before) / CLOCKS_PER_SEC;
  std::printf(" %8.0f %12.1f %9.0f %7.2f", entries_in("/proc/self/task"),
              (entries_in("/proc/self/fd") - descriptors) / count, disk_kib(folder) / count,
              100 * seconds / kIdleTime.count());
  stores.clear();
  std::printf(" %9.2f", visit_ms(kind, folder / "0", 0));
}

void measure_rewritten(const Kind& kind, const fs::path& folder) {
  std::unique_ptr<Store> store = kind.open(folder);
  for (int version = 1; version <= kRewrites; ++version) {
    store->write(0, kRewrittenDocuments, version);
  }
  store.reset();
  const double kib = disk_kib(folder);
  std::printf(" %14.0f %9.2f", kib, visit_ms(kind, folder, kRewrites));
}

}  // namespace

int main(int count, char** arguments) {
  const long databases = count > 1 ? std::strtol(arguments[1], nullptr, 10) : 200;
  const fs::path folder = count > 2 ? arguments[2] : "/tmp/smallbench";
  require(databases > 0 && !fs::exists(folder), "usage: smallbench [DATABASES] [NEW FOLDER]");
  const std::vector<Kind> kinds{
      {"SQLite", [](const fs::path& path) { return std::make_unique<SqliteStore>(path); }},
      {"connect",
       [](const fs::path& path) {
         return std::make_unique<AshlarStore>(ashlar::Database::connect(path.string()));
       }},
      {"open",
       [](const fs::path& path) {
         return std::make_unique<AshlarStore>(ashlar::Database::open(path.string()));
       }},
  };
  measure_one_database(folder);
  fs::remove_all(folder);
  std::printf("%-8s %8s %12s %9s %7s %9s %14s %9s\n", "", "threads", "descriptors", "disk KiB",
              "core %", "visit ms", "rewritten KiB", "visit ms");
  for (const Kind& kind : kinds) {
    fs::create_directories(folder);
    std::printf("%-8s", kind.name);
    measure_idle(kind, folder, static_cast<int>(databases));
    measure_rewritten(kind, folder / "rewritten");
    std::printf("\n");
    std::fflush(stdout);
    fs::remove_all(folder);
  }
  std::printf("in memory, ms: SQLite %.2f, Ashlar %.2f\n",
              in_memory_ms<SqliteStore>([] { return fs::path(); }),
              in_memory_ms<AshlarStore>([] { return ashlar::Database::memory(); }));
}
