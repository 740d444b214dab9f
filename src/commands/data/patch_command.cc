// ASH.PATCH: changes one document with the library's updates.
#include <functional>
#include <memory>
#include <utility>

#include "api/database_internals.h"
#include "api/document_calls.h"
#include "commands/core/command_table.h"
#include "commands/core/key_events.h"
#include "commands/core/session.h"
#include "commands/data/deadlines.h"
#include "commands/data/query_commands.h"

namespace ashlar::redis::query_commands {
namespace {

// A value takes about 50 bytes when it is parsed, and can be written in two.
constexpr std::size_t kMemoryPerPatchByte = 32;

Result<DocumentPatch> parse_patch(const Call& call) {
  Update update;
  if (!call.args[2].empty()) update.operators(call.args[2]);
  int64_t deadline_ms = 0;
  for (Arguments left = call.args.subspan(3); !left.empty();) {
    std::size_t count = 1;
    if (is_word(left[0], "upsert")) {
      update.upsert();
    } else if (is_word(left[0], "px") && left.size() >= 2) {
      count = 2;
      ASHLAR_TRY_ASSIGN(deadline_ms, deadline_argument(call, left[1], kMillisecondsFromNow, 1));
    } else if (is_word(left[0], "change") && left.size() >= 4) {
      count = 4;
      ASHLAR_TRY_ASSIGN(const int64_t kind,
                        integer_argument(left[1], 0, static_cast<int64_t>(Update::Kind::kOperators),
                                         "ERR unknown kind of change"));
      DatabaseInternals::changes(update).push_back(
          {static_cast<Update::Kind>(kind), std::string(left[2]), std::string(left[3])});
    } else {
      return command_error(
          "ERR syntax error; the usage is ASH.PATCH key update [UPSERT] [PX milliseconds] [CHANGE "
          "kind path json]...");
    }
    left = left.subspan(count);
  }
  for (const std::string_view word : call.args.subspan(2))
    ASHLAR_TRY(call.allowance().charge(kMemoryPerPatchByte * word.size()));
  ASHLAR_TRY_ASSIGN(JsonUpdate changes, parse_changes(update));
  return DocumentPatch{std::string(call.args[1]), std::move(changes), update.is_upsert(),
                       static_cast<uint64_t>(deadline_ms)};
}

// kNotFound for a missing key.
Status patch_in_store(const Call& call, const DocumentPatch& patch) {
  Object object;
  ASHLAR_TRY(call.store.load(call.key(1), &object));
  const bool is_insert = !object.exists();
  if (is_insert && !patch.is_upsert) return Status::no_such_key();
  if (!is_insert && object.type != KeyType::kString) return wrong_type();
  ASHLAR_TRY_ASSIGN(
      const std::string changed,
      changed_text(patch.name, is_insert ? "{}" : object.value, patch.changes, is_insert));
  notify(call, kStringEvent, "set");
  if (is_insert && patch.new_expires_at_ms != 0) notify(call, kGenericEvent, "expire");
  return call.store.put_string(call.key(1), changed,
                               is_insert ? patch.new_expires_at_ms : object.expires_at_ms);
}

// Rules that were written before this command existed deny it by denying GET or SET.
Status check_permissions(const CommandTable& table, const Call& call) {
  const std::string_view set[] = {"SET", call.args[1], ""};
  const std::string_view get[] = {"GET", call.args[1]};
  const Session& session = call.session;
  if (!session.is_restricted || (session.access->permits(session, *table.find("set"), set) &&
                                 session.access->permits(session, *table.find("get"), get)))
    return {};
  return command_error("NOPERM this user has no permissions to run the 'get' or 'set' command");
}

Status patch(const CommandTable* table, Call& call) {
  ASHLAR_TRY(check_permissions(*table, call));
  ASHLAR_TRY_ASSIGN(DocumentPatch parsed, parse_patch(call));
  const auto own = std::make_shared<const DocumentPatch>(std::move(parsed));
  std::string buffer;
  const std::string key(stored_key(call.key(1), &buffer));
  // Only a transaction that was begun with REBASE keeps the second function [TXN-9].
  const Status status = call.store.transaction().change_key(
      key, [&] { return patch_in_store(call, *own); },
      [own, key](TransactionState& state) { return own->apply(key, state); });
  if (!status.is(StatusCode::kNotFound)) ASHLAR_TRY(status);
  call.reply.integer(status.ok() ? 1 : 0);
  return {};
}

}  // namespace

std::vector<CommandSpec> patch_specs(const CommandTable* table) {
  return {{"ash.patch", -3, kWrite, "@ashlar", key_at(1, use::kReadUpdate),
           std::bind_front(patch, table),
           "Changes one document with update operators or a merge patch."}};
}

}  // namespace ashlar::redis::query_commands
