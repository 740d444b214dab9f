#include "tools/commands/server_data.h"

#include <fmt/format.h>

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/try.h"
#include "tools/format/json_lines.h"
#include "tools/format/text.h"
#include "tools/input/interrupt.h"
#include "tools/input/words.h"
#include "types/elements.h"
#include "types/function_libraries.h"
#include "types/server_keys.h"

namespace ashlar::tools {
namespace {

// A line of a collection ends with the element that brings it to this size.
constexpr std::size_t kCollectionLineBytes = std::size_t{64} << 10;
// Quotes, a comma, and a share of a score or an id.
constexpr std::size_t kSyntaxBytesPerText = 16;

Status not_shown(redis::Key key) {
  return {StatusCode::kWrongType,
          fmt::format("the result would lack the {}, which only ashlar-server reads; 'serverkeys' "
                      "lists such keys, an export as JSON Lines has them, and 'find' takes only "
                      "documents",
                      redis::key_text(key))};
}

Status write_line(const JsonLine& line, OutputFile& output) {
  if (interrupted()) return interrupted_error();
  ASHLAR_TRY(output.write(format_json_line(line)));
  return output.write("\n");
}

Status export_collection(const ServerKey& collection, JsonLine line, OutputFile& output) {
  CollectionPart& part = line.part.emplace();
  part.type = collection.type;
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
  ASHLAR_TRY_ASSIGN(part.history, collection.for_each_element(add));
  // All fields of a hash may have expired.
  if (part.elements.empty() && part.type != redis::KeyType::kStream) return {};
  part.has_more = false;
  return write_line(line, output);
}

Status export_key(const ServerKey& found, OutputFile& output) {
  const redis::Key key = found.key;
  JsonLine line;
  line.key = key.name;
  if (key.database != 0 || key.name.empty()) line.database = key.database;
  if (found.expires_at_ms != 0) line.expires_at_ms = found.expires_at_ms;
  if (found.type != redis::KeyType::kString)
    return export_collection(found, std::move(line), output);
  line.value = found.value;
  return write_line(line, output);
}

Status print_server_key(const Output& out, const ServerKey& found) {
  if (interrupted()) return interrupted_error();
  const redis::Key key = found.key;
  const uint64_t size = found.size;
  const std::string_view type = to_string(found.type);
  if (!out.json()) {
    out.line(fmt::format("{}\t{}\t{}\t{}", key.database, type, size, encode_argument(key.name)));
    return {};
  }
  out.json_line(fmt::format(R"({{"db": {}, "type": "{}", "size": {}, {})", key.database, type, size,
                            format_json_key(key.name).substr(1)));
  return {};
}

}  // namespace

Status export_server_keys(Backend& db, std::string_view prefix, OutputFile& output,
                          const std::function<void()>& on_key) {
  const auto visit = [&](const ServerKey& key) -> Result<bool> {
    ASHLAR_TRY(export_key(key, output));
    on_key();
    return true;
  };
  ASHLAR_TRY(db.for_each_server_key(prefix, Backend::Detail::kElements, visit));
  if (!prefix.empty()) return {};
  ASHLAR_TRY_ASSIGN(std::vector<std::string> codes, db.libraries());
  JsonLine line;
  line.is_library = true;
  for (std::string& code : codes) {
    line.value = std::move(code);
    ASHLAR_TRY(write_line(line, output));
  }
  return {};
}

void note_left_out_libraries(Session& session) {
  for (const std::string& code :
       session.backend().libraries().value_or(std::vector<std::string>())) {
    session.out().note(
        fmt::format("left out, the function library {}: only JSON Lines without --prefix keep it",
                    escape(redis::library_name_in(code))));
  }
}

void note_other_databases(Session& session, std::string_view from, std::string_view to) {
  if (!session.backend().has_other_databases(from, to)) return;
  session.out().note("note: this is database 0; 'serverkeys' lists the keys of databases 1 to 15");
}

Status require_only_entries(Session& session, std::string_view from, std::string_view to) {
  Status refusal;
  ASHLAR_TRY(session.backend().for_each_skipped_name(from, to, [&](std::string_view name) {
    refusal = not_shown({0, name});
    return false;
  }));
  note_other_databases(session, from, to);
  return refusal;
}

Status require_no_server_keys(Backend& db, std::string_view prefix) {
  return db.for_each_server_key(prefix, Backend::Detail::kSize, [](const ServerKey& found) {
    return Result<bool>(not_shown(found.key));
  });
}

Outcome list_server_keys(Session& session, const Arguments& arguments) {
  ASHLAR_TRY_ASSIGN(const uint64_t limit, arguments.count("--limit", UINT64_MAX));
  if (limit == 0) return false;
  uint64_t printed = 0;
  const auto print = [&](const ServerKey& key) -> Result<bool> {
    ASHLAR_TRY(print_server_key(session.out(), key));
    return ++printed < limit;
  };
  ASHLAR_TRY(session.backend().for_each_server_key(arguments.size() > 0 ? arguments[0] : "",
                                                   Backend::Detail::kSize, print));
  return printed > 0;
}

}  // namespace ashlar::tools
