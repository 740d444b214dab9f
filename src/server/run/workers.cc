#include "server/run/workers.h"

#include <utility>

namespace ashlar::redis {

Workers::Workers(TimerThread* timers, Executor* executor, Place place, std::size_t most_threads)
    : executor_(*executor),
      place_(place),
      pool_(timers, {.thread_name = place == Place::kReader ? "ashlar-reader" : "ashlar-scanner",
                     .concurrency = most_threads,
                     .maximum_threads = most_threads}) {}

void Workers::submit(ClientPointer client) {
  pool_.submit([this, client = std::move(client)] {
    client->record->is_on_worker = true;
    executor_.run(*client, place_);
    client->record->is_on_worker = false;
    client->home->put(return_notice(*client));
    client->home->ring();
  });
}

}  // namespace ashlar::redis
