#include "tools/import/rdb_source.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <optional>
#include <string>
#include <utility>

#include "base/hex.h"
#include "base/limits.h"
#include "base/try.h"
#include "tools/format/units.h"
#include "tools/import/aof_files.h"
#include "tools/import/left_out.h"
#include "tools/input/interrupt.h"
#include "types/rdb_value.h"
#include "types/server_keys.h"

namespace ashlar::tools {
namespace rdb_source {
namespace {

namespace rdb = redis::rdb;

constexpr std::size_t kPartBytes = std::size_t{1} << 20;
constexpr unsigned kFirstVersionWithChecksum = 5;
// `redis-cli --rdb -` cannot remove the random mark that ends a diskless transfer.
constexpr std::size_t kTransferMarkBytes = 40;

// The records of a file other than keys. Their first bytes are above those of all types.
enum Opcode : unsigned char {
  kFirstOpcode = 240,
  kSlotSizes = 244,
  kFunctionLibrary = redis::rdb::kLibraryOpcode,
  kModuleData = 247,
  kIdleTime = 248,
  kFrequency = 249,
  kProperty = 250,
  kDatabaseSizes = 251,
  kExpiryInMilliseconds = 252,
  kExpiryInSeconds = 253,
  kDatabase = 254,
  kEndOfFile = 255,
};

std::optional<unsigned> version_in(std::string_view header) {
  for (const std::string_view magic : {"REDIS0", "VALKEY0"}) {
    if (header.size() < kRdbHeaderBytes || !header.starts_with(magic)) continue;
    unsigned version = 0;
    const char* const end = header.data() + kRdbHeaderBytes;
    if (std::from_chars(header.data() + magic.size(), end, version).ptr == end) return version;
  }
  return std::nullopt;
}

rdb::Input::NextChunk chunks_of(ReadBuffer& buffer) {
  return [&buffer]() -> Result<std::string_view> {
    if (interrupted()) return interrupted_error();
    ASHLAR_TRY(buffer.fill(1));
    const std::string_view chunk = buffer.view();
    buffer.consume(chunk.size());
    return chunk;
  };
}

// One reading of the file.
class RdbSource final : public EntrySource {
 public:
  RdbSource(std::shared_ptr<TextInput> file, std::string key_prefix)
      : file_(std::move(file)),
        key_prefix_(std::move(key_prefix)),
        input_(chunks_of(file_->buffer()), kMaximumValueBytes),
        version_(version_in(input_.bytes(kRdbHeaderBytes)).value_or(0)) {}

  Result<bool> next(SourceEntry* read) override {
    *read = {};
    if (!has_element_ && !find_key()) {
      if (input_.ok()) read_trailer();
      return input_.ok() ? Result<bool>(false) : failure();
    }
    read->entry = entry_;
    read->entry.value = std::move(value_.text);
    if (value_.elements) read_part(&read->entry.part.emplace());
    return input_.ok() ? Result<bool>(true) : failure();
  }

  bool makes_keys() const override { return false; }
  bool has_distinct_keys() const override { return true; }
  bool leave_out(redis::Key key, const Status& problem) override {
    left_out_.add_refused_key(key, problem);
    if (key == current_key()) skip_elements();
    return true;
  }
  const LeftOut* left_out() const override { return &left_out_; }
  // Whether an AOF has later writes than the dump in that file. For the end of the reading.
  bool is_outdated(const std::string& path) const {
    return is_aof_base_ || has_newer_aof(path, saved_at_s_);
  }
  bool has_checksum() const { return has_checksum_; }

 private:
  redis::Key current_key() const { return {entry_.database.value_or(0), entry_.key}; }

  Status failure() const {
    const Status& status = input_.status();
    if (status.is(StatusCode::kAborted) || status.is(StatusCode::kIoError)) return status;
    const std::string place = is_in_key_ ? ", in " + redis::key_text(current_key()) : "";
    return Status::invalid_argument(
        fmt::format("{}, byte {}{}: {}", file_->name(), input_.offset(), place, status.message()));
  }

  void skip_elements() {
    while (has_element_) has_element_ = value_.elements->next(&element_);
  }

  void read_part(CollectionPart* part) {
    part->type = value_.type;
    part->offset = offset_;
    for (std::size_t bytes = 0; has_element_ && bytes < kPartBytes;) {
      bytes += sizeof element_;
      for (const std::string& text : element_.texts) bytes += sizeof(std::string) + text.size();
      part->elements.push_back(std::move(element_));
      has_element_ = value_.elements->next(&element_);
    }
    offset_ += part->elements.size();
    part->has_more = has_element_;
    if (!has_element_) part->history = value_.elements->history();
  }

  // Reads up to the first element of the next key that can be imported, or a library. False at
  // the end.
  bool find_key() {
    std::optional<uint64_t> expires_at_ms;
    while (input_.ok()) {
      is_in_key_ = false;
      entry_.is_library = false;
      const unsigned char first = input_.byte();
      if (first == kEndOfFile || !input_.ok()) break;
      if (first == kExpiryInMilliseconds) {
        const auto at_ms = static_cast<int64_t>(input_.little_endian(8));
        expires_at_ms = static_cast<uint64_t>(std::max<int64_t>(at_ms, 0));
      } else if (first == kExpiryInSeconds) {
        expires_at_ms = input_.little_endian(4) * 1000;
      } else if (first == kFunctionLibrary) {
        entry_.is_library = true;
        value_ = {redis::KeyType::kString, input_.string()};
        return true;
      } else if (first >= kFirstOpcode) {
        read_record(first);
      } else if (open_key(static_cast<rdb::Type>(first), std::exchange(expires_at_ms, {}))) {
        return true;
      }
    }
    return false;
  }

