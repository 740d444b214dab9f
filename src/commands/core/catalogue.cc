#include "commands/core/catalogue.h"

#include <array>
#include <map>

#include "base/check.h"
#include "commands/core/arguments.h"

namespace ashlar::redis {
namespace {

constexpr std::array<std::string_view, 23> kCategoryNames = {
    "keyspace", "read",        "write",      "set",         "sortedset", "list",  "hash",  "string",
    "bitmap",   "hyperloglog", "geo",        "stream",      "pubsub",    "admin", "fast",  "slow",
    "blocking", "dangerous",   "connection", "transaction", "scripting", "json",  "ashlar"};

struct CatalogueRow {
  std::string_view categories;  // "slow" is implied without "fast"
  std::string_view commands;
  std::array<KeyAccess, 2> keys{};  // for the first key, and for the others if that differs
  AccessScope scope = AccessScope::kArguments;
};

// For its own commands these are Redis 7.0's categories and key permissions. The scopes of commands
// without key arguments are stricter than in Redis.
constexpr CatalogueRow kCatalogueRows[] = {
    {"",
     "acl acl|cat acl|genpass acl|help acl|whoami client cluster cluster|help cluster|info "
     "cluster|keyslot cluster|links cluster|myid cluster|nodes cluster|shards cluster|slots config "
     "config|help function latency latency|help memory memory|doctor memory|help "
     "memory|malloc-stats memory|purge memory|stats module module|help object pubsub pubsub|help "
     "script slowlog slowlog|help xgroup xinfo cluster|myshardid ash.index ash.cluster ash.meta "
     "ash.raft ash.part json.debug"},
    {"", "cluster|countkeysinslot cluster|getkeysinslot", {kReadAccess}, AccessScope::kAll},
    {"admin dangerous",
     "acl|deluser acl|dryrun acl|getuser acl|list acl|load acl|log acl|save acl|setuser acl|users "
     "bgrewriteaof bgsave cluster|addslots cluster|addslotsrange cluster|bumpepoch "
     "cluster|count-failure-reports cluster|delslots cluster|delslotsrange cluster|failover "
     "cluster|flushslots cluster|forget cluster|meet cluster|replicas cluster|replicate "
     "cluster|reset cluster|saveconfig cluster|set-config-epoch cluster|setslot cluster|slaves "
     "config|get config|resetstat config|rewrite config|set debug latency|doctor latency|graph "
     "latency|histogram latency|history latency|latest latency|reset module|list module|load "
     "module|loadex module|unload monitor psync replconf save shutdown slowlog|len slowlog|reset "
     "sync"},
    {"admin dangerous", "failover replicaof slaveof", {kFullAccess}, AccessScope::kAll},
    {"admin dangerous", "slowlog|get", {kReadAccess}, AccessScope::kAll},
    {"admin dangerous connection",
     "client|kill client|list client|no-evict client|pause client|unblock client|unpause"},
    {"admin fast dangerous", "lastsave role"},
    {"connection",
     "client|caching client|getname client|getredir client|help client|id client|info client|reply "
     "client|setname client|tracking client|trackinginfo command command|count command|docs "
     "command|getkeys command|getkeysandflags command|help command|info command|list wait "
     "client|setinfo client|no-touch waitaof"},
    {"dangerous", "info"},
    {"fast", "time"},
    {"fast connection",
     "asking auth echo hello ping quit readonly readwrite reset select ash.shard"},
    {"fast transaction", "discard multi unwatch watch ash.begin ash.savepoint ash.rollback"},
    {"hyperloglog admin dangerous", "pfselftest"},
    {"keyspace", "object|help"},
    {"keyspace read", "randomkey scan", {kReadAccess}, AccessScope::kFiltered},
    {"keyspace read", "object|encoding object|freq object|idletime object|refcount"},
    {"keyspace read", "dump", {kReadAccess}},
    {"keyspace read dangerous", "keys", {kReadAccess}, AccessScope::kFiltered},
    {"keyspace read fast", "dbsize", {kReadAccess}, AccessScope::kFiltered},
    {"keyspace read fast", "exists touch type"},
    {"keyspace read fast", "expiretime pexpiretime pttl ttl", {kReadAccess}},
    {"keyspace write", "copy", {kReadAccess, kWriteAccess}},
    {"keyspace write", "rename", {kFullAccess, kWriteAccess}},
    {"keyspace write", "del", {kWriteAccess}},
    {"keyspace write dangerous", "flushall flushdb", {kWriteAccess}, AccessScope::kAll},
    {"keyspace write dangerous", "migrate", {kFullAccess}},
    {"keyspace write dangerous", "restore restore-asking", {kWriteAccess}},
    {"keyspace write fast", "move", {kFullAccess}},
    {"keyspace write fast", "renamenx", {kFullAccess, kWriteAccess}},
    {"keyspace write fast", "expire expireat persist pexpire pexpireat unlink", {kWriteAccess}},
    {"keyspace write fast dangerous", "swapdb", {kWriteAccess}, AccessScope::kAll},
    {"pubsub", "psubscribe", {}, AccessScope::kChannelPatterns},
    {"pubsub",
     "pubsub|channels pubsub|numpat pubsub|numsub pubsub|shardchannels pubsub|shardnumsub "
     "punsubscribe unsubscribe sunsubscribe"},
    {"pubsub", "subscribe ssubscribe", {}, AccessScope::kChannels},
    {"pubsub fast", "publish spublish", {}, AccessScope::kChannel},
    {"read", "memory|usage"},
    {"read bitmap", "bitcount bitpos", {kReadAccess}},
    {"read bitmap fast", "bitfield_ro getbit", {kReadAccess}},
    {"read fast", "lolwut"},
    {"read geo",
     "geodist geohash geopos georadius_ro georadiusbymember_ro geosearch",
     {kReadAccess}},
    {"read hash", "hgetall hkeys hrandfield hscan hvals", {kReadAccess}},
    {"read hash fast", "hexists hlen hstrlen"},
    {"read hash fast", "hget hmget", {kReadAccess}},
    {"read hyperloglog", "pfcount", {kReadAccess}},
    {"read list", "lindex lpos lrange", {kReadAccess}},
    {"read list fast", "llen"},
    {"read set", "sdiff sinter sintercard smembers srandmember sscan sunion", {kReadAccess}},
    {"read set fast", "scard sismember"},
    {"read set fast", "smismember", {kReadAccess}},
    {"read set sortedset list dangerous", "sort_ro", {kReadAccess}},
    {"read sortedset",
     "zdiff zinter zintercard zrandmember zrange zrangebylex zrangebyscore zrevrange "
     "zrevrangebylex zrevrangebyscore zscan zunion",
     {kReadAccess}},
    {"read sortedset fast", "zcard"},
    {"read sortedset fast", "zcount zlexcount zmscore zrank zrevrank zscore", {kReadAccess}},
    {"read stream",
     "xinfo|consumers xinfo|groups xinfo|stream xpending xrange xrevrange",
     {kReadAccess}},
    {"read stream blocking", "xread", {kReadAccess}},
    {"read stream fast", "xlen"},
    {"read string", "getrange lcs substr", {kReadAccess}},
    {"read string fast", "strlen"},
    {"read string fast", "get mget", {kReadAccess}},
    {"scripting",
     "function|dump function|help function|kill function|list function|stats script|debug "
     "script|exists script|flush script|help script|kill script|load"},
    {"scripting", "eval_ro evalsha_ro fcall_ro", {kReadAccess}},
    {"scripting", "eval evalsha fcall", {kFullAccess}},
    {"stream", "xgroup|help xinfo|help"},
    {"transaction", "exec ash.commit"},
    {"write bitmap", "bitfield setbit", {kFullAccess}},
    {"write bitmap", "bitop", {kWriteAccess, kReadAccess}},
    {"write geo", "georadius georadiusbymember", {kReadAccess, kWriteAccess}},
    {"write geo", "geoadd", {kWriteAccess}},
    {"write geo", "geosearchstore", {kWriteAccess, kReadAccess}},
    {"write hash fast", "hincrby hincrbyfloat", {kFullAccess}},
    {"write hash fast", "hdel hmset hset hsetnx", {kWriteAccess}},
    {"write hyperloglog", "pfmerge", {kFullAccess, kReadAccess}},
    {"write hyperloglog admin dangerous", "pfdebug", {kReadAccess}},
    {"write hyperloglog fast", "pfadd", {kWriteAccess}},
    {"write list", "lmpop", {kFullAccess}},
    {"write list", "lmove rpoplpush", {kFullAccess, kWriteAccess}},
    {"write list", "linsert lrem lset ltrim", {kWriteAccess}},
    {"write list blocking", "blmpop blpop brpop", {kFullAccess}},
    {"write list blocking", "blmove brpoplpush", {kFullAccess, kWriteAccess}},
    {"write list fast", "lpop rpop", {kFullAccess}},
    {"write list fast", "lpush lpushx rpush rpushx", {kWriteAccess}},
    {"write scripting", "function|delete function|flush function|load function|restore"},
    {"write set", "sdiffstore sinterstore sunionstore", {kWriteAccess, kReadAccess}},
    {"write set fast", "spop", {kFullAccess}},
    {"write set fast", "smove", {kFullAccess, kWriteAccess}},
    {"write set fast", "sadd srem", {kWriteAccess}},
    {"write set sortedset list dangerous", "sort", {kReadAccess, kWriteAccess}},
    {"write sortedset", "zmpop", {kFullAccess}},
    {"write sortedset", "zremrangebylex zremrangebyrank zremrangebyscore", {kWriteAccess}},
    {"write sortedset",
     "zdiffstore zinterstore zrangestore zunionstore",
     {kWriteAccess, kReadAccess}},
    {"write sortedset blocking", "bzmpop", {kFullAccess}},
    {"write sortedset fast", "zincrby zpopmax zpopmin", {kFullAccess}},
    {"write sortedset fast", "zadd zrem", {kWriteAccess}},
    {"write sortedset fast blocking", "bzpopmax bzpopmin", {kFullAccess}},
    {"write stream",
     "xgroup|create xgroup|createconsumer xgroup|delconsumer xgroup|destroy xgroup|setid xtrim",
     {kWriteAccess}},
    {"write stream blocking", "xreadgroup", {kReadAccess}},
    {"write stream fast", "xack xadd xautoclaim xclaim xdel xsetid", {kWriteAccess}},
    {"write string", "set mset msetnx psetex setex setrange", {kWriteAccess}},
    {"write string fast", "decr decrby getdel getex getset incr incrby incrbyfloat", {kFullAccess}},
    {"write string fast", "append setnx", {kWriteAccess}},
    {"json", "json.debug|help"},
    {"read json",
     "json.get json.mget json.type json.strlen json.arrlen json.arrindex json.objlen json.objkeys "
     "json.resp json.debug|memory",
     {kReadAccess}},
    {"write json",
     "json.set json.mset json.merge json.del json.forget json.clear json.numincrby json.nummultby "
     "json.toggle json.strappend json.arrappend json.arrinsert json.arrpop json.arrtrim",
     {kFullAccess}},
    {"ashlar", "ash.index|help"},
    // It shows values that were overwritten or deleted.
    {"read dangerous ashlar", "ash.locate", {kReadAccess}},
    {"read ashlar",
     "ash.prefix ash.find ash.count ash.explain ash.group ash.distinct",
     {kReadAccess},
     AccessScope::kPrefix},
    {"read ashlar", "ash.range", {kReadAccess}, AccessScope::kRange},
    {"read ashlar", "ash.changes", {kReadAccess}, AccessScope::kFeedPrefix},
    {"read ashlar", "ash.index|list", {kReadAccess}, AccessScope::kFiltered},
    {"dangerous ashlar", "ash.stats"},
    {"write ashlar", "ash.delrange", {kWriteAccess}, AccessScope::kRange},
    {"write ashlar", "ash.update ash.delete", {kFullAccess}, AccessScope::kPrefix},
    {"admin dangerous ashlar",
     "ash.compact ash.flush ash.cluster|status ash.cluster|remove ash.cluster|replace "
     "ash.cluster|drain ash.cluster|resume ash.cluster|split ash.cluster|backup ash.cluster|help"},
    {"admin dangerous ashlar", "ash.index|create", {kFullAccess}, AccessScope::kIndexPrefix},
    {"admin dangerous ashlar",
     "ash.verify ash.digest ash.engine ash.takeover",
     {kReadAccess},
     AccessScope::kAll},
    {"admin dangerous ashlar", "ash.sync", {kReadAccess}, AccessScope::kAllAndChannels},
    {"admin dangerous ashlar",
     "ash.index|rebuild ash.index|drop ash.meta|join ash.meta|leave ash.meta|retire ash.meta|drain "
     "ash.meta|newgroup ash.meta|index ash.meta|help ash.raft|add ash.raft|promote ash.raft|remove "
     "ash.raft|transfer ash.raft|split ash.raft|help ash.part|rows ash.part|change ash.part|slot "
     "ash.part|backup ash.part|ready ash.part|visible ash.part|help",
     {kFullAccess},
     AccessScope::kAll},
};

Categories parse_categories(std::string_view names) {
  Categories categories = 0;
  for (const std::string_view name : split_words(names)) {
    const Categories category = find_category(name).value_or(0);
    ASHLAR_CHECK(category != 0);
    categories |= category;
  }
  const bool is_fast = names.find("fast") != std::string_view::npos;
  return is_fast ? categories : categories | find_category("slow").value_or(0);
}

std::vector<CatalogueEntry> make_catalogue() {
  std::vector<CatalogueEntry> entries{
      {"", 0, parse_categories("admin dangerous"), AccessScope::kAll, kFullAccess, kFullAccess}};
  for (const CatalogueRow& row : kCatalogueRows) {
    const Categories categories = parse_categories(row.categories);
    const auto [first, others] = row.keys;
    for (const std::string_view name : split_words(row.commands)) {
      entries.push_back({name, entries.size(), categories, row.scope, first,
                         others == kAnyAccess ? first : others});
    }
  }
  ASHLAR_CHECK(entries.size() <= kMostCatalogueEntries);
  return entries;
}

}  // namespace

std::span<const std::string_view> category_names() {
  return kCategoryNames;
}

std::optional<Categories> find_category(std::string_view name) {
  for (std::size_t i = 0; i < kCategoryNames.size(); ++i) {
    if (is_word(name, kCategoryNames[i])) return Categories{1} << i;
  }
  return std::nullopt;
}

const std::vector<CatalogueEntry>& command_catalogue() {
  static const std::vector<CatalogueEntry> kEntries = make_catalogue();
  return kEntries;
}

const CatalogueEntry* find_in_catalogue(std::string_view name) {
  static const auto kByName = [] {
    std::map<std::string_view, const CatalogueEntry*> by_name;
    for (const CatalogueEntry& entry : std::span(command_catalogue()).subspan(1)) {
      by_name[entry.name] = &entry;
    }
    return by_name;
  }();
  const auto found = kByName.find(name);
  return found == kByName.end() ? nullptr : found->second;
}

}  // namespace ashlar::redis
