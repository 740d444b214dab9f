#include "server/admin/command_description.h"

#include <algorithm>
#include <cstddef>
#include <initializer_list>
#include <string>
#include <utility>
#include <vector>

namespace ashlar::redis::command_description {
namespace {

using Search = KeySpec::Search;
using Words = std::vector<std::string>;

Words names_of(uint64_t flags, std::initializer_list<std::pair<uint64_t, const char*>> names) {
  Words words;
  for (const auto& [flag, name] : names) {
    if ((flags & flag) != 0) words.emplace_back(name);
  }
  return words;
}

Words flags_of(const Command& command) {
  Words flags = names_of(command.flags, {{kRead, "readonly"},
                                         {kWrite, "write"},
                                         {kAdmin, "admin"},
                                         {kPubSub, "pubsub"},
                                         {kNoScript, "noscript"},
                                         {kBlocking, "blocking"},
                                         {kNoAuth, "no_auth"},
                                         {kNoMulti, "no_multi"},
                                         {kScript, "no_mandatory_keys"}});
  if ((command.categories & parse_categories("@fast")) != 0) flags.emplace_back("fast");
  const auto is_movable = [](const KeySpec& spec) {
    return is_reported(spec) && spec.search != Search::kRange;
  };
  if (std::ranges::any_of(command.keys, is_movable)) flags.emplace_back("movablekeys");
  return flags;
}

Words key_flags_of(KeyFlags flags) {
  return names_of(flags, {{kKeyReadOnly, "RO"},
                          {kKeyReadWrite, "RW"},
                          {kKeyOverwritten, "OW"},
                          {kKeyRemoved, "RM"},
                          {kKeyAccess, "access"},
                          {kKeyUpdate, "update"},
                          {kKeyInsert, "insert"},
                          {kKeyDelete, "delete"},
                          {kNotKey, "not_key"}});
}

// Redis's ACL categories, with their "@".
Words categories_of(const Command& command) {
  Words categories;
  for (std::size_t i = 0; i < category_names().size(); ++i) {
    if ((command.categories >> i & 1U) != 0)
      categories.push_back("@" + std::string(category_names()[i]));
  }
  return categories;
}

Words tips_of(const Command& command) {
  // In the order of the enumerators.
  constexpr const char* kRequests[] = {"", "all_nodes", "all_shards", "multi_shard", "special"};
  constexpr const char* kResponses[] = {
      "", "one_succeeded", "all_succeeded", "agg_logical_and", "agg_min", "agg_sum", "special"};
  Words tips = names_of(command.flags, {{kNondeterministic, "nondeterministic_output"},
                                        {kUnordered, "nondeterministic_output_order"}});
  const ClusterPolicy& policy = command.cluster;
  if (policy.request != RequestPolicy::kDefault) {
    tips.push_back(std::string("request_policy:") + kRequests[static_cast<int>(policy.request)]);
  }
  if (policy.response != ResponsePolicy::kDefault) {
    tips.push_back(std::string("response_policy:") + kResponses[static_cast<int>(policy.response)]);
  }
  return tips;
}

void reply_words(Reply& reply, const Words& words) {
  reply.set(words.size());
  for (const std::string& word : words) reply.status(word);
}

// --- Key specifications: where the search for keys begins, and how it goes on ---

using Numbers = std::initializer_list<std::pair<std::string_view, int>>;

void reply_step(Reply& reply, std::string_view step, std::string_view type, Numbers numbers,
                std::string_view keyword = {}) {
  reply.bulk(step);
  reply.map(2);
  reply.bulk("type");
  reply.bulk(type);
  reply.bulk("spec");
  reply.map(numbers.size() + (keyword.empty() ? 0 : 1));
  if (!keyword.empty()) {
    reply.bulk("keyword");
    reply.bulk(keyword);
  }
  for (const auto& [name, number] : numbers) {
    reply.bulk(name);
    reply.integer(number);
  }
}

void reply_key_spec(Reply& reply, const KeySpec& spec) {
  Words flags = key_flags_of(spec.flags);
  if (spec.find_flags != nullptr) flags.emplace_back("variable_flags");
  reply.map(3);
  reply.bulk("flags");
  reply_words(reply, flags);
  if (spec.search == Search::kRange) {
    const int last = spec.last < 0 ? spec.last : spec.last - spec.first;
    reply_step(reply, "begin_search", "index", {{"index", spec.first}});
    reply_step(reply, "find_keys", "range",
               {{"lastkey", last}, {"keystep", spec.step}, {"limit", 0}});
  } else if (spec.search == Search::kCounted) {
    reply_step(reply, "begin_search", "index", {{"index", spec.first}});
    reply_step(reply, "find_keys", "keynum", {{"keynumidx", 0}, {"firstkey", 1}, {"keystep", 1}});
  } else if (spec.search == Search::kKeyword) {
    reply_step(reply, "begin_search", "keyword", {{"startfrom", spec.first}},
               to_upper(spec.keyword));
    reply_step(reply, "find_keys", "range", {{"lastkey", -1}, {"keystep", 1}, {"limit", 2}});
  } else {
    reply_step(reply, "begin_search", "unknown", {});
    reply_step(reply, "find_keys", "unknown", {});
  }
}

// The first key, the last key and the step, for clients that predate key specifications.
void reply_key_range(Reply& reply, const KeySpecs& keys) {
  const auto& [leading, further] = keys;
  const bool is_range = is_reported(leading) && leading.search == Search::kRange;
  const bool is_continued = further.search == Search::kRange && further.first == leading.last + 1;
  for (const int number :
       {leading.first, is_continued ? further.last : leading.last, leading.step}) {
    reply.integer(is_range ? number : 0);
  }
}

}  // namespace

bool is_reported(const KeySpec& spec) {
  return spec.search != Search::kPrefix &&
         (spec.resource == KeySpec::Resource::kKey || (spec.flags & kNotKey) != 0);
}

void reply_key_flags(Reply& reply, KeyFlags flags) {
  reply_words(reply, key_flags_of(flags));
}

void reply_info(Reply& reply, const Command& command) {
  reply.array(10);
  reply.bulk(command.name);
  reply.integer(command.arity);
  reply_words(reply, flags_of(command));
  reply_key_range(reply, command.keys);
  reply_words(reply, categories_of(command));
  const Words tips = tips_of(command);
  reply.set(tips.size());
  for (const std::string& tip : tips) reply.bulk(tip);
  reply.set(static_cast<std::size_t>(std::ranges::count_if(command.keys, is_reported)));
  for (const KeySpec& spec : command.keys) {
    if (is_reported(spec)) reply_key_spec(reply, spec);
  }
  const std::vector<const Command*> subcommands = command.listed_subcommands();
  subcommands.empty() ? reply.set(0) : reply.array(subcommands.size());
  for (const Command* subcommand : subcommands) reply_info(reply, *subcommand);
}

void reply_docs(Reply& reply, const Command& command) {
  reply.bulk(command.name);
  reply.map(command.subcommands.empty() ? 2 : 3);
  reply.bulk("summary");
  reply.bulk(command.summary.empty() ? "Has subcommands, which its HELP lists." : command.summary);
  reply.bulk("group");
  reply.bulk(command.group);
  if (command.subcommands.empty()) return;
  reply.bulk("subcommands");
  const std::vector<const Command*> subcommands = command.listed_subcommands();
  reply.map(subcommands.size());
  for (const Command* subcommand : subcommands) reply_docs(reply, *subcommand);
}

}  // namespace ashlar::redis::command_description
