// What a gateway sends to the leader of the one shard that a request needs, and gets back.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "cluster/span/receipts.h"
#include "resp/reply.h"
#include "types/lookups.h"

namespace ashlar::cluster {

struct ForwardedScript {
  std::string_view digest;
  std::string_view code;
  bool has_shebang = false;
  bool has_no_writes_flag = false;
};

struct RequestDetails {
  uint64_t lock_timeout_ms = 0;
  std::string_view monitored_as{};  // the client's address, while its gateway has monitors
};
struct ReplyDetails {
  redis::Lookups lookups{};
  std::vector<std::string> nested_errors{};
  std::string_view monitor_lines{};
  bool has_published = false;
  bool is_busy = false;  // of kRefused: the shard has its leader
};

// The views point into the payload.
struct ForwardedRequest {
  GroupId group = 0;
  redis::Protocol protocol = redis::Protocol::kResp2;
  int database = 0;
  std::string_view user;  // empty if it may do everything; else its name and rules
  WriteId id;             // without a lane if it only reads
  std::vector<int> slots;
  bool scans_shard = false;    // it covers keys of this shard without naming them
  bool scans_cluster = false;  // the same for all shards
  std::vector<Token> watches;
  std::string_view memo;  // Wait::memo of an earlier attempt
  // Otherwise the leader asks for the scripts that it lacks.
  bool has_all_scripts = false;
  std::vector<ForwardedScript> scripts;
  bool is_queue = false;  // the commands run as those of an EXEC
  std::vector<std::vector<std::string_view>> commands;
  RequestDetails details;
};

struct ForwardedReply {
  enum class Kind : unsigned char {
    kDone,
    kWaits,     // the blocking command does; it comes as progress
    kRefused,   // nothing has run: the shard has another leader, or lacks one of `slots`
    kNoScript,  // nothing has run
  };

  Kind kind = Kind::kRefused;
  std::string_view text{};  // the reply, or the memo of kWaits
  int database = 0;
  uint64_t timeout_ms = 0;
  // Of kRefused, as in ClientRoute::Findings.
  std::vector<int> slots{};
  bool uses_whole_shard = false;
  bool spans_shards = false;
  std::optional<ReplyDetails> details{};  // of every kind but kWaits
};

template <>
struct Fields<RequestDetails> {
  static void visit(auto& it, auto& each) { each(it.lock_timeout_ms, it.monitored_as); }
};
template <>
struct Fields<ReplyDetails> {
  static void visit(auto& it, auto& each) {
    each(it.lookups.hits, it.lookups.misses, it.lookups.expired_fields, it.nested_errors,
         it.monitor_lines, it.has_published, it.is_busy);
  }
};
template <>
struct Fields<ForwardedScript> {
  static void visit(auto& it, auto& each) {
    each(it.digest, it.code, it.has_shebang, it.has_no_writes_flag);
  }
};

template <>
struct Fields<ForwardedRequest> {
  static void visit(auto& it, auto& each) {
    each(it.group, it.protocol, it.database, it.user, it.id.lane, it.id.number, it.id.attempt,
         it.slots, it.scans_shard, it.scans_cluster, it.watches, it.memo, it.has_all_scripts,
         it.scripts, it.is_queue, it.commands, it.details);
  }
};

template <>
struct Fields<ForwardedReply> {
  static void visit(auto& it, auto& each) {
    each(it.kind, it.text, it.database, it.timeout_ms, it.slots, it.uses_whole_shard,
         it.spans_shards, it.details);
  }
};

}  // namespace ashlar::cluster
