// Uses the inline functions and templates of the public headers that call into the library.
// tests/install_test links it with libashlar.so.
#include <cstdio>

#include "ashlar/database.h"
#include "ashlar/repair.h"

int main(int argc, char** argv) {
  if (argc != 2) return 2;
  auto db = ashlar::Database::open(argv[1]).value();

  ashlar::Batch batch;
  batch.set_until("a", R"({"n":1})", uint64_t{1} << 50);
  int writes = 0;
  batch.for_each([&](auto&&...) { ++writes; });
  const ashlar::Status written = db->transact([&](auto& tx) { return tx.write(batch); });

  const ashlar::Status missing = db->get("b").status();
  ashlar::Status copy;
  copy = missing;
  bool found = false;
  {
    const ashlar::Snapshot snapshot = db->snapshot();
    const ashlar::DocumentRange range = db->find("", "n = 1", {.snapshot = &snapshot});
    found = range.to_vector().size() == 1 && !range.resume_token().empty();
  }

  const bool passed =
      writes == 1 && written.ok() && found && ashlar::to_string(copy.code()) == "not found" &&
      !ashlar::RepairReport().to_json().empty() && ashlar::Database::close(std::move(db)).ok();
  if (!passed) std::fputs("a call returned a wrong result\n", stderr);
  return passed ? 0 : 1;
}
