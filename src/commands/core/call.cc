#include "commands/core/call.h"

#include <new>

#include "commands/core/effects.h"
#include "commands/core/session.h"

namespace ashlar::redis {
namespace {

[[gnu::cold]] Status reply_too_large() {
  return Status::too_large(
      "the reply would take more than half of client-memory; ask for less at a time");
}

// [FMT-1]
Status check_format_version(const Call& call) {
  const uint64_t needed = call.command.format_version;
  // A coordinator has no shard whose format record it could read.
  const NestedGuard* const cluster = call.session.guard;
  if (cluster != nullptr && cluster->format_version() >= needed) return {};
  ASHLAR_TRY_ASSIGN(const bool has_version, call.store.try_format(needed));
  if (has_version) return {};
  return command_error("ERR '" + std::string(call.command.name) + "' needs format version " +
                       std::to_string(needed) +
                       "; upgrade all servers, then run ASH.UPGRADE RAISE");
}

Status run_handler(Call& call) {
  try {
    if (call.command.format_version != 0) ASHLAR_TRY(check_format_version(call));
    return call.is_coordinator ? call.command.coordinator(call) : call.command.handler(call);
  } catch (const std::bad_alloc&) {
    return Status::out_of_memory("the server ran out of memory");
  }
}

}  // namespace

Status Call::keep_going() const {
  return reply.overflowed() ? reply_too_large() : allowance().spend();
}

KeyFilter Call::visible_keys() const {
  if (filter != nullptr) return *filter;
  return session.is_restricted ? session.access->visible_keys(*this) : KeyFilter();
}

Status run_atomically(Call& call, const std::function<bool()>& was_cut_short) {
  const std::size_t position = call.reply.position();
  const std::size_t messages = call.effects.messages.size();
  Status status = call.store.all_or_nothing([&]() -> Status {
    ASHLAR_TRY(run_handler(call));
    if (was_cut_short && was_cut_short()) return Status::busy("the command must run elsewhere");
    return call.reply.overflowed() ? reply_too_large() : Status();
  });
  if (!status.ok()) {
    call.reply.truncate(position);
    call.effects.truncate(messages);
  }
  return status;
}

Status run_nested(const Call& outer, const Command& command, Arguments args, int* database,
                  Reply* reply) {
  if (reply->overflowed()) return reply_too_large();
  ASHLAR_TRY(outer.allowance().spend());
  Call call{command, args, *reply, outer.store, *database, outer.session, outer.effects};
  call.concurrency = outer.concurrency;
  call.is_in_script = outer.command.has(kScript);
  const std::size_t memory_used = outer.allowance().memory_used();
  const Status* const refusal = outer.session.write_refusal;
  const bool is_refused = refusal != nullptr && command.has(kWrite) && !command.has(kScript);
  const AccessGuard* const access = outer.session.access;
  Status status = access != nullptr ? access->check_nested(outer, command, args) : Status();
  if (status.ok() && is_refused) status = *refusal;
  if (is_refused && outer.session.transaction != nullptr)
    outer.session.transaction->is_incomplete = true;
  if (const NestedGuard* const guard = outer.session.guard; guard != nullptr && status.ok()) {
    status = guard->check_nested(outer.session, command, args);
  }
  if (status.ok() && outer.session.observer != nullptr) outer.session.observer->note_nested(call);
  if (status.ok()) status = run_atomically(call);
  outer.allowance().restore_memory_used(memory_used);
  command.counters.calls.fetch_add(1, std::memory_order_relaxed);
  if (status.ok()) return {};
  command.counters.failed.fetch_add(1, std::memory_order_relaxed);
  if (!is_command_error(status)) return status;
  reply->error(outer.session.error_text(status));
  return {};
}

}  // namespace ashlar::redis
