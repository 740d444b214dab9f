// Keeps the passwords of URLs out of the process list.
#pragma once

#include <algorithm>
#include <span>
#include <string>
#include <vector>

#include "client/url.h"

namespace ashlar::client {

// A copy of the arguments of main(). In the originals, which every local user can read, the
// constructor overwrites the passwords.
class ProgramArguments {
 public:
  ProgramArguments(int argc, char** argv) : copies_(argv, argv + argc) {
    for (const std::string& copy : copies_) pointers_.push_back(copy.c_str());
    for (char* const original : std::span(argv, copies_.size())) {
      std::string word = original;
      std::ranges::replace(word, ' ', '+');  // a blank would end the URL
      std::string hidden = hide_passwords(word);
      if (hidden == word) continue;
      while (hidden.size() > word.size()) hidden.erase(hidden.find('*'), 1);
      hidden.resize(word.size());
      std::ranges::copy(hidden, original);
    }
  }
  ProgramArguments(const ProgramArguments&) = delete;
  ProgramArguments& operator=(const ProgramArguments&) = delete;

  const char* const* values() const { return pointers_.data(); }

 private:
  const std::vector<std::string> copies_;
  std::vector<const char*> pointers_;
};

}  // namespace ashlar::client
