// A Database on an endpoint.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "remote/endpoint.h"

namespace ashlar::sharing {

// Called once in each process that uses the database. It must not block.
using MakeEndpoint = std::function<std::shared_ptr<remote::Endpoint>()>;

// Fails if the endpoint cannot be reached. Of the options, `read_only` and `logger` count here.
Result<std::unique_ptr<Database>> connect_through(MakeEndpoint make_endpoint, std::string path,
                                                  const Options& options);

}  // namespace ashlar::sharing
