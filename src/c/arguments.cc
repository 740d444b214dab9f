#include "c/arguments.h"

#include <array>

#include "base/limits.h"
#include "base/try.h"

namespace ashlar::c {
namespace {

template <typename Given>
Logger logger_of(const Given& given) {
  if (given.log == nullptr) return {};
  return [log = given.log, context = given.log_context](LogLevel level, std::string_view message) {
    log(context, static_cast<int>(level), message.data(), message.size());
  };
}

}  // namespace

Status null_argument(const char* name) {
  return Status::invalid_argument(std::string(name) + " is NULL");
}

Status check_process(const Registration& handle) {
  if (!handle.is_inherited()) return {};
  return Status::invalid_argument("the handle was opened before fork(); open it in this process");
}

Result<Database*> use(ashlar_db* db) {
  if (db == nullptr) return null_argument("db");
  if (db->is_inherited()) {
    return Status::invalid_argument(
        "the database was opened before fork(); open it in this process");
  }
  return db->database.get();
}

Result<Transaction*> use(ashlar_txn* txn) {
  if (txn == nullptr) return null_argument("txn");
  ASHLAR_TRY(check_process(txn->registration));
  if (!txn->transaction->is_open()) return Status::invalid_argument("the transaction has ended");
  return txn->transaction.get();
}

Result<std::reference_wrapper<const Batch>> use(const ashlar_batch* batch) {
  if (batch == nullptr) return null_argument("batch");
  if (batch->failure == ASHLAR_OK) return std::cref(batch->writes);
  return Status(static_cast<StatusCode>(batch->failure),
                "an earlier write could not be added to the batch; clear it and start again");
}

Result<std::string_view> bytes(const void* data, std::size_t size, const char* name) {
  if (size == 0) return std::string_view("");
  if (data == nullptr) return null_argument(name);
  if (size > kMaximumValueBytes) {
    return Status::too_large(std::string(name) + " has " + std::to_string(size) + " bytes");
  }
  return std::string_view(static_cast<const char*>(data), size);
}

Result<std::optional<std::string_view>> optional_bytes(const void* data, std::size_t size,
                                                       const char* name) {
  if (data == nullptr && size == 0) return std::optional<std::string_view>();
  ASHLAR_TRY_ASSIGN(const std::string_view view, bytes(data, size, name));
  return std::optional(view);
}

Result<std::string_view> text(const char* data, const char* name) {
  if (data == nullptr) return null_argument(name);
  return std::string_view(data);
}

std::string_view optional_text(const char* data) {
  return data != nullptr ? data : "";
}

Status check_constant(int value, int last, const char* name) {
  if (value >= 0 && value <= last) return {};
  return Status::invalid_argument(std::to_string(value) + " is not a valid " + name);
}

Result<std::optional<Durability>> durability(int value) {
  ASHLAR_TRY(check_constant(value, ASHLAR_DURABILITY_PROCESS, "durability"));
  if (value == ASHLAR_DURABILITY_DEFAULT) return std::optional<Durability>();
  return std::optional(value == ASHLAR_DURABILITY_DISK ? Durability::kDisk : Durability::kProcess);
}

Result<std::chrono::milliseconds> duration(int64_t ms, const char* name) {
  if (ms < 0) return Status::invalid_argument(std::string(name) + " is negative");
  return std::chrono::milliseconds(ms);
}

Result<std::vector<IndexField>> index_fields(const ashlar_field* fields, std::size_t count,
                                             const char* name) {
  ASHLAR_TRY_ASSIGN(const auto given, array(fields, count, name));
  std::vector<IndexField> converted;
  for (const ashlar_field& field : given) {
    if (field.path == nullptr) return null_argument("the path of a field");
    converted.emplace_back(field.path).descending = field.descending;
  }
  return converted;
}

static_assert(ASHLAR_LOG_ERROR == static_cast<int>(LogLevel::kError));

Result<Options> open_options(const ashlar_options& given) {
  static constexpr std::array kCompressions{Compression::kLz4, Compression::kNone,
                                            Compression::kLz4, Compression::kSnappy,
                                            Compression::kZstd};
  Options options;
  if (given.memory_budget != 0) options.memory_budget = given.memory_budget;
  ASHLAR_TRY_ASSIGN(const auto chosen, durability(given.durability));
  options.durability = chosen.value_or(options.durability);
  ASHLAR_TRY(check_constant(given.compression, ASHLAR_COMPRESSION_ZSTD, "compression"));
  options.compression = kCompressions[given.compression];
  options.create_if_missing = !given.must_exist;
  options.read_only = given.read_only;
  ASHLAR_TRY_ASSIGN(options.lock_wait, duration(given.lock_wait_ms, "lock_wait_ms"));
  options.log_retention = given.log_retention;
  options.log_archive = optional_text(given.log_archive);
  options.logger = logger_of(given);
  return options;
}

Database::MemoryOptions memory_options(const ashlar_memory_options& given) {
  Database::MemoryOptions options;
  if (given.size_limit != 0) options.size_limit = given.size_limit;
  if (given.memory_budget != 0) options.memory_budget = given.memory_budget;
  options.logger = logger_of(given);
  return options;
}

Result<ReadOptions> read_options(const ashlar_snapshot* snapshot) {
  return ReadOptions{snapshot_of(snapshot)};
}

Result<WriteOptions> write_options(const ashlar_write_options* options) {
  WriteOptions converted;
  if (options == nullptr) return converted;
  ASHLAR_TRY_ASSIGN(converted.durability, durability(options->durability));
  ASHLAR_TRY_ASSIGN(converted.ttl, duration(options->ttl_ms, "ttl_ms"));
  return converted;
}

}  // namespace ashlar::c
