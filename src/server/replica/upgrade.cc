#include "server/replica/upgrade.h"

#include <utility>

namespace ashlar::redis {
namespace {

std::string describe_member(const UpgradeMember& member) {
  return member.name + " at " + member.address;
}

// Adds two entries to a map.
void reply_versions(Reply& reply, const std::optional<replication::Versions>& versions) {
  reply.bulk("newest_format_version");
  versions ? reply.integer(static_cast<int64_t>(versions->newest_format)) : reply.null();
  reply.bulk("icu_version");
  versions ? reply.bulk(versions->icu) : reply.null();
}

}  // namespace

Result<uint64_t> raise_argument(const Call& call, uint64_t current) {
  if (call.args.size() > 3) return syntax_error();
  if (call.args.size() < 3) return kNewestFormat;
  ASHLAR_TRY_ASSIGN(const int64_t version, integer_argument(call.args[2]));
  if (std::cmp_less(version, current)) {
    return command_error("ERR the format version is " + std::to_string(current) +
                         ", and cannot be lowered");
  }
  if (std::cmp_greater(version, kNewestFormat)) {
    return command_error("ERR this server supports format versions up to " +
                         std::to_string(kNewestFormat));
  }
  return static_cast<uint64_t>(version);
}

Status check_raise(const UpgradeMembers& members, uint64_t version) {
  for (const UpgradeMember& member : members) {
    if (!member.is_up || !member.versions) {
      return command_error("ERR " + describe_member(member) + " is down; start or remove it first");
    }
    if (member.versions->newest_format < version) {
      return command_error("ERR " + describe_member(member) + " supports only format version " +
                           std::to_string(member.versions->newest_format) + "; upgrade it first");
    }
  }
  return {};
}

Status check_collated_index(const UpgradeMembers& members) {
  const std::string own = replication::Versions::own().icu;
  for (const UpgradeMember& member : members) {
    if (!member.versions || member.versions->icu == own) continue;
    return command_error("ERR a collated index needs one ICU version, but this server has " + own +
                         " and " + describe_member(member) + " has " + member.versions->icu);
  }
  return {};
}

void reply_upgrade_status(Reply& reply, uint64_t format_version, const UpgradeMembers& members) {
  reply.map(4);
  reply.bulk("format_version");
  reply.integer(static_cast<int64_t>(format_version));
  reply_versions(reply, replication::Versions::own());
  reply.bulk("members");
  reply.array(members.size());
  for (const UpgradeMember& member : members) {
    reply.map(5);
    reply.bulk("name");
    reply.bulk(member.name);
    reply.bulk("address");
    reply.bulk(member.address);
    reply.bulk("state");
    reply.bulk(member.is_up ? "up" : "down");
    reply_versions(reply, member.versions);
  }
}

}  // namespace ashlar::redis
