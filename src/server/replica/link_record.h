// Shows a replication link in CLIENT LIST, so that CLIENT KILL or a change of its user can cut it.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "net/stream.h"
#include "server/state/client_registry.h"

namespace ashlar::redis {

// The link is listed while this lives.
class LinkRecord {
 public:
  LinkRecord(ClientRegistry* registry, ClientRecord::Kind kind, std::string address,
             std::shared_ptr<net::Stream> stream, std::shared_ptr<const User> user = nullptr)
      : registry_(*registry), record_(std::make_shared<ClientRecord>()) {
    record_->id = registry_.new_id();
    record_->kind = kind;
    record_->address = std::move(address);
    record_->active_ns = record_->connected_ns = steady_ns();
    record_->kill = [stream = std::move(stream)] { stream->shut_down(); };
    {
      const Locked lock(record_->mutex);
      record_->user = std::move(user);
    }
    registry_.add(record_);
  }
  ~LinkRecord() { registry_.remove(record_->id); }
  LinkRecord(const LinkRecord&) = delete;
  LinkRecord& operator=(const LinkRecord&) = delete;

  void note_activity() const { record_->active_ns = steady_ns(); }

 private:
  ClientRegistry& registry_;
  const std::shared_ptr<ClientRecord> record_;
};

}  // namespace ashlar::redis
