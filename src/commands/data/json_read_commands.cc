// The JSON commands that only read.
#include <algorithm>
#include <functional>
#include <set>
#include <utility>

#include "commands/core/probes.h"
#include "commands/data/json_commands.h"
#include "commands/data/json_document.h"
#include "commands/data/json_output.h"
#include "document/json_members.h"
#include "document/json_order.h"
#include "document/json_text.h"

namespace ashlar::redis::json_commands {
namespace {

Status reply_null(const Call& call) {
  call.reply.null();
  return {};
}

Status reply_size(const Call& call, std::size_t size) {
  call.reply.integer(static_cast<int64_t>(size));
  return {};
}

// --- JSON.GET and JSON.MGET ---

// False, without a reply, if a legacy path selects nothing.
Result<bool> reply_selection(const Call& call, Document* document, const Path& path,
                             const Layout& layout, Budget* budget) {
  if (path.is_root() && path.is_legacy && layout.is_compact()) {
    ASHLAR_TRY(document->check());
    call.reply.bulk(document->text());
    return true;
  }
  TextWriter writer(layout, budget);
  if (path.is_root() && layout.is_compact()) {
    ASHLAR_TRY(document->check());
    JsonValue whole = JsonValue::unparsed(document->text());
    ASHLAR_TRY(writer.write(Matches{&whole}));
  } else {
    ASHLAR_TRY_ASSIGN(const Matches matches, document->find(path));
    if (path.is_legacy && matches.empty()) return false;
    ASHLAR_TRY(path.is_legacy ? writer.write(*matches.front()) : writer.write(matches));
  }
  call.reply.bulk(writer.text());
  return true;
}

// An object with a member for each path. One path with $ makes all values arrays.
Status reply_selections(const Call& call, Document* document, const std::vector<Path>& paths,
                        const Layout& layout, Budget* budget) {
  const bool is_legacy =
      std::all_of(paths.begin(), paths.end(), [](const Path& path) { return path.is_legacy; });
  ASHLAR_TRY(document->parse());
  std::set<std::string_view> written;
  TextWriter writer(layout, budget);
  writer.open('{');
  for (const Path& path : paths) {
    if (!written.insert(path.original).second) continue;
    ASHLAR_TRY_ASSIGN(const Matches matches, path.select(document->root(), budget));
    if (is_legacy && matches.empty()) return no_such_path(path.original);
    ASHLAR_TRY(writer.begin_member(path.original));
    ASHLAR_TRY(is_legacy ? writer.write(*matches.front()) : writer.write(matches));
  }
  ASHLAR_TRY(writer.close('}'));
  call.reply.bulk(writer.text());
  return {};
}

std::string_view* layout_option(std::string_view word, Layout* layout) {
  if (is_word(word, "indent")) return &layout->indent;
  if (is_word(word, "newline")) return &layout->newline;
  return is_word(word, "space") ? &layout->space : nullptr;
}

Status get(Call& call) {
  Budget budget(call.allowance());
  Layout layout;
  std::vector<Path> paths;
  for (std::size_t at = 2; at < call.args.size(); ++at) {
    if (std::string_view* const option = layout_option(call.args[at], &layout)) {
      if (++at == call.args.size()) return arity_error(call.command.name);
      *option = call.args[at];
    } else if (!is_word(call.args[at], "noescape")) {
      ASHLAR_TRY(budget.allocate(2 * sizeof(Path)));
      ASHLAR_TRY_ASSIGN(Path path, Path::parse(call.args[at], &budget));
      paths.push_back(std::move(path));
    }
  }
  if (paths.empty()) {
    ASHLAR_TRY_ASSIGN(paths.emplace_back(), Path::parse(".", &budget));
  }
  Document document(call.store, call.key(1), &budget);
  ASHLAR_TRY_ASSIGN(const bool exists, document.load());
  if (!exists) return reply_null(call);
  if (paths.size() > 1) return reply_selections(call, &document, paths, layout, &budget);
  ASHLAR_TRY_ASSIGN(const bool found, reply_selection(call, &document, paths[0], layout, &budget));
  return found ? Status() : no_such_path(paths[0].rooted);
}

Status get_many(Call& call) {
  Budget budget(call.allowance());
  ASHLAR_TRY_ASSIGN(const Path path, Path::parse(call.args.back(), &budget));
  call.reply.array(call.args.size() - 2);
  auto ahead = keys_ahead(call, call.args.subspan(1, call.args.size() - 2), true);
  for (std::size_t at = 1; at + 1 < call.args.size(); ++at) {
    ahead.next();
    const MemoryScope scope(call.allowance());
    Document document(call.store, call.key(at), &budget);
    Result<bool> found = document.load();
    if (found.value_or(false)) found = reply_selection(call, &document, path, {}, &budget);
    if (!found.ok() && !found.status().is(StatusCode::kWrongType)) return found.status();
    if (!found.value_or(false)) call.reply.null();
    ASHLAR_TRY(call.keep_going());
  }
  return {};
}

// --- Commands with one reply for each selected value ---

// What a command answers when there is no value to show. RedisJSON has no rule for these.
enum class Absence : unsigned char {
  kNull,
  kNothing,     // 0, or an empty array
  kNoKey,       // no_such_key()
  kNoPath,      // no_such_path()
  kNoSuchType,  // no_such_path(), naming the type
};

struct Inspection {
  // As type_name() gives it; empty: any. For a path with $, other values are answered with null.
  std::string_view type{};
  Absence without_key = Absence::kNoKey;
  // These three are for a legacy path.
  Absence legacy_without_key = Absence::kNull;
  Absence without_match = Absence::kNoPath;
  bool reports_found_type = true;
  std::size_t key_at = 1;  // the path follows
  std::size_t most_arguments = 3;
};

using Show = std::function<Status(const JsonValue& value, Budget* budget)>;

Status reply_absence(const Call& call, Absence absence, const Path& path, std::string_view type) {
  switch (absence) {
    case Absence::kNull:
      return reply_null(call);
    case Absence::kNothing:
      path.is_legacy ? call.reply.integer(0) : call.reply.array(0);
      return {};
    case Absence::kNoKey:
      return no_such_key();
    case Absence::kNoPath:
      return no_such_path(path.rooted);
    case Absence::kNoSuchType:
      break;
  }
  return no_such_path(path.rooted, "not an " + std::string(type));
}

Status inspect(const Call& call, const Inspection& how, const Show& show) {
  if (call.args.size() > how.most_arguments) return arity_error(call.command.name);
  Budget budget(call.allowance());
  ASHLAR_TRY_ASSIGN(const Path path, path_argument(call, how.key_at + 1, &budget));
  const auto absent = [&](Absence absence) { return reply_absence(call, absence, path, how.type); };
  const auto fits = [&](const JsonValue& value) {
    return how.type.empty() || type_name(value) == how.type;
  };
  Document document(call.store, call.key(how.key_at), &budget);
  ASHLAR_TRY_ASSIGN(const bool exists, document.load());
  if (!exists) return absent(path.is_legacy ? how.legacy_without_key : how.without_key);
  ASHLAR_TRY_ASSIGN(const Matches matches, document.find(path));
  if (path.is_legacy) {
    if (matches.empty()) return absent(how.without_match);
    if (fits(*matches.front())) return show(*matches.front(), &budget);
    return how.reports_found_type ? wrong_value_type(how.type, type_name(*matches.front()))
                                  : absent(Absence::kNoSuchType);
  }
  call.reply.array(matches.size());
  for (const JsonValue* match : matches) {
    ASHLAR_TRY(fits(*match) ? show(*match, &budget) : reply_null(call));
    ASHLAR_TRY(call.keep_going());
  }
  return {};
}

Status value_type(Call& call) {
  if (call.reply.is_resp3()) call.reply.array(1);
  return inspect(call, {.without_key = Absence::kNull, .without_match = Absence::kNull},
                 [&](const JsonValue& value, Budget*) {
                   call.reply.bulk(type_name(value));
                   return Status();
                 });
}

Status string_length(Call& call) {
  return inspect(call, {.type = "string"}, [&](const JsonValue& value, Budget*) {
    return reply_size(call, value.as_text().size());
  });
}

Status array_length(Call& call) {
  return inspect(
      call, {.type = "array", .reports_found_type = false},
      [&](const JsonValue& value, Budget*) { return reply_size(call, value.as_array().size()); });
}

Status object_length(Call& call) {
  return inspect(
      call,
      {.type = "object", .without_key = Absence::kNoSuchType, .without_match = Absence::kNull},
      [&](const JsonValue& value, Budget*) { return reply_size(call, value.as_object().size()); });
}

Status object_names(Call& call) {
  return inspect(call,
                 {.type = "object", .without_match = Absence::kNull, .reports_found_type = false},
                 [&](const JsonValue& value, Budget* budget) {
                   call.reply.array(value.as_object().size());
                   for (const auto& member : value.as_object()) call.reply.bulk(member.name);
                   return budget->spend(value.as_object().size());
                 });
}

Status structure(Call& call) {
  return inspect(call, {.without_key = Absence::kNull},
                 [&](const JsonValue& value, Budget* budget) {
                   reply_structure(value, &call.reply);
                   return pay_for_walk(value, budget);
                 });
}

Status stored_size(Call& call) {
  constexpr Inspection kHow{.without_key = Absence::kNothing,
                            .legacy_without_key = Absence::kNothing,
                            .key_at = 2,
                            .most_arguments = 4};
  return inspect(call, kHow, [&](const JsonValue& value, Budget* budget) {
    ASHLAR_TRY(pay_for_walk(value, budget));
    return reply_size(call, to_json(value, KeptSpelling::kAll).size());
  });
}

// Unlike in filters, an integer differs from a number with a fraction or an exponent.
bool is_same_value(const JsonValue& a, const JsonValue& b) {
  if (a.kind() != b.kind()) return false;
  if (a.kind() == JsonValue::Kind::kBigNumber) return a.as_text() == b.as_text();
  if (a.is_array()) return std::ranges::equal(a.as_array(), b.as_array(), is_same_value);
  if (!a.is_object()) return compare_json(a, b, TimeOrder::kText) == 0;
  return a.as_object().size() == b.as_object().size() &&
         std::ranges::equal(sorted_members(a.as_object()), sorted_members(b.as_object()),
                            [](const JsonValue::Member* x, const JsonValue::Member* y) {
                              return x->name == y->name && is_same_value(x->value, y->value);
                            });
}

// `stop` is exclusive, and 0 means the end. A start beyond the end means the last element.
Result<int64_t> index_of(const JsonValue& wanted, const JsonValue::Array& elements, int64_t start,
                         int64_t stop, Budget* budget) {
  const auto size = static_cast<int64_t>(elements.size());
  const int64_t first = std::max<int64_t>(0, start < 0 ? start + size : std::min(start, size - 1));
  const int64_t end = stop <= 0 ? stop + size : std::min(stop, size);
  for (int64_t index = first; index < end; ++index) {
    const JsonValue& element = elements[static_cast<std::size_t>(index)];
    ASHLAR_TRY(pay_for_walk(element, budget));
    if (is_same_value(element, wanted)) return index;
  }
  return -1;
}

Status array_index(Call& call) {
  Budget argument_budget(call.allowance());
  ASHLAR_TRY_ASSIGN(const JsonValue wanted, value_argument(call.args[3], &argument_budget));
  const auto bound = [&](std::size_t at) {
    return at < call.args.size() ? integer_argument(call.args[at]) : Result<int64_t>(0);
  };
  ASHLAR_TRY_ASSIGN(const int64_t start, bound(4));
  ASHLAR_TRY_ASSIGN(const int64_t stop, bound(5));
  constexpr Inspection kHow{.type = "array",
                            .without_key = Absence::kNoPath,
                            .legacy_without_key = Absence::kNoPath,
                            .most_arguments = 6};
  return inspect(call, kHow, [&](const JsonValue& value, Budget* budget) -> Status {
    ASHLAR_TRY_ASSIGN(const int64_t index, index_of(wanted, value.as_array(), start, stop, budget));
    call.reply.integer(index);
    return {};
  });
}

}  // namespace

std::vector<CommandSpec> read_specs() {
  return {
      {"json.get", -2, kRead, "@json", key_at(1, use::kRead), get,
       "Returns the values at paths as JSON text."},
      {"json.mget", -3, kRead, "@json", key_range(1, -2, use::kRead), get_many,
       "Returns the values at a path in several keys."},
      {"json.type", -2, kRead, "@json", key_at(1, use::kRead), value_type,
       "Returns the types of the values at a path."},
      {"json.strlen", -2, kRead, "@json", key_at(1, use::kRead), string_length,
       "Returns the lengths of the strings at a path, in bytes."},
      {"json.arrlen", -2, kRead, "@json", key_at(1, use::kRead), array_length,
       "Returns the lengths of the arrays at a path."},
      {"json.arrindex", -4, kRead, "@json", key_at(1, use::kRead), array_index,
       "Finds a value in the arrays at a path."},
      {"json.objlen", -2, kRead, "@json", key_at(1, use::kRead), object_length,
       "Counts the members of the objects at a path."},
      {"json.objkeys", -2, kRead, "@json", key_at(1, use::kRead), object_names,
       "Returns the member names of the objects at a path."},
      {"json.resp", -2, kRead, "@json", key_at(1, use::kRead), structure,
       "Returns the values at a path as values of the protocol."},
      {"json.debug|memory", -3, kRead, "@json", key_at(2, use::kRead), stored_size,
       "Returns the sizes of the values at a path as compact JSON text."},
  };
}

}  // namespace ashlar::redis::json_commands
