// Runs the lines of cases.jsonl from standard input.
//
//   call_runner cpp|header|c open|connect TARGET [transaction]
#include <iostream>

#include "runner.h"

int main(int argc, char** argv) try {
  using namespace ashlar;
  const std::vector<std::string> words(argv, argv + argc);
  const bool connects = words.at(2) == "connect";
  const std::string& language = words.at(1);
  Db db;
  if (language != "c") db = connects ? connect(words.at(3)) : open(words.at(3));
  for (std::string line; std::getline(std::cin, line);) {
    const Json parsed = Json::parse(line);
    const calls::Case given{parsed.at("call"), parsed.at("arguments")};
    WarningScope scope(Dialect::kCpp);
    Json outcome;
    try {
      const auto result = language == "c" ? run_in_c(words.at(3), connects, given)
                          : language == "cpp"
                              ? run_in_cpp(db.database(), given, words.size() > 4)
                              : calls::header::run_in_header(db, given, words.size() > 4);
      outcome = result ? Json{{"result", *result}} : Json{{"lacks", true}};
    } catch (const calls::Failed& failed) {
      outcome = {{"error", failed.code}, {"index", failed.index}};
    }
    outcome["warnings"] = Json::array();
    for (const Warning& warning : scope.warnings()) outcome["warnings"].push_back(warning.text());
    std::cout << outcome << "\n";
  }
  return 0;
} catch (const std::exception& error) {
  std::cerr << error.what() << "\n";
  return 1;
}
