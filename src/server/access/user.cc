#include "server/access/user.h"

#include <openssl/crypto.h>
#include <openssl/sha.h>

#include <algorithm>

#include "base/check.h"
#include "base/hex.h"

namespace ashlar::redis {
namespace {

void append_rule(std::string* rules, std::string_view rule) {
  if (!rules->empty() && !rule.empty()) *rules += ' ';
  *rules += rule;
}

}  // namespace

PasswordHash hash_password(std::string_view password) {
  PasswordHash hash{};
  const unsigned char* const result =
      SHA256(reinterpret_cast<const unsigned char*>(password.data()), password.size(), hash.data());
  ASHLAR_CHECK(result != nullptr);
  return hash;
}

bool Selector::has_all_keys() const {
  return std::ranges::count(keys, KeyPattern{"*", kFullAccess}) > 0;
}

std::string Selector::describe_commands() const {
  std::string rules;
  for (const std::string& rule : command_rules) append_rule(&rules, rule);
  return rules;
}

std::string Selector::describe_keys() const {
  if (has_all_keys()) return "~*";
  std::string rules;
  for (const auto& [pattern, access] : keys) {
    const char* const mark = access == kFullAccess ? "~" : access == kReadAccess ? "%R~" : "%W~";
    append_rule(&rules, mark + pattern);
  }
  return rules;
}

std::string Selector::describe_channels() const {
  if (has_all_channels) return "&*";
  std::string rules;
  for (const std::string& pattern : channels) append_rule(&rules, "&" + pattern);
  return rules;
}

std::string Selector::describe() const {
  std::string rules = describe_keys();
  if (!has_all_channels) append_rule(&rules, "resetchannels");
  append_rule(&rules, describe_channels());
  append_rule(&rules, describe_commands());
  return rules;
}

bool User::is_unrestricted() const {
  return std::ranges::any_of(selectors, [](const Selector& selector) {
    return selector.commands.all() && selector.has_all_keys() && selector.has_all_channels;
  });
}

bool User::has_password(const PasswordHash& offered) const {
  bool is_known = false;
  for (const PasswordHash& hash : passwords) {
    is_known |= CRYPTO_memcmp(hash.data(), offered.data(), hash.size()) == 0;
  }
  return is_known;
}

std::vector<std::string_view> User::flags() const {
  std::vector<std::string_view> names{is_enabled ? "on" : "off"};
  if (needs_no_password) names.emplace_back("nopass");
  if (!payload_flag.empty()) names.push_back(payload_flag);
  return names;
}

std::string User::describe() const {
  std::string line = "user " + name;
  for (const std::string_view flag : flags()) append_rule(&line, flag);
  for (const PasswordHash& hash : passwords) append_rule(&line, "#" + to_hex(hash));
  append_rule(&line, selectors.front().describe());
  for (const Selector& selector : std::span(selectors).subspan(1)) {
    append_rule(&line, "(" + selector.describe() + ")");
  }
  return line;
}

}  // namespace ashlar::redis
