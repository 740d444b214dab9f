// What the program in host.cc and its plug-in in plugin.cc share. Each links the static library.
#pragma once

#include <ashlar/database.h>

#include <memory>
#include <string>

// The program uses neither of the calls behind these, so their code is only in the plug-in.
std::unique_ptr<ashlar::Database> connect_in_plugin(const std::string& folder);
ashlar::Status delete_in_plugin(ashlar::Database& database);
