#include "tools/commands/server_data.h"

#include <fmt/format.h>

#include <optional>
#include <utility>

#include "api/database_internals.h"
#include "base/key_prefix.h"
#include "base/try.h"
#include "tools/io/interrupt.h"
#include "tools/io/json_lines.h"
#include "tools/io/words.h"
#include "txn/transaction_state.h"
#include "types/elements.h"
#include "types/server_keys.h"

namespace ashlar::tools {
namespace {

// A line of a collection ends with the element that brings it to this size.
constexpr std::size_t kCollectionLineBytes = std::size_t{64} << 10;
// Quotes, a comma, and a share of a score or an id.
constexpr std::size_t kSyntaxBytesPerText = 16;
constexpr uint64_t kKeysSearchedForNote = 100'000;

using UseStore = std::function<Status(redis::Store& store)>;

// Reads `transaction`, or if that is null the newest commit.
Status with_store(const Database& db, TransactionState* transaction, const UseStore& use) {
  std::optional<TransactionState> own;
  if (transaction == nullptr) {
    transaction =
        &own.emplace(DatabaseInternals::engine(db), TransactionOptions{.read_only = true});
  }
  redis::CollectionIds unused_ids(0);
  redis::Store store(*transaction, unused_ids);
  return use(store);
}

// Calls visit(store, key) until it returns false. Damage is reported with the key.
using VisitStoredKey = std::function<Result<bool>(redis::Store& store, redis::Key key)>;
Status for_each_key_with(const Database& db, std::string_view prefix, const VisitStoredKey& visit) {
  return with_store(db, DatabaseInternals::bound_transaction(db), [&](redis::Store& store) {
    const auto visit_key = [&](redis::Key key) -> Result<bool> {
      if (interrupted()) return interrupted_error();
      Result<bool> goes_on = visit(store, key);
      if (!goes_on.status().is(StatusCode::kCorruption)) return goes_on;
      return Status::corruption(
          fmt::format("{}: {}", redis::key_text(key), goes_on.status().message()));
    };
    return redis::for_each_server_key(store, prefix, end_of_prefix(prefix), visit_key);
  });
}

Status write_line(const JsonLine& line, OutputFile& output) {
  if (interrupted()) return interrupted_error();
  ASHLAR_TRY(output.write(format_json_line(line)));
  return output.write("\n");
}

Status export_collection(redis::Collection collection, JsonLine line, OutputFile& output) {
  CollectionPart& part = line.part.emplace();
  part.type = collection.type();
  part.has_more = true;
  std::size_t bytes = 0;
  const auto add = [&](const redis::Element& element) -> Status {
    if (bytes >= kCollectionLineBytes) {
      ASHLAR_TRY(write_line(line, output));
      part.offset += part.elements.size();
      part.elements.clear();
      bytes = 0;
    }
    part.elements.push_back(element);
    for (const std::string& text : element.texts) bytes += text.size() + kSyntaxBytesPerText;
    return {};
  };
  ASHLAR_TRY_ASSIGN(part.history, redis::for_each_element(std::move(collection), add));
  part.has_more = false;
  return write_line(line, output);
}

Status export_key(redis::Store& store, redis::Key key, OutputFile& output) {
  redis::Object object;
  ASHLAR_TRY(store.load(key, &object));
  JsonLine line;
  line.key = key.name;
  if (key.database != 0 || key.name.empty()) line.database = key.database;
  if (object.expires_at_ms != 0) line.expires_at_ms = object.expires_at_ms;
  if (object.type == redis::KeyType::kString) {
    line.value = std::move(object.value);
    return write_line(line, output);
  }
  ASHLAR_TRY_ASSIGN(redis::Collection collection, redis::Collection::open(store, key, object));
  return export_collection(std::move(collection), std::move(line), output);
}

Status print_server_key(const Output& out, redis::Store& store, redis::Key key) {
  redis::Object object;
  ASHLAR_TRY(store.load(key, &object));
  uint64_t size = object.value.size();
  if (object.type != redis::KeyType::kString) {
    ASHLAR_TRY_ASSIGN(const auto collection, redis::Collection::open(store, key, object));
    size = collection.size();
  }
  const std::string_view type = to_string(object.type);
  if (!out.json()) {
    out.line(fmt::format("{}\t{}\t{}\t{}", key.database, type, size, encode_argument(key.name)));
    return {};
  }
  out.json_line(fmt::format(R"({{"db": {}, "type": "{}", "size": {}, {})", key.database, type, size,
                            format_json_key(key.name).substr(1)));
  return {};
}

}  // namespace

// It searches even without has_collection_format(): beside a live server, a read-only view may have
// read the manifest before the first collection, and the log after it.
Status export_server_keys(const Database& db, std::string_view prefix, OutputFile& output,
                          const std::function<void()>& on_key) {
  return for_each_key_with(db, prefix, [&](redis::Store& store, redis::Key key) -> Result<bool> {
    ASHLAR_TRY(export_key(store, key, output));
    on_key();
    return true;
  });
}

void note_server_keys(Session& session, std::string_view from, std::string_view to) {
  if (!DatabaseInternals::engine(session.db()).has_collection_format()) return;
  bool found = false;
  // Not in the session's transaction, whose reads would grow by the search.
  const Status searched = with_store(session.db(), nullptr, [&](redis::Store& store) {
    store.allowance() = redis::Allowance(kKeysSearchedForNote);
    return redis::for_each_server_key(store, from, to, [&](redis::Key) {
      found = true;
      return false;
    });
  });
  if (!found && !searched.is(StatusCode::kBusy)) return;
  session.out().note(
      "note: ashlar-server's collections and its databases 1 to 15 are not shown; "
      "'serverkeys' lists them");
}

Outcome list_server_keys(Session& session, const Arguments& arguments) {
  ASHLAR_TRY_ASSIGN(const uint64_t limit, arguments.count("--limit", UINT64_MAX));
  if (limit == 0) return false;
  uint64_t printed = 0;
  const auto print = [&](redis::Store& store, redis::Key key) -> Result<bool> {
    ASHLAR_TRY(print_server_key(session.out(), store, key));
    return ++printed < limit;
  };
  ASHLAR_TRY(for_each_key_with(session.db(), arguments.size() > 0 ? arguments[0] : "", print));
  return printed > 0;
}

}  // namespace ashlar::tools
