// The transactions, snapshots and cursors that a holder's own handle has on its engine.
#pragma once

#include <memory>

#include "connect/direct_gate.h"

namespace ashlar::sharing {

// Each keeps the engine open, so a holder gives its folder up only after they have ended. A
// snapshot may outlive its database, so it also keeps the gate.
Scan hold_rows(DirectGate::Use use, Scan rows);
std::shared_ptr<TransactionBackend> hold_transaction(DirectGate::Use use,
                                                     std::shared_ptr<TransactionBackend> begun);
Snapshot hold_snapshot(std::shared_ptr<DirectGate> gate, DirectGate::Use use);

}  // namespace ashlar::sharing
