// Names Ashlar's counterparts of Redis's settings and files. Each function returns an empty text if
// it recognises nothing.
#pragma once

#include <span>
#include <string>
#include <string_view>

namespace ashlar::redis {

// These continue the message of a refusal, and so start with a semicolon.
std::string hint_for_setting(std::string_view name);
// `words` are those of the command line that no flag has taken.
std::string hint_for_arguments(std::span<const std::string> words);
std::string hint_for_config_file(const std::string& content);

// Says how to import the dump or the AOF in a data directory.
std::string hint_for_data_directory(const std::string& folder);

}  // namespace ashlar::redis
