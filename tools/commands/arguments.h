// The words behind a command's name, sorted into arguments and options.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "ashlar/result.h"

namespace ashlar::tools {

struct CommandOption {
  std::string_view name;   // "--limit"
  std::string_view value;  // what follows it: "N"; empty for a switch
  std::string_view help;
};

// The options that stand before the command; tools/command_line.cc defines them.
inline constexpr std::string_view kProgramOptions[] = {
    "--memory",      "--durability",    "--compression",  "--log-archive",
    "--read-only",   "--no-create",     "--wait",         "--json",
    "--help",        "--version",       "--user",         "--password-file",
    "--tls-ca-file", "--tls-cert-file", "--tls-key-file", "--timeout"};

// `words` in order. Options may stand anywhere, as "--limit 5" or "--limit=5"; behind a word "--"
// everything is an argument.
class Arguments {
 public:
  // kInvalidArgument for an option that is not in `known`, or lacks its value.
  static Result<Arguments> parse(const std::vector<std::string>& words,
                                 const std::vector<CommandOption>& known);

  // A text that is an argument as a whole (tools/query/query_scanner.h), with options among its
  // words; it has no arguments if it is blank.
  static Result<Arguments> parse_text(std::string_view text,
                                      const std::vector<CommandOption>& known);

  std::size_t size() const { return words_.size(); }
  const std::string& operator[](std::size_t index) const { return words_[index]; }
  const std::vector<std::string>& words() const { return words_; }

  bool has(std::string_view option) const { return options_.contains(option); }
  // Empty if the option was not given.
  std::string_view value(std::string_view option) const;
  // The values of an option that may be repeated, joined with commas.
  std::string list(std::string_view option) const;
  // `otherwise` if the option was not given; kInvalidArgument if its value is no whole number.
  Result<uint64_t> count(std::string_view option, uint64_t otherwise) const;

  void replace(std::size_t index, std::string word) { words_[index] = std::move(word); }
  void set(std::string_view option, std::string value) {
    options_[std::string(option)] = {std::move(value)};
  }

 private:
  std::vector<std::string> words_;
  std::map<std::string, std::vector<std::string>, std::less<>> options_;
};

}  // namespace ashlar::tools
