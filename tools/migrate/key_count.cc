#include "tools/migrate/key_count.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/try.h"
#include "tools/migrate/replies.h"

namespace ashlar::tools::migrate {
namespace {

// Ashlar's INFO estimates a larger number.
constexpr uint64_t kMaximumExactInfoKeys = 10'000;

Result<KeyCount> count_part(const client::Url& url, bool is_ashlar,
                            client::ConnectionOptions options) {
  // Ashlar's DBSIZE scans the keys, so it gets any time as long as the server answers probes.
  options.probes_server = true;
  ASHLAR_TRY_ASSIGN(const auto connection, client::Connection::open(url, options));
  ASHLAR_TRY_ASSIGN(const Reply info, connection->call({"INFO", "keyspace"}));
  KeySpace listed;
  for (const KeySpace& space : listed_databases(info.text, url)) {
    if (space.url.database == url.database) listed = space;
  }
  if (!is_ashlar && listed.keys > 0)
    return KeyCount{listed.keys, listed.keys - std::min(listed.keys, listed.expiring_keys), false};
  // Ashlar hides from DBSIZE, as from SCAN, the keys that the user may not read.
  ASHLAR_TRY_ASSIGN(const Reply probe, connection->call({"TYPE", "\x01 any key"}));
  if (is_ashlar && client::error_kind(probe) == client::ErrorKind::kNoPermission) {
    const bool is_exact = listed.keys <= kMaximumExactInfoKeys && !client::is_error(info);
    return KeyCount{listed.keys, 0, is_exact, !is_exact};
  }
  connection->send(client::Words{"DBSIZE"});
  ASHLAR_TRY_ASSIGN(const Reply size, connection->receive(is_ashlar));
  return KeyCount{static_cast<uint64_t>(std::max<int64_t>(0, size.number)), 0, is_ashlar};
}

}  // namespace

Result<KeyCount> count_keys(const Survey& survey, const client::ConnectionOptions& options) {
  KeyCount total;
  for (const client::Url& url : survey.parts) {
    ASHLAR_TRY_ASSIGN(const KeyCount part, count_part(url, survey.is_ashlar, options));
    total = {total.keys + part.keys, total.lasting + part.lasting, total.is_exact && part.is_exact,
             total.may_hide_keys || part.may_hide_keys};
  }
  return total;
}

void note_unlisted_keys(const KeyCount& counted, const KeyCount& listed, LeftOut* left_out) {
  const uint64_t shortfall = counted.keys - std::min(counted.keys, listed.keys);
  const uint64_t certain =
      counted.is_exact ? shortfall : counted.lasting - std::min(counted.lasting, listed.lasting);
  const std::string where = fmt::format("it counts {} in all", counted.keys);
  constexpr const char* kWhat = "keys that the server counts but does not list";
  if (counted.may_hide_keys) {
    left_out->add_keys("keys outside the user's patterns, if any", "an estimate; give the user ~*",
                       std::max<uint64_t>(shortfall, 1));
  } else if (certain > 0) {
    left_out->add_keys(kWhat, where, certain);
  } else if (shortfall > 0) {
    left_out->add_other(fmt::format("{}, perhaps as they have expired", kWhat), where, shortfall);
  }
}

}  // namespace ashlar::tools::migrate
