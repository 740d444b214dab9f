#include "server/access/rules.h"

#include <algorithm>
#include <cctype>
#include <utility>

#include "base/hex.h"
#include "base/try.h"
#include "commands/core/errors.h"

namespace ashlar::redis {
namespace {

Status bad_rule() {
  return Status::invalid_argument("Syntax error");
}

Status unknown_name() {
  return Status::invalid_argument("Unknown command or category name in ACL");
}

bool has_separator(std::string_view text) {
  return std::ranges::any_of(text, [](unsigned char byte) { return byte <= ' '; });
}

// --- Keys and channels ---

Status add_key_pattern(std::string_view rule, Selector* selector) {
  const std::size_t tilde = rule.find('~');
  if (tilde == std::string_view::npos) return bad_rule();
  const std::string letters = tilde == 0 ? "rw" : to_lower(rule.substr(1, tilde - 1));
  if (letters.empty() || letters.find_first_not_of("rw") != std::string::npos) return bad_rule();
  unsigned access = kAnyAccess;
  for (const char letter : letters) access |= letter == 'r' ? kReadAccess : kWriteAccess;
  if (selector->has_all_keys()) {
    return Status::invalid_argument(
        "Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does not "
        "have any effect. Try 'resetkeys' to start with an empty list of patterns");
  }
  const std::string pattern(rule.substr(tilde + 1));
  const auto known = std::ranges::find(selector->keys, pattern, &KeyPattern::pattern);
  if (known == selector->keys.end()) {
    selector->keys.push_back({pattern, static_cast<KeyAccess>(access)});
  } else {
    known->access = static_cast<KeyAccess>(known->access | access);
  }
  return {};
}

Status add_channel_pattern(std::string_view pattern, Selector* selector) {
  if (selector->has_all_channels) {
    return Status::invalid_argument(
        "Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid and does "
        "not have any effect. Try 'resetchannels' to start with an empty list of channels");
  }
  if (std::ranges::count(selector->channels, pattern) == 0)
    selector->channels.emplace_back(pattern);
  return {};
}

// --- Commands ---

bool is_part_of(std::string_view name, std::string_view command) {
  return name.starts_with(command) &&
         (name.size() == command.size() || name[command.size()] == '|');
}

void permit(const Command& entry, bool is_permitted, Selector* selector) {
  selector->commands[entry.index] = is_permitted;
  std::erase_if(selector->first_arguments,
                [&](const auto& first) { return first.first == entry.index; });
}

Status permit_first_argument(const CommandTable& table, std::string_view name, Selector* selector) {
  const std::size_t bar = name.rfind('|');
  const std::string_view command = name.substr(0, bar);
  const Command* const entry = table.find(command);
  if (bar == std::string_view::npos || entry == nullptr) return unknown_name();
  if (command.find('|') != std::string_view::npos) {
    return Status::invalid_argument("Allowing first-arg of a subcommand is not supported");
  }
  if (bar + 1 == name.size()) return bad_rule();
  if (!entry->subcommands.empty()) return unknown_name();
  selector->first_arguments.emplace_back(entry->index, name.substr(bar + 1));
  return {};
}

// Whether it is a category or a module's command of Redis 8 or Valkey 9 that Ashlar has nothing of.
bool names_missing_feature(std::string_view name) {
  constexpr std::string_view kCategories[] = {"@array",  "@bloom",   "@cms",        "@cuckoo",
                                              "@search", "@tdigest", "@timeseries", "@topk"};
  constexpr std::string_view kModules[] = {"_ft.",    "bf.",      "cf.",         "cms.",  "ft.",
                                           "search.", "tdigest.", "timeseries.", "topk.", "ts."};
  return std::ranges::count(kCategories, name) > 0 ||
         std::ranges::any_of(kModules, [&](auto prefix) { return name.starts_with(prefix); });
}

// `rule` is in lower case, and begins with "+" or "-".
Status add_command_rule(const CommandTable& table, const std::string& rule, Selector* selector) {
  const bool adds = rule[0] == '+';
  const std::string_view name = std::string_view(rule).substr(1);
  if (name == "@all") {
    adds ? selector->commands.set() : selector->commands.reset();
    selector->first_arguments.clear();
    selector->command_rules = {rule};
    return {};
  }
  const Categories category = name.starts_with('@') ? find_category(name.substr(1)).value_or(0) : 0;
  if (category != 0 || table.find(name) != nullptr) {
    for (const Command& entry : table.all()) {
      if ((entry.categories & category) != 0 || is_part_of(entry.name, name)) {
        permit(entry, adds, selector);
      }
    }
  } else if (!names_missing_feature(name)) {
    ASHLAR_TRY(adds ? permit_first_argument(table, name, selector) : unknown_name());
  }
  // These earlier rules have no effect any more.
  std::erase_if(selector->command_rules,
                [&](std::string_view earlier) { return is_part_of(earlier.substr(1), name); });
  selector->command_rules.push_back(rule);
  return {};
}

// Rules that were written for Redis cannot name Ashlar's commands. So one that denies a command of
// Redis by name also denies those that can do its work, unless a rule permits these by name.
void deny_counterparts(const CommandTable& table, Selector* selector) {
  constexpr std::pair<std::string_view, std::string_view> kCounterparts[] = {
      {"keys scan",
       "ash.range ash.prefix ash.tree ash.changes ash.find ash.count ash.explain ash.group "
       "ash.countby ash.distinct ash.update ash.delete"},
      {"flushall flushdb del", "ash.delrange ash.delete"},
      {"mget", "ash.mget"}};
  const auto has_rule = [&](char sign, std::string_view name) {
    return std::ranges::contains(selector->command_rules, sign + std::string(name));
  };
  const auto is_denied = [&](std::string_view name) {
    return has_rule('-', name) && !selector->commands[table.find(name)->index];
  };
  selector->denied_counterparts.reset();
  for (const auto& [originals, counterparts] : kCounterparts) {
    if (std::ranges::none_of(split_words(originals), is_denied)) continue;
    for (const std::string_view name : split_words(counterparts)) {
      const Command* const entry = table.find(name);
      if (entry != nullptr && !has_rule('+', name)) selector->denied_counterparts.set(entry->index);
    }
  }
}

Status apply_to_selector(const CommandTable& table, std::string_view rule, Selector* selector) {
  if (has_separator(rule)) return bad_rule();
  const std::string word = to_lower(rule);
  if (word == "alldbs") return {};
  if (word == "resetdbs" || word.starts_with("db=")) {
    return Status::invalid_argument(
        "Ashlar cannot limit a user to some databases ('db=', 'resetdbs'). Use key patterns, or "
        "write 'alldbs' to permit all databases");
  }
  if (word == "allkeys" || word == "~*") {
    selector->keys = {{"*", kFullAccess}};
  } else if (word == "resetkeys") {
    selector->keys.clear();
  } else if (word == "allchannels" || word == "&*" || word == "resetchannels") {
    selector->has_all_channels = word != "resetchannels";
    selector->channels.clear();
  } else if (word == "allcommands" || word == "nocommands") {
    return add_command_rule(table, word == "allcommands" ? "+@all" : "-@all", selector);
  } else if (word[0] == '~' || word[0] == '%') {
    return add_key_pattern(rule, selector);
  } else if (word[0] == '&') {
    return add_channel_pattern(rule.substr(1), selector);
  } else {
    return word[0] == '+' || word[0] == '-' ? add_command_rule(table, word, selector) : bad_rule();
  }
  return {};
}

// --- The user ---

Result<PasswordHash> parse_hash(std::string_view digits) {
  PasswordHash hash{};
  const std::string bytes = from_hex(digits).value_or("");
  if (bytes.size() != hash.size()) {
    return Status::invalid_argument(
        "The password hash must be exactly 64 characters and contain only lowercase hexadecimal "
        "characters");
  }
  std::ranges::copy(bytes, hash.begin());
  return hash;
}

Status change_password(char mark, std::string_view text, User* user) {
  ASHLAR_TRY_ASSIGN(const PasswordHash hash,
                    mark == '#' || mark == '!' ? parse_hash(text) : hash_password(text));
  if (mark == '>' || mark == '#') {
    if (!user->has_password(hash)) user->passwords.push_back(hash);
    user->needs_no_password = false;
  } else if (std::erase(user->passwords, hash) == 0) {
    return Status::invalid_argument(
        "The password you are trying to remove from the user does not exist");
  }
  return {};
}

Status add_selector(const CommandTable& table, std::string_view rules, User* user) {
  Selector& selector = user->selectors.emplace_back();
  for (const std::string_view rule : split_words(rules)) {
    // In the users file it would end the selector.
    if (rule.ends_with(')')) return bad_rule();
    ASHLAR_TRY(apply_to_selector(table, rule, &selector));
  }
  return {};
}

bool is_password_rule(std::string_view rule) {
  return rule.find_first_of("><#!") == 0;
}

Status apply_to_user(const CommandTable& table, std::string_view rule, User* user) {
  if (rule.empty()) return {};
  if (is_password_rule(rule)) return change_password(rule[0], rule.substr(1), user);
  if (rule[0] == '(') return add_selector(table, rule.substr(1, rule.size() - 2), user);
  const std::string word = to_lower(rule);
  if (word == "on" || word == "off") {
    user->is_enabled = word == "on";
  } else if (word == "nopass" || word == "resetpass") {
    user->needs_no_password = word == "nopass";
    user->passwords.clear();
  } else if (word == "sanitize-payload") {
    user->payload_flag = "sanitize-payload";
  } else if (word == "skip-sanitize-payload") {
    user->payload_flag = "skip-sanitize-payload";
  } else if (word == "clearselectors") {
    user->selectors.resize(1);
  } else if (word == "reset") {
    *user = {.name = user->name, .payload_flag = "sanitize-payload"};
  } else {
    return apply_to_selector(table, rule, &user->selectors.front());
  }
  return {};
}

RuleError too_many_rules() {
  return {0, "",
          "The rules of a user may take at most " + std::to_string(kMostRuleBytes) + " bytes"};
}

}  // namespace

bool is_user_name(std::string_view name) {
  return !name.empty() && name.size() <= kMostUserNameBytes && !has_separator(name);
}

std::optional<RuleError> apply_rules(const CommandTable& table, Arguments words, User* user) {
  std::size_t bytes = 0;
  for (const std::string_view word : words) bytes += word.size() + 1;
  if (bytes > kMostRuleBytes) return too_many_rules();
  for (std::size_t next = 0; next < words.size();) {
    const std::size_t first = next++;
    std::string rule(words[first]);
    while (rule.starts_with('(') && !rule.ends_with(')')) {
      if (next == words.size()) {
        return RuleError{first, "",
                         "Unmatched parenthesis in acl selector starting at '" +
                             censor_rule(words[first]) + "'."};
      }
      rule.append(" ").append(words[next++]);
    }
    const Status status = apply_to_user(table, rule, user);
    if (!status.ok()) return RuleError{first, std::move(rule), std::string(status.message())};
  }
  for (Selector& selector : user->selectors) deny_counterparts(table, &selector);
  if (user->describe().size() > kMostRuleBytes) return too_many_rules();
  return std::nullopt;
}

std::string censor_rule(std::string_view rule) {
  constexpr std::size_t kHashLikeDigits = 32;
  std::size_t digits = 0;
  for (std::size_t i = 0; i < rule.size(); ++i) {
    if (is_password_rule(rule.substr(i, 1))) return excerpt(rule.substr(0, i + 1)) + "(redacted)";
    digits = std::isxdigit(static_cast<unsigned char>(rule[i])) != 0 ? digits + 1 : 0;
    if (digits == kHashLikeDigits) return "(redacted)";
  }
  return excerpt(rule);
}

}  // namespace ashlar::redis
