// The documents of the JSON commands: plain strings that parse as JSON.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "commands/core/call.h"
#include "commands/data/json_selection.h"
#include "document/json_reader.h"

namespace ashlar::redis::json_commands {

// About how much memory a parsed value takes.
std::size_t memory_of(const JsonValue& value);
// Spends the steps for visiting all of a value.
Status pay_for_walk(const JsonValue& value, Budget* budget);
// As JSON.TYPE answers.
std::string_view type_name(const JsonValue& value);

// A client's JSON text without white space and optional escapes. Numbers keep their text.
Result<std::string> compact_argument(std::string_view text, Budget* budget);
Result<JsonValue> value_argument(std::string_view text, Budget* budget);

// RedisJSON's errors.
Status no_such_key();
// `or_else` may be empty: "Path '$.a' does not exist or not an array".
Status no_such_path(std::string_view path, std::string_view or_else = {});
Status wrong_value_type(std::string_view expected, std::string_view found);

// The value of one key. A stored string that is not JSON gives kWrongType when it is first checked
// or parsed.
//
// Ownership: the store, the key's name and the budget must outlive it. It cannot be moved, because
//            parsed values refer to its text.
class Document {
 public:
  Document(Store& store, Key key, Budget* budget) : store_(store), key_(key), budget_(budget) {}
  Document(const Document&) = delete;
  Document& operator=(const Document&) = delete;

  // False if the key is absent.
  Result<bool> load();
  const std::string& text() const { return object_.value; }
  // Builds no values.
  Status check() const;
  // Parses what the path may select, by default everything. The rest is only checked.
  Status parse(const Path& path = {});
  // Parses what the path may select, and selects. If the path begins with the names of an existing
  // member, root() has only that member and its parents, and only the member's value may change.
  Result<Matches> find(const Path& path);
  JsonValue* root() { return &root_; }

  // These keep the expiry time.
  Status save();
  Status replace(std::string_view json);

 private:
  // False if the document has no such member.
  Result<bool> parse_member(const WantedParts::Node& wanted);
  std::string changed_text() const;

  Store& store_;
  const Key key_;
  Budget* const budget_;
  Object object_;
  JsonValue root_;
  JsonValue* member_ = nullptr;  // in root_, after parse_member()
  LocatedMember located_;
};

// Gives back what was charged during its life, for commands that take one key after another.
class MemoryScope {
 public:
  explicit MemoryScope(Allowance& allowance)
      : allowance_(allowance), before_(allowance.memory_used()) {}
  ~MemoryScope() { allowance_.restore_memory_used(before_); }
  MemoryScope(const MemoryScope&) = delete;
  MemoryScope& operator=(const MemoryScope&) = delete;

 private:
  Allowance& allowance_;
  const std::size_t before_;
};

// The path at a position of the arguments; the legacy root if they end before it.
Result<Path> path_argument(const Call& call, std::size_t position, Budget* budget);

}  // namespace ashlar::redis::json_commands
