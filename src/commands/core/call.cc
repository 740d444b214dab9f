#include "commands/core/call.h"

#include <algorithm>
#include <iterator>
#include <new>
#include <utility>
#include <vector>

#include "commands/core/effects.h"
#include "commands/core/session.h"
#include "types/format_record.h"

namespace ashlar::redis {
namespace {

constexpr std::size_t kMaximumNestedErrors = 1024;
constexpr std::size_t kNestedErrorBytes = 40;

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
  return command_error("ERR " + format_refusal("'" + std::string(call.command.name) + "'", needed));
}

[[gnu::always_inline]] inline Status run_handler(Call& call) {
  try {
    if (call.command.format_version != 0) ASHLAR_TRY(check_format_version(call));
    return call.replacement != nullptr ? (*call.replacement)(call) : call.command.handler(call);
  } catch (const std::bad_alloc&) {
    return Status::out_of_memory("the server ran out of memory");
  }
}

// EXEC and scripts leave that to their nested commands.
bool only_reads_keys(const Command& command) {
  return (command.flags & (kRead | kWrite | kScript)) == kRead &&
         command.keys[0].resource == KeySpec::Resource::kKey;
}

// Each "new" goes before the command's first event for its key, or before the "rename_from" or
// "move_from" that belongs to that event.
void insert_new_key_events(const AbsentKeys& created, std::size_t first, Effects* effects) {
  std::vector<Message>& messages = effects->messages;
  const auto begin = messages.begin() + static_cast<std::ptrdiff_t>(first);
  std::vector<Message> own(std::make_move_iterator(begin), std::make_move_iterator(messages.end()));
  messages.resize(first);
  auto next = own.begin();
  for (const auto& [database, name] : created.keys) {
    auto at = next;
    while (at != own.end() && (at->payload != name || at->database != database)) ++at;
    if (at == own.end()) at = next;
    if (at != next && std::prev(at)->channel.ends_with("_from")) --at;
    std::move(std::exchange(next, at), at, std::back_inserter(messages));
    effects->add_event(kNewKeyEvent, "new", {database, name});
  }
  std::move(next, own.end(), std::back_inserter(messages));
}

// With tracking, and with the events that no handler reports: "new" and "keymiss".
[[gnu::noinline]] Status run_observed(Call& call) {
  if (call.command.has(kScript | kRunsQueue)) return run_handler(call);
  const bool reads = only_reads_keys(call.command);
  AbsentKeys absent;
  absent.of_writes = !reads;
  if ((call.session.event_classes & (reads ? kKeyMissEvent : kNewKeyEvent)) != 0) {
    call.store.record_absent_keys(&absent);
  }
  const std::size_t first = call.effects.messages.size();
  Status status = run_handler(call);
  call.store.record_absent_keys(nullptr);
  if (reads) {
    for (const auto& [database, name] : absent.keys) {
      call.effects.add_event(kKeyMissEvent, "keymiss", {database, name});
    }
    if (call.session.tracker != nullptr) call.session.tracker->note_read(call);
  } else if (!absent.keys.empty()) {
    insert_new_key_events(absent, first, &call.effects);
  }
  return status;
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
  const Lookups earlier_lookups = call.session.lookups;
  call.store.own_slots() = call.session.own_slots;
  // With a third capture, the std::function would allocate.
  Status status = call.store.all_or_nothing([&call, &was_cut_short]() -> Status {
    const Session& session = call.session;
    const bool is_observed =
        session.tracker != nullptr || (session.event_classes & (kNewKeyEvent | kKeyMissEvent)) != 0;
    ASHLAR_TRY(is_observed ? run_observed(call) : run_handler(call));
    if (was_cut_short && was_cut_short()) return Status::busy("the command must run elsewhere");
    return call.reply.overflowed() ? reply_too_large() : Status();
  });
  const Lookups lookups = call.store.take_lookups();
  if (only_reads_keys(call.command)) call.session.lookups.add(lookups);
  if (!status.ok()) {
    call.session.lookups = earlier_lookups;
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
  // After kBusy the request runs again.
  const bool counts = !status.is(StatusCode::kBusy) && outer.session.nested_calls.is_new();
  if (counts) command.counters.calls.fetch_add(1, std::memory_order_relaxed);
  if (status.ok()) return {};
  if (counts) command.counters.failed.fetch_add(1, std::memory_order_relaxed);
  if (!is_command_error(status)) return status;
  const std::string text = outer.session.error_text(status);
  if (outer.session.nested_errors.size() < kMaximumNestedErrors) {
    outer.session.nested_errors.push_back(text.substr(0, kNestedErrorBytes));
  }
  reply->error(text);
  return {};
}

}  // namespace ashlar::redis
