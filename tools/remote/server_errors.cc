#include "tools/remote/server_errors.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/try.h"

namespace ashlar::tools::remote {
namespace {

constexpr std::string_view kAbortedExec = "EXECABORT Transaction discarded because of: ";

constexpr std::pair<std::string_view, StatusCode> kErrorCodes[] = {
    {"WRONGTYPE", StatusCode::kWrongType}, {"TXCONFLICT", StatusCode::kConflict},
    {"DUPLICATE", StatusCode::kDuplicate}, {"NOSPACE", StatusCode::kNoSpace},
    {"OOM", StatusCode::kOutOfMemory},     {"MISCONF", StatusCode::kReadOnly},
    {"IOERR", StatusCode::kIoError},       {"UNCERTAIN", StatusCode::kIoError},
    {"TOOOLD", StatusCode::kNotFound},     {"NOREPLICAS", StatusCode::kBusy},
    {"LOADING", StatusCode::kBusy},        {"TRYAGAIN", StatusCode::kBusy},
    {"CLUSTERDOWN", StatusCode::kBusy}};

// Redis clients expect ERR for a limit too, so only the wording tells it from a mistake.
constexpr std::string_view kLimitPhrases[] = {
    "; the limit is ",       "client-memory",          "take more than ",
    "takes more than ",      "need more than ",        "': more than ",
    "more than any commit",  "would be nested deeper", "may examine at most",
    "would copy more than ", "'s limit is ",           ": the limit is ",
    "a commit has at most",  "a database has at most", " JSON values"};

Status status_of_mistake(std::string_view text, std::string_view server) {
  const auto has = [&](std::string_view phrase) { return text.find(phrase) != text.npos; };
  if (text.starts_with("no index '") || text.starts_with("no savepoint '")) {
    return Status::not_found(std::string(text));
  }
  if (text.starts_with("unknown command")) {
    return Status::unsupported(fmt::format("{} is not ashlar-server, or is too old: {}", server,
                                           text.substr(0, text.find(','))));
  }
  if (has("would cover several shards")) {
    return Status::invalid_argument(
        "in a cluster with several shards, a transaction can use only single keys of one slot, and "
        "there is no feed of all changes");
  }
  return {std::ranges::any_of(kLimitPhrases, has) ? StatusCode::kTooLarge
                                                  : StatusCode::kInvalidArgument,
          std::string(text)};
}

Status status_of_error(std::string_view text, std::string_view server) {
  if (text.starts_with(kAbortedExec)) text.remove_prefix(kAbortedExec.size());
  const std::string_view code = text.substr(0, text.find(' '));
  const std::string rest(text.substr(std::min(text.size(), code.size() + 1)));
  for (const auto& [word, status_code] : kErrorCodes) {
    if (code == word) return {status_code, rest};
  }
  if (code == "READONLY") {
    return Status::read_only(fmt::format("{} is a replica; write to its primary", server));
  }
  if (code == "NOPERM" || code == "NOAUTH")
    return Status::invalid_argument("permission denied: " + rest);
  if (code == "CROSSSLOT") {
    return Status::invalid_argument(
        "in a cluster, the keys of a transaction must share a slot; give them the same {hash tag}");
  }
  if (code == "MOVED" || code == "ASK") return Status::busy("the cluster's nodes keep redirecting");
  if (code == "TXABORTED") {
    const bool is_too_old = rest.find("too long") != std::string::npos;
    return {is_too_old ? StatusCode::kAborted : StatusCode::kConflict,
            rest.substr(0, rest.find("; end it"))};
  }
  return status_of_mistake(code == "ERR" ? rest : text, server);
}

}  // namespace

Status status_of_reply(const client::Reply& reply, std::string_view server) {
  if (client::is_error(reply)) return status_of_error(reply.text, server);
  const auto error = std::ranges::find_if(reply.items, client::is_error);
  return error == reply.items.end() ? Status() : status_of_error(error->text, server);
}

Status unexpected_reply() {
  return Status::io_error("the server's reply has an unexpected form");
}

}  // namespace ashlar::tools::remote
