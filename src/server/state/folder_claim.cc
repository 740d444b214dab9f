#include "server/state/folder_claim.h"

#include <chrono>
#include <thread>
#include <utility>

#include "base/try.h"
#include "connect/folder_role.h"
#include "connect/rendezvous.h"

namespace ashlar::redis {
namespace {

constexpr std::chrono::seconds kStandInTimeout{60};
constexpr std::chrono::milliseconds kStandInPoll{2};

Result<std::unique_ptr<net::Listener>> listen_in_folder(const sharing::Rendezvous& place,
                                                        net::EventLoop& loop) {
  ASHLAR_TRY_ASSIGN(const auto socket, place.listen(sharing::kServerSocketName));
  return net::Listener::on_copy_of(loop, socket.get(),
                                   place.short_path(sharing::kServerSocketName));
}

}  // namespace

void FolderClaim::set_mark(const Settings& settings) {
  if (place_ != nullptr || settings.env != nullptr || settings.cluster.is_enabled()) return;
  place_ = sharing::Rendezvous::open(settings.dir).value_or(nullptr);
  if (place_ != nullptr) place_->set(sharing::Rendezvous::Mark::kServer, true);
}

// [SHARE-6]
void FolderClaim::announce(const Settings& settings) {
  using enum sharing::Rendezvous::Mark;
  set_mark(settings);
  if (place_ == nullptr) return;
  const bool takes_over = !settings.primary;  // a replica would replace the application's data
  place_->set(kTakeover, takes_over);
  const auto deadline = std::chrono::steady_clock::now() + kStandInTimeout;
  while (
      (place_->is_set_by_another(kStandIn) || (takes_over && place_->is_set_by_another(kHost))) &&
      std::chrono::steady_clock::now() < deadline) {
    std::this_thread::sleep_for(kStandInPoll);
  }
}

std::unique_ptr<net::Listener> FolderClaim::listen(const ServerState& server,
                                                   net::EventLoop& loop) {
  set_mark(server.settings);  // the folder may be new
  if (place_ == nullptr) return nullptr;
  if (!server.settings.has_folder_socket) {
    record_role(server, server.settings.primary.has_value());
    std::exchange(place_, nullptr)->remove_socket(sharing::kServerSocketName);
    return nullptr;
  }
  auto listener = listen_in_folder(*place_, loop);
  if (listener.ok()) {
    record_role(server, server.settings.primary.has_value());
    return *std::move(listener);
  }
  server.log(LogLevel::kWarning, "the folder has no socket for connect",
             {{"error", listener.status().to_string()}});
  place_.reset();
  return nullptr;
}

void record_role(const ServerState& server, bool is_replica) {
  if (server.settings.env != nullptr) return;
  const Status recorded = sharing::record_server_role(server.settings.dir, is_replica);
  if (recorded.ok()) return;
  server.log(LogLevel::kWarning, "the role was not recorded", {{"error", recorded.to_string()}});
}

}  // namespace ashlar::redis
