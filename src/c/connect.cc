// Connecting to a shared folder or a server.
#include "c/arguments.h"
#include "c/boundary.h"

namespace ashlar::c {
namespace {

Result<ConnectOptions> connect_options(const ashlar_connect_options& given) {
  ConnectOptions options;
  ASHLAR_TRY_ASSIGN(options.database, open_options(given.database));
  // The guests of this process may have change feeds.
  if (given.database.log_retention == 0) options.database.log_retention = Options().log_retention;
  if (given.timeout_ms == ASHLAR_NO_TIMEOUT) {
    options.timeout = {};
  } else if (given.timeout_ms != 0) {
    ASHLAR_TRY_ASSIGN(options.timeout, duration(given.timeout_ms, "timeout_ms"));
  }
  options.user = optional_text(given.user);
  if (given.password != nullptr) options.password = given.password;
  options.tls_ca_file = optional_text(given.tls_ca_file);
  options.tls_certificate_file = optional_text(given.tls_certificate_file);
  options.tls_key_file = optional_text(given.tls_key_file);
  return options;
}

}  // namespace

#pragma GCC visibility push(default)
extern "C" ashlar_status ashlar_connect(const char* target, const ashlar_connect_options* options,
                                        ashlar_db** db) {
  return produce(db, [&]() -> Result<ashlar_db*> {
    auto handle = std::make_unique<ashlar_db>();
    handle->is_connected = true;
    ASHLAR_TRY_ASSIGN(handle->database, call(Database::connect, text(target, "target"),
                                             connect_options(or_defaults(options))));
    return handle.release();
  });
}
#pragma GCC visibility pop

}  // namespace ashlar::c
