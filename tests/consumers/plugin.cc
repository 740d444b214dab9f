#include <ashlar/batch_job.h>

#include "modules.h"

std::unique_ptr<ashlar::Database> connect_in_plugin(const std::string& folder) {
  return ashlar::Database::connect(folder,
                                   {.database = {.durability = ashlar::Durability::kProcess}})
      .value();
}

ashlar::Status delete_in_plugin(ashlar::Database& database) {
  return ashlar::delete_where_in_batches(database, "none:", "n = 1").status();
}