  void read_record(unsigned char opcode) {
    if (opcode == kDatabase) {
      entry_.database = static_cast<int>(std::min<uint64_t>(input_.length(), INT32_MAX));
    } else if (opcode == kIdleTime || opcode == kDatabaseSizes || opcode == kSlotSizes) {
      const int numbers = opcode == kIdleTime ? 1 : (opcode == kDatabaseSizes ? 2 : 3);
      for (int i = 0; i < numbers; ++i) input_.length();
    } else if (opcode == kFrequency) {
      input_.byte();
    } else if (opcode == kProperty) {
      const std::string name = input_.string();
      const std::string value = input_.string();
      if (name == "ctime") saved_at_s_ = parse_integer(value).value_or(0);
      if (value == "1" && (name == "aof-base" || name == "aof-preamble")) is_aof_base_ = true;
    } else if (opcode == kModuleData) {
      left_out_.add_other("data of modules outside keys, such as search indexes",
                          rdb::skip_module_data(input_));
    } else {
      input_.fail(fmt::format("the record {} of RDB version {} is unknown", opcode, version_));
    }
  }

  // False if the key is left out.
  bool open_key(rdb::Type type, std::optional<uint64_t> expires_at_ms) {
    entry_.key = key_prefix_ + input_.string();
    entry_.database = entry_.database.value_or(0);
    entry_.expires_at_ms = expires_at_ms;
    is_in_key_ = input_.ok();
    value_ = rdb::read_value(input_, type, version_);
    has_element_ = value_.elements && value_.elements->next(&element_);
    offset_ = 0;
    const redis::Key key = current_key();
    if (value_.type == redis::KeyType::kNone) {
      left_out_.add_key("keys of the type " + value_.text, key);
    } else if (key.database >= redis::kDatabaseCount) {
      left_out_.add_keys("keys in databases above 15", "database " + std::to_string(key.database),
                         1);
    } else if (key.name.size() > kMaximumKeyBytes) {
      left_out_.add_key("keys whose names exceed 64 KiB", key);
    } else {
      // Redis, too, passes over a collection without elements.
      return has_element_ || !value_.elements || value_.type == redis::KeyType::kStream;
    }
    skip_elements();
    return false;
  }

  void read_trailer() {
    const uint64_t computed = input_.checksum();
    const uint64_t stored = version_ >= kFirstVersionWithChecksum ? input_.little_endian(8) : 0;
    has_checksum_ = stored != 0;
    if (has_checksum_ && stored != computed)
      input_.fail("the checksum is wrong; the file is damaged");
    std::string rest;
    while (rest.size() <= kTransferMarkBytes && !input_.is_at_end()) rest += input_.bytes(1);
    const bool is_mark = rest.size() == kTransferMarkBytes &&
                         rest.find_first_not_of(kHexadecimalDigits) == std::string::npos;
    if (rest.empty() || is_mark) return;
    input_.fail(is_aof_base_ || rest.starts_with('*')
                    ? fmt::format("commands follow the dump, as in an AOF; {}", kAofAdvice)
                    : "bytes follow the end of the dump");
  }

  const std::shared_ptr<TextInput> file_;
  const std::string key_prefix_;
  rdb::Input input_;
  const unsigned version_;
  LeftOut left_out_;
  bool has_checksum_ = false;
  bool is_aof_base_ = false;
  int64_t saved_at_s_ = 0;

  bool is_in_key_ = false;
  JsonLine entry_;  // without its content
  rdb::Value value_;
  uint64_t offset_ = 0;
  bool has_element_ = false;
  redis::Element element_;  // the next one
};

// Returns whether the file has a checksum.
Result<bool> check_whole(const std::shared_ptr<TextInput>& file) {
  RdbSource source(file, "");
  SourceEntry read;
  for (bool has_more = true; has_more;) {
    ASHLAR_TRY_ASSIGN(has_more, source.next(&read));
  }
  if (!source.is_outdated(file->name())) return source.has_checksum();
  return Status::invalid_argument(
      fmt::format("{} is part of a Redis AOF or lies beside a newer one, so it lacks the later "
                  "writes; {}. To import a dump as it is, copy it to another folder",
                  file->name(), kAofAdvice));
}

}  // namespace
}  // namespace rdb_source

bool starts_like_rdb(std::string_view bytes) {
  return rdb_source::version_in(bytes).has_value();
}

Result<std::unique_ptr<EntrySource>> open_rdb_source(std::unique_ptr<TextInput> input,
                                                     const SourceOptions& options,
                                                     const OnNote& on_note) {
  const std::shared_ptr<TextInput> file = std::move(input);
  if (!options.key_field.empty() || options.numbers_keys) {
    return Status::invalid_argument("--key and --number do not apply to a Redis dump");
  }
  ASHLAR_TRY(file->allow_rewind());
  const Result<bool> has_checksum = rdb_source::check_whole(file);
  if (!has_checksum.ok()) {
    const Status& failure = has_checksum.status();
    return Status(failure.code(), fmt::format("{}; nothing was imported", failure.message()));
  }
  if (!*has_checksum) on_note("note: the dump has no checksum, so damage may go unnoticed");
  ASHLAR_TRY(file->rewind());
  return {std::make_unique<rdb_source::RdbSource>(file, options.key_prefix)};
}

}  // namespace ashlar::tools
