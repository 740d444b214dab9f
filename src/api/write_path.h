// Which way a write goes that belongs to no transaction of the caller's.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <type_traits>
#include <utility>

#include "api/back_off.h"
#include "api/engine_transaction.h"
#include "ashlar/options.h"
#include "base/epoch.h"
#include "base/try.h"
#include "db/engine.h"
#include "index/index_catalogue.h"
#include "txn/transaction_state.h"

namespace ashlar::api {

// A write to keys that no index covers goes straight to the engine. Others go with the entries of
// the indexes, or as a transaction of their own, which writes the entries along.
//
// Ownership: what it refers to must outlive it.
// Threads:   any.
class WritePath {
 public:
  WritePath(Engine& engine, const IndexCatalogue& indexes) : engine_(engine), indexes_(indexes) {}

  // Calls direct(rules), for a commit under these rules, or, if covered(IndexSet) says so,
  // body(EngineTransaction&) in a transaction; either again until it meets no other commit. Both
  // return the same type, a Status or a Result.
  template <typename Covered, typename Direct, typename Body>
  auto run(std::string_view key, const WriteOptions& options, const char* owner, Covered&& covered,
           Direct&& direct, Body&& body) const -> std::invoke_result_t<Body&, EngineTransaction&> {
    while (true) {
      uint64_t rules = engine_.write_rules();
      if (rules % 2 != 0) [[unlikely]] {
        ASHLAR_TRY(engine_.check_process());
        const EpochGuard guard;
        const IndexSet& set = indexes_.set();
        if (covered(set)) break;
        rules = set.rules();
      }
      auto result = direct(rules);
      if (!status_of(result).is(StatusCode::kConflict)) return result;  // [ENG-4]
    }
    return run_on_key(key, options, owner, body);
  }

  // Calls direct(rules), or, if covered(IndexSet) says so, indexed(IndexSet), which writes the
  // entries along; either again until it meets no other commit. Both return a Status.
  template <typename Covered, typename Direct, typename Indexed>
  Status run_with_entries(Covered&& covered, Direct&& direct, Indexed&& indexed) const {
    for (BackOff back_off(engine_);;) {
      uint64_t rules = engine_.write_rules();
      bool is_covered = false;
      if (rules % 2 != 0) [[unlikely]] {
        ASHLAR_TRY(engine_.check_process());
        const EpochGuard guard;
        const IndexSet& set = indexes_.set();
        is_covered = covered(set);
        rules = set.rules();
      }
      const Status status = is_covered ? indexed(*indexes_.shared_set()) : direct(rules);
      if (!status.is(StatusCode::kConflict)) return status;  // [ENG-4] [IDX-4]
      if (is_covered) back_off.pause();
    }
  }

  // As run_transaction(), for a body that changes only this key. Its commit runs it again if the
  // key has changed [TXN-9], so that the updates of a hot key share a sync.
  template <typename Body, typename Outcome = std::invoke_result_t<const Body&, EngineTransaction&>>
  Outcome run_on_key(std::string_view key, const WriteOptions& options, const char* owner,
                     const Body& body) const {
    std::optional<Outcome> outcome;
    const std::function<Status(EngineTransaction&)> change = [&](EngineTransaction& transaction) {
      return status_of(outcome.emplace(body(transaction)));
    };
    const auto run = [&](EngineTransaction& transaction) {
      return transaction.change_key(key, change);
    };
    ASHLAR_TRY(run_transaction(options, owner, run, Isolation::kSerializable));
    return *std::move(outcome);
  }

  // Runs body(EngineTransaction&) in a transaction, again until it meets no other.
  template <typename Body>
  Status run_transaction(const WriteOptions& options, const char* owner, const Body& body,
                         Isolation isolation = Isolation::kSnapshot) const {
    ASHLAR_TRY(engine_.check_process());
    for (BackOff back_off(engine_);; back_off.pause()) {
      EngineTransaction transaction(std::make_shared<TransactionState>(
          engine_,
          TransactionOptions{
              .isolation = isolation, .durability = options.durability, .owner = owner},
          &indexes_));
      transaction.state().set_validates_expiry(true);
      Status done = body(transaction);
      if (done.ok()) done = transaction.commit(false);
      if (!done.is(StatusCode::kConflict)) return done;
    }
  }

 private:
  Engine& engine_;
  const IndexCatalogue& indexes_;
};

}  // namespace ashlar::api
