// CLIENT TRACKING, CACHING, GETREDIR and TRACKINGINFO.
#include <algorithm>
#include <functional>
#include <iterator>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "db/engine.h"
#include "server/run/key_observer.h"
#include "server/run/tracking.h"

namespace ashlar::redis::tracking_commands {
namespace {

constexpr std::size_t kMaximumPrefixes = 1024;
constexpr std::size_t kMaximumPrefixBytes = 1024;
constexpr TrackingModes kOptModes = kTracksOptIn | kTracksOptOut;
constexpr std::pair<std::string_view, TrackingModes> kModeNames[] = {{"bcast", kTracksPrefixes},
                                                                     {"optin", kTracksOptIn},
                                                                     {"optout", kTracksOptOut},
                                                                     {"noloop", kSkipsOwnWrites}};

TrackingModes mode_named(std::string_view word) {
  for (const auto& [name, mode] : kModeNames) {
    if (is_word(word, name)) return mode;
  }
  return 0;
}

Status set_redirect(const ServerState& state, std::string_view text, TrackingOptions* options) {
  if (options->redirect_id != 0) {
    return command_error("ERR A client can only redirect to a single other client");
  }
  ASHLAR_TRY_ASSIGN(const int64_t id, integer_argument(text));
  options->redirect_id = static_cast<uint64_t>(id);
  const auto target = state.clients.find(options->redirect_id);
  if (target != nullptr && target->home != nullptr) return {};
  return command_error("ERR The client ID you want redirect to does not exist");
}

Status check_prefix_limits(std::size_t count, std::string_view prefix) {
  if (count <= kMaximumPrefixes && prefix.size() <= kMaximumPrefixBytes) return {};
  return command_error(ErrorKind::kTooLarge, "a client can track " +
                                                 std::to_string(kMaximumPrefixes) +
                                                 " prefixes of at most " +
                                                 std::to_string(kMaximumPrefixBytes) + " bytes");
}

Result<TrackingOptions> parse_options(const ServerState& state, Arguments words) {
  TrackingOptions options;
  options.modes = kIsTracking;
  for (std::size_t i = 0; i < words.size(); ++i) {
    const bool has_value = i + 1 < words.size();
    if (is_word(words[i], "redirect") && has_value) {
      ASHLAR_TRY(set_redirect(state, words[++i], &options));
    } else if (is_word(words[i], "prefix") && has_value) {
      ASHLAR_TRY(check_prefix_limits(options.prefixes.size() + 1, words[++i]));
      options.prefixes.emplace(words[i]);
    } else if (const TrackingModes mode = mode_named(words[i]); mode != 0) {
      options.modes |= mode;
    } else {
      return syntax_error();
    }
  }
  return options;
}

Status check_modes(const TrackingOptions& wanted, TrackingModes present) {
  const auto cannot_switch = [](const std::string& mode) {
    return command_error("ERR You can't switch " + mode +
                         " before disabling tracking for this client, and then re-enabling it "
                         "with a different mode.");
  };
  const bool broadcasts = (wanted.modes & kTracksPrefixes) != 0;
  if (!broadcasts && !wanted.prefixes.empty()) {
    return command_error("ERR PREFIX option requires BCAST mode to be enabled");
  }
  if (present != 0 && ((present ^ wanted.modes) & kTracksPrefixes) != 0) {
    return cannot_switch("BCAST mode on/off");
  }
  if (broadcasts && (wanted.modes & kOptModes) != 0) {
    return command_error("ERR OPTIN and OPTOUT are not compatible with BCAST");
  }
  if ((wanted.modes & kOptModes) == kOptModes) {
    return command_error("ERR You can't specify both OPTIN mode and OPTOUT mode");
  }
  return ((wanted.modes | present) & kOptModes) == kOptModes ? cannot_switch("OPTIN/OPTOUT mode")
                                                             : Status();
}

// A prefix may be repeated, because an EXEC can run twice.
Status check_prefixes(const TrackingOptions& wanted, TrackingOptions present, Arguments words) {
  for (const std::string& prefix : wanted.prefixes) {
    const auto at = present.prefixes.insert(prefix).first;
    ASHLAR_TRY(check_prefix_limits(present.prefixes.size(), prefix));
    // The others do not overlap, so only a neighbour can.
    auto other = std::next(at);
    if (other == present.prefixes.end() || !other->starts_with(prefix)) {
      if (at == present.prefixes.begin() || !prefix.starts_with(*std::prev(at))) continue;
      other = std::prev(at);
    }
    const bool is_new = wanted.prefixes.contains(*other);
    const bool swaps =
        is_new && std::ranges::find(words, *other) < std::ranges::find(words, prefix);
    return command_error("ERR Prefix '" + excerpt(swaps ? *other : prefix) + "' overlaps with " +
                         (is_new ? "another provided" : "an existing") + " prefix '" +
                         excerpt(swaps ? prefix : *other) +
                         "'. Prefixes for a single client must not overlap.");
  }
  return {};
}

Status tracking(ServerState* state, Call& call) {
  Client& client = client_of(call);
  ASHLAR_TRY_ASSIGN(TrackingOptions wanted, parse_options(*state, call.args.subspan(3)));
  call.reply.ok();
  if (is_word(call.args[2], "off")) {
    state->tracking->disable(client);
    return {};
  }
  if (!is_word(call.args[2], "on")) return syntax_error();
  const TrackingOptions present = state->tracking->options_of(client);
  ASHLAR_TRY(check_modes(wanted, present.modes));
  if ((wanted.modes & kTracksPrefixes) != 0 && wanted.prefixes.empty() && present.modes == 0) {
    wanted.prefixes.emplace();
  }
  ASHLAR_TRY(check_prefixes(wanted, present, call.args));
  state->tracking->enable(client, wanted);
  // The client's next reads may use this command's snapshot.
  const uint64_t now_ms = client.shard->engine().now_ms();
  update_key_observers(*state, now_ms - std::min(now_ms, call.store.now_ms()));
  return {};
}

Status caching(Call& call) {
  const TrackingModes modes = client_of(call).record->tracking;
  if (modes == 0) {
    return command_error(
        "ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or "
        "OPTOUT mode enabled");
  }
  const bool caches = is_word(call.args[2], "yes");
  if (!caches && !is_word(call.args[2], "no")) return syntax_error();
  if ((modes & (caches ? kTracksOptIn : kTracksOptOut)) == 0) {
    return command_error(std::string("ERR CLIENT CACHING ") + (caches ? "YES" : "NO") +
                         " is only valid when tracking is enabled in " +
                         (caches ? "OPTIN" : "OPTOUT") + " mode.");
  }
  call.session.has_caching_choice = true;
  call.reply.ok();
  return {};
}

Status getredir(Call& call) {
  call.reply.integer(client_of(call).record->shown_redirect_id());
  return {};
}

Status trackinginfo(ServerState* state, Call& call) {
  const Client& client = client_of(call);
  const TrackingModes modes = client.record->tracking;
  std::vector<std::string_view> flags{modes == 0 ? "off" : "on"};
  for (const auto& [name, mode] : kModeNames) {
    if ((modes & mode) == 0) continue;
    flags.push_back(name);
    if (client.has_caching_choice && (mode & kOptModes) != 0) {
      flags.emplace_back(mode == kTracksOptIn ? "caching-yes" : "caching-no");
    }
  }
  if ((modes & kHasBrokenRedirect) != 0) flags.emplace_back("broken_redirect");
  call.reply.map(3);
  call.reply.bulk("flags");
  call.reply.set(flags.size());
  for (const std::string_view flag : flags) call.reply.bulk(flag);
  call.reply.bulk("redirect");
  call.reply.integer(client.record->shown_redirect_id());
  call.reply.bulk("prefixes");
  const TrackingOptions options = state->tracking->options_of(client);
  call.reply.array(options.prefixes.size());
  for (const std::string& prefix : options.prefixes) call.reply.bulk(prefix);
  return {};
}

}  // namespace
}  // namespace ashlar::redis::tracking_commands

namespace ashlar::redis {

void add_tracking_commands(ServerState* state) {
  namespace run = tracking_commands;
  state->tracking = std::make_shared<Tracking>(state);
  constexpr CommandFlags kFlags = kNoScript | kKeepsCachingChoice;
  state->commands->add(
      "connection",
      {{"client|tracking", -3, kFlags | kAfterBatch | kNeedsConnection, "@connection", kNoKeys,
        std::bind_front(run::tracking, state),
        "Turns the invalidation messages for client-side caching on or off."},
       {"client|caching", 3, kFlags, "@connection", kNoKeys, run::caching,
        "Chooses whether the keys of the next command are tracked."},
       {"client|getredir", 2, kFlags, "@connection", kNoKeys, run::getredir,
        "Gives the id of the connection that gets the invalidations."},
       {"client|trackinginfo", 2, kFlags, "@connection", kNoKeys,
        std::bind_front(run::trackinginfo, state), "Describes this connection's tracking."}});
}

}  // namespace ashlar::redis
