// Reads a list-append history from standard input, and prints its first anomaly. Exits with 0 if
// the history is strictly serializable, with 1 if it is not, and with 2 after a malformed line.
//
//   transaction BEGIN_NS END_NS IS_COMMITTED    followed by its operations, which are
//   append KEY VALUE
//   read KEY VALUE...
#include <cstdint>
#include <iostream>
#include <optional>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "support/history_checker.h"

namespace {

bool add_line(const std::string& line, std::vector<ashlar::ObservedTransaction>* history) {
  std::istringstream words(line);
  std::string name;
  words >> name;
  std::vector<uint64_t> numbers;
  for (uint64_t number = 0; words >> number;) numbers.push_back(number);
  if (!words.eof() || numbers.empty()) return false;
  if (name == "transaction" && numbers.size() == 3) {
    history->push_back({numbers[0], numbers[1], numbers[2] != 0, {}});
    return true;
  }
  ashlar::ObservedOperation operation;
  operation.key = static_cast<uint32_t>(numbers[0]);
  if (name == "append" && numbers.size() == 2) {
    operation.kind = ashlar::ObservedOperation::Kind::kAppend;
    operation.value = numbers[1];
  } else if (name == "read") {
    operation.list.assign(numbers.begin() + 1, numbers.end());
  } else {
    return false;
  }
  if (history->empty()) return false;
  history->back().operations.push_back(std::move(operation));
  return true;
}

}  // namespace

int main() {
  std::vector<ashlar::ObservedTransaction> history;
  for (std::string line; std::getline(std::cin, line);) {
    if (!add_line(line, &history)) {
      std::cerr << "malformed line: " << line << '\n';
      return 2;
    }
  }
  const std::optional<ashlar::Anomaly> anomaly = ashlar::find_anomaly(history);
  if (!anomaly) return 0;
  std::cout << anomaly->name << ": " << anomaly->description << '\n';
  return 1;
}
