// The body of a DUMP payload, or a dump file. What RESTORE accepts is sound and is dumped as a
// payload that restores to the same. A file that passes its check is read to its end.
#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>

#include "base/check.h"
#include "base/checksum.h"
#include "base/coding.h"
#include "db/engine.h"
#include "env/sim/sim_env.h"
#include "fuzz.h"
#include "tools/import/open_source.h"
#include "tools/import/rdb_source.h"
#include "txn/transaction_state.h"
#include "types/rdb_format.h"
#include "types/rdb_payload.h"

namespace ashlar::rdb_fuzz {
namespace {

namespace rdb = redis::rdb;

void check_file(std::string_view file) {
  std::size_t offset = 0;
  tools::RawInput raw;
  raw.read = [&](char* to, std::size_t bytes) -> Result<std::size_t> {
    const std::size_t copied = file.copy(to, std::min(bytes, 1 + offset % 37), offset);
    offset += copied;
    return copied;
  };
  raw.rewind = [&] {
    offset = 0;
    return Status();
  };
  const auto source = tools::open_source(raw, {}, [](const std::string&) {});
  ASHLAR_CHECK(source.ok() || source.status().is(StatusCode::kInvalidArgument));
  for (tools::SourceEntry read; source.ok() && (*source)->next(&read).value();) {
    ASHLAR_CHECK(read.problem.ok() && read.entry.database < redis::kDatabaseCount);
  }
}

std::string dumped(redis::Store& store, redis::Key key) {
  redis::Object object;
  ASHLAR_CHECK(store.load(key, &object).ok());
  return object.exists() ? rdb::dump_payload(store, key, object).value() : "";
}

void check_payload(Engine& engine, std::string_view body, unsigned version) {
  TransactionState transaction(engine, {});
  redis::CollectionIds ids(1);
  redis::Store store(transaction, ids);
  store.allowance() = redis::Allowance(100'000, std::size_t{1} << 20);
  std::string payload(body);
  append_fixed(&payload, static_cast<uint16_t>(version));
  append_fixed(&payload, crc64(payload));
  ASHLAR_CHECK(rdb::payload_version(payload) == version);
  if (const auto codes = rdb::read_libraries(payload, std::size_t{1} << 20); codes.ok()) {
    redis::Allowance unlimited;
    const auto again = rdb::dump_libraries({codes->begin(), codes->end()}, &unlimited);
    ASHLAR_CHECK(rdb::read_libraries(again.value(), std::size_t{1} << 20).value() == *codes);
  }
  if (!rdb::restore_payload(store, {0, "a"}, payload, version, 0).ok()) return;
  store.allowance() = redis::Allowance();
  const std::string first = dumped(store, {0, "a"});
  if (first.empty()) return;
  const unsigned first_version = rdb::payload_version(first).value_or(0);
  ASHLAR_CHECK(rdb::restore_payload(store, {0, "b"}, first, first_version, 0).ok());
  ASHLAR_CHECK(dumped(store, {0, "b"}).size() == first.size());
}

}  // namespace
}  // namespace ashlar::rdb_fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace ashlar;
  const std::string_view bytes = fuzz_input(data, size);
  if (tools::starts_like_rdb(bytes)) {
    rdb_fuzz::check_file(bytes);
    return 0;
  }
  static SimEnv disk(1);
  static const std::unique_ptr<Engine> engine =
      Engine::open("/db", {.memory_budget = std::size_t{64} << 20, .env = &disk}).value();
  for (const unsigned version : {redis::rdb::kRedis88Version, redis::rdb::kValkey9Version}) {
    rdb_fuzz::check_payload(*engine, bytes, version);
  }
  return 0;
}
