// Runs the lines of cases.jsonl from standard input.
//
//   call_runner cpp|header|c open|connect|memory TARGET [transaction]
#include <iostream>

#include "runner.h"

int main(int argc, char** argv) try {
  using namespace ashlar;
  const std::vector<std::string> words(argv, argv + argc);
  const std::string &language = words.at(1), &how = words.at(2), &target = words.at(3);
  Db db;
  if (language != "c" && how == "memory") {
    db = Db(Database::memory().value());
  } else if (language != "c") {
    db = how == "connect" ? connect(target) : open(target);
  }
  for (std::string line; std::getline(std::cin, line);) {
    const Json parsed = Json::parse(line);
    const calls::Case given{parsed.at("call"), parsed.at("arguments")};
    Json outcome;
    try {
      const auto result = language == "c" ? run_in_c(target, how, given)
                          : language == "cpp"
                              ? run_in_cpp(db.database(), given, words.size() > 4)
                              : calls::header::run_in_header(db, given, words.size() > 4);
      outcome = result ? Json{{"result", *result}} : Json{{"lacks", true}};
    } catch (const calls::Failed& failed) {
      outcome = {{"error", failed.code}, {"index", failed.index}};
    }
    std::cout << outcome << "\n";
  }
  return 0;
} catch (const std::exception& error) {
  std::cerr << error.what() << "\n";
  return 1;
}
