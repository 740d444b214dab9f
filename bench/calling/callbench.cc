// The C++ and C runner of bench/calls; see ../README.md.
//
//   callbench structs|cpp|c FOLDER DOCUMENTS_FILE
#include <time.h>

#include <array>
#include <charconv>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <optional>

#include "side.h"

namespace callbench {
namespace {

constexpr std::size_t kKeyDigits = 7;
constexpr int kManyKeys = 20;
constexpr int kBatchWrites = 100;

// The digits of the member's value.
std::string_view digits_of(std::string_view json, std::string_view quoted_name) {
  const std::size_t name = json.find(quoted_name);
  if (name == std::string_view::npos) fail("no " + std::string(quoted_name) + " in a document");
  json.remove_prefix(json.find_first_not_of(": ", name + quoted_name.size()));
  return json.substr(0, json.find_first_of(",}"));
}

int64_t to_integer(std::string_view digits) {
  int64_t number = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), number);
  return number;
}

int64_t cpu_ns() {
  timespec time{};
  clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &time);
  return time.tv_sec * 1'000'000'000 + time.tv_nsec;
}

// The documents that the calls are about.
class RandomIds {
 public:
  RandomIds(int64_t seed, std::size_t count) : state_(seed), count_(static_cast<int64_t>(count)) {}

  int64_t next() {
    state_ = state_ * 48'271 % 2'147'483'647;
    return state_ % count_;
  }
  template <int kCount>
  std::array<int64_t, kCount> next() {
    std::array<int64_t, kCount> ids{};
    for (int64_t& id : ids) id = next();
    return ids;
  }

 private:
  int64_t state_;
  const int64_t count_;
};

struct Measurement {
  int64_t cpu_ns = 0;
  int64_t checksum = 0;
};

// `call` gets the number of the call, from 1.
template <typename Call>
Measurement repeat(int64_t times, const Call& call) {
  const int64_t start = cpu_ns();
  int64_t checksum = 0;
  for (int64_t number = 1; number <= times; ++number) checksum += call(number);
  return Measurement{cpu_ns() - start, checksum};
}

Measurement measure_feed(Side& side, int64_t times, RandomIds ids) {
  side.open_feed();
  Measurement all;
  for (int64_t number = 1; number <= times; ++number) {
    for (const int64_t id : ids.next<kBatchWrites>()) side.set(id, number);
    const int64_t start = cpu_ns();
    all.checksum += side.read_feed(kBatchWrites);
    all.cpu_ns += cpu_ns() - start;
  }
  side.close_feed();
  return all;
}

std::optional<Measurement> measure(Side& side, std::string_view call, int64_t times,
                                   RandomIds ids) {
  const auto by_id = [&](int64_t (Side::*method)(int64_t)) {
    return repeat(times, [&](int64_t) { return (side.*method)(ids.next()); });
  };
  const auto of_all = [&](int64_t (Side::*method)()) {
    return repeat(times, [&](int64_t) { return (side.*method)(); });
  };
  // Later transactions read `visits`, and so check the writes.
  const auto write = [&](const auto& once) {
    return repeat(times, [&](int64_t number) {
      once(number);
      return 1;
    });
  };
  side.set_synced(call == "synced_transaction");
  if (call == "get") return by_id(&Side::get);
  if (call == "get_many")
    return repeat(times, [&](int64_t) { return side.get_many(ids.next<kManyKeys>()); });
  if (call == "set") return write([&](int64_t number) { side.set(ids.next(), number); });
  if (call == "batch")
    return write([&](int64_t number) { side.batch(ids.next<kBatchWrites>(), number); });
  if (call == "patch") return write([&](int64_t) { side.patch(ids.next()); });
  if (call == "find_one") return by_id(&Side::find_one);
  if (call == "page") return by_id(&Side::page);
  if (call == "scan") return of_all(&Side::scan);
  if (call == "filter") return by_id(&Side::filter);
  if (call == "count") return of_all(&Side::count);
  if (call == "count_where") return by_id(&Side::count_where);
  if (call == "group") return of_all(&Side::group);
  if (call == "transaction" || call == "synced_transaction") return by_id(&Side::transaction);
  if (call == "feed") return measure_feed(side, times, ids);
  return std::nullopt;
}

Documents read_documents(const std::string& path) {
  std::ifstream file(path);
  Documents documents;
  for (std::string line; std::getline(file, line);) documents.push_back(line);
  if (documents.empty()) fail("no documents in " + path);
  return documents;
}

void run(std::string_view language, const std::filesystem::path& folder, const std::string& file) {
  const Documents documents = read_documents(file);
  std::filesystem::create_directories(folder);
  const auto make_side = language == "structs" ? make_struct_side
                         : language == "c"     ? make_c_side
                                               : make_cpp_side;
  const auto ashlar = make_side(folder / "ashlar", documents);
  const auto sqlite = make_sqlite_side(folder / "sqlite.db", documents);
  std::cout << "ready" << '\n' << std::flush;
  std::string side;
  std::string call;
  for (int64_t times = 0, seed = 0; std::cin >> side >> call >> times >> seed;) {
    if (side != "ashlar" && side != "sqlite") fail("there is no side " + side);
    // SQLite skips these too, or its data would differ afterwards.
    const bool is_missing = language == "c" && (call == "get_many" || call == "feed");
    Side& database = side == "ashlar" ? *ashlar : *sqlite;
    const RandomIds ids(seed, documents.size());
    if (const auto result = is_missing ? std::nullopt : measure(database, call, times, ids)) {
      std::cout << result->cpu_ns << ' ' << result->checksum << '\n' << std::flush;
    } else {
      std::cout << "unsupported" << '\n' << std::flush;
    }
  }
}

}  // namespace

void fail(std::string_view message) {
  std::cerr << "callbench: " << message << '\n';
  std::exit(1);
}

std::string key_of(int64_t id) {
  std::string key = std::string(kPrefix).append(kKeyDigits, '0');
  for (auto digit = key.rbegin(); id > 0; id /= 10) *digit++ = static_cast<char>('0' + id % 10);
  return key;
}

int64_t id_of(std::string_view key) {
  return to_integer(key.substr(kPrefix.size()));
}

std::string email_of(int64_t id) {
  return "user" + std::to_string(id) + "@example.com";
}

std::string city_of(int64_t id) {
  return "city" + std::to_string(id % 100);
}

int64_t member_of(std::string_view json, std::string_view quoted_name) {
  return to_integer(digits_of(json, quoted_name));
}

std::string with_visits(std::string_view json, int64_t visits) {
  const std::string_view old = digits_of(json, R"("visits")");
  return std::string(json).replace(static_cast<std::size_t>(old.data() - json.data()), old.size(),
                                   std::to_string(visits));
}

}  // namespace callbench

int main(int argc, char** argv) {
  const std::string_view language = argc == 4 ? argv[1] : "";
  if (language != "structs" && language != "cpp" && language != "c")
    callbench::fail("usage: callbench structs|cpp|c FOLDER DOCUMENTS_FILE");
  callbench::run(language, argv[2], argv[3]);
}
