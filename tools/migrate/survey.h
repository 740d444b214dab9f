// What a Redis holds, found before any key is copied.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "client/connection.h"
#include "tools/import/entry_source.h"
#include "tools/import/left_out.h"
#include "tools/migrate/cluster_layout.h"

namespace ashlar::tools::migrate {

// One database of one server.
struct KeySpace {
  client::Url url;  // with the database
  uint64_t keys = 0;
  uint64_t expiring_keys = 0;
  bool is_denied = false;   // the user may not select it
  SlotSet skipped_slots{};  // whose keys another KeySpace covers
  // Whether its SCAN rightly lists keys of slots that the server does not own.
  bool lists_foreign_keys = false;
  bool scans_all_shards = false;  // SCAN takes Ashlar's option ALLSHARDS
  bool is_of_jobs = false;        // only the records of jobs, which Ashlar's SCAN otherwise skips
};

struct Survey {
  std::vector<KeySpace> key_spaces;  // to be read in this order
  std::string layout_fingerprint;    // empty unless it is a Redis Cluster
  std::vector<client::Url> parts{};  // each database of each server that has keys of its own
  std::set<int> denied_databases{};  // have keys, but the user may not select them
  bool is_ashlar = false;
};

// What a server has besides keys.
struct ServerObjects {
  std::vector<std::string> libraries;  // their codes
  Result<std::vector<IndexInfo>> indexes = std::vector<IndexInfo>();
};

// Visits the server, or every master of its cluster.
//   kInvalidArgument  the login is refused, it is a Sentinel, Ashlar lacks the URL's database, or
//                     the other databases cannot be found or reached.
//   kIoError          a server cannot be reached, or a slot has no master.
//   kBusy             check_replica_link() fails, and `allows_stale` is false.
//   kUnsupported      it is an ashlar-server that check_peer_release() refuses.
Result<Survey> survey_source(const client::Url& url, const client::ConnectionOptions& options,
                             bool allows_stale, const OnNote& on_note, ServerObjects* objects,
                             LeftOut* left_out);

// The databases in the reply of INFO keyspace.
std::vector<KeySpace> listed_databases(const std::string& info, client::Url url);

// A cluster's databases 1 to 15 can be read only through a gateway. Fails unless the leaders'
// replies to INFO databases show that they are empty; with kBusy if a leader has not told.
Status require_only_database_0(const std::vector<client::Reply>& infos);

// kBusy if the server is a replica that is not known to follow its primary.
Status check_replica_link(client::Connection& connection, const client::Url& url);

// kConflict if slots have moved since the survey, because SCAN may then have missed keys.
Status check_slot_owners(const client::Url& url, const client::ConnectionOptions& options,
                         const Survey& survey);

// Whether both URLs lead to one server or cluster, as far as that can be learned.
bool is_same_server(const client::Url& one, const net::TlsContext* one_tls,
                    const client::Url& other, const net::TlsContext* other_tls);

}  // namespace ashlar::tools::migrate
