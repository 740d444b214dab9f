// Runs a call on the public classes.
#pragma once

#include "remote/endpoint.h"

namespace ashlar::sharing {

using remote::Endpoint;
using rpc::Answer;
using rpc::answer_of;
using rpc::Call;
using rpc::Method;

// The database must come from open().
Result<Answer> execute(Database& database, const Call& call);
Result<Answer> execute(Transaction& transaction, const Call& call);
rpc::Scan open_cursor(const Database& database, const Call& call);
rpc::Scan open_cursor(Transaction& transaction, const Call& call);

}  // namespace ashlar::sharing
