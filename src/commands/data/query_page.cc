#include "commands/data/query_page.h"

#include "base/hash.h"

namespace ashlar::redis::query_commands {

void note_row(const Call& call, uint64_t scan, std::string_view name) {
  std::string buffer;
  call.store.expiring_reads().note_row(scan, stored_key({call.database, name}, &buffer));
}

// The pages of a scan have the same arguments, apart from LIMIT, SKIP and AFTER. Following the
// tokens to the end is a whole scan, whatever the size of the pages. A single page with LIMIT is
// not.
void Page::note_rows(bool is_last) const {
  if (clauses_.scan != 0) {
    for (const std::string& key : keys_) note_row(call_, client_scan(clauses_.scan), key);
    return call_.store.expiring_reads().set_whole(client_scan(clauses_.scan), is_last);
  }
  const bool has_second = call_.args.size() > 2 && !is_word(call_.args[0], "ash.prefix");
  const uint64_t scan = hash_key(std::string(call_.args[1]) + '\0' +
                                 std::string(has_second ? call_.args[2] : "") + clauses_.shape);
  const bool is_first = clauses_.query.after.empty();
  ExpiringReads& reads = call_.store.expiring_reads();
  if (clauses_.is_stopped) reads.set_whole(scan, false);
  if (is_first) reads.close_scan(scan);
  for (const std::string& key : keys_) note_row(call_, scan, key);
  reads.set_whole(scan, is_last && !(is_first && clauses_.has_limit()));
}

}  // namespace ashlar::redis::query_commands
