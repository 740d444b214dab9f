#include "connect/receipts.h"

#include <random>

#include "api/back_off.h"
#include "base/coding.h"
#include "base/format_version.h"
#include "base/key_space.h"
#include "connect/execute.h"
#include "connect/wire.h"
#include "query/listed_keys.h"
#include "types/format_record.h"

namespace ashlar::sharing {
namespace {

constexpr uint64_t kReceiptFormat = 5;
static_assert(kReceiptFormat <= kNewestFormatOfReads);  // [FMT-3] A change feed enables receipts.
constexpr std::chrono::hours kReceiptLifetime{24};

std::string key_of_slot(uint64_t slot) {
  std::string key(kReceiptPrefix);
  append_fixed(&key, slot);
  return key;
}

}  // namespace

Status ReceiptStore::enable() {
  static_assert(kReceiptFormat <= kCommonFormat, "a server's replicas must support receipts");
  if (is_enabled_) return {};
  ASHLAR_TRY(database_.transact([](Transaction& transaction) {
    return redis::raise_format_version(*DatabaseInternals::state(transaction), kReceiptFormat);
  }));
  is_enabled_ = true;
  return {};
}

Status ReceiptStore::add_receipt(EngineTransaction& transaction, const Receipt& receipt,
                                 const Answer& answer) const {
  TransactionState& state = transaction.state();
  if (receipt.slot == 0 || state.writes().empty()) return {};
  std::string record;  // [SHARE-2]
  append_varint(&record, receipt.number);
  encode(answer, &record);
  return state.set(key_of_slot(receipt.slot), record, kReceiptLifetime);
}

Status ReceiptStore::commit(EngineTransaction& transaction, const Receipt& receipt,
                            const Answer& answer) {
  if (receipt.slot != 0 && !transaction.state().writes().empty()) ASHLAR_TRY(enable());
  ASHLAR_TRY(add_receipt(transaction, receipt, answer));
  return transaction.commit(false);
}

Result<Answer> ReceiptStore::attempt(const Call& call) {
  const auto begun = HolderBackend(database_, *this)
                         .new_transaction({.durability = call.write.durability, .owner = "guest"});
  EngineTransaction& transaction = *begun;
  const bool has_one_key = call.batch == nullptr && call.query == nullptr;
  if (!has_one_key) transaction.ignoring_expiry();
  // Enabling receipts and correcting the clock commit, which a rebase cannot.
  if (!has_one_key || !is_enabled_ || call.method == Method::kExpire) {
    Result<Answer> answer = execute(transaction, call);
    if (answer.ok()) ASHLAR_TRY(commit(transaction, call.receipt, *answer));
    return answer;
  }
  // [TXN-9] The receipt has the answer, so a rebase writes it again too.
  Answer answer;
  const std::function<Status(EngineTransaction&)> change = [&](EngineTransaction& on) -> Status {
    ASHLAR_TRY_ASSIGN(answer, execute(on, call));
    return add_receipt(on, call.receipt, answer);
  };
  ASHLAR_TRY(transaction.change_key(call.key, change));
  ASHLAR_TRY(transaction.commit(false));
  return answer;
}

Result<Answer> ReceiptStore::write(const Call& call) {
  Engine& engine = DatabaseInternals::engine(database_);
  if (call.method == Method::kCompareAndSet) {
    ASHLAR_TRY(engine.expiry_of(call.write.ttl).status());
  }
  for (BackOff back_off(engine);; back_off.pause()) {
    const uint64_t begun_ns = engine.env().monotonic_ns();
    Result<Answer> answer = attempt(call);
    if (answer.status().is(StatusCode::kTooLarge) && call.query != nullptr)
      return advise_batches(call.value, answer.status());
    if (!answer.status().is(StatusCode::kConflict)) return answer;
    // Other writes are tried until they succeed.
    if (call.query != nullptr) ASHLAR_TRY(back_off.check_query_retry(begun_ns));
  }
}

Result<Answer> ReceiptStore::find(const Receipt& receipt) {
  // The answer must also hold after a power loss.
  ASHLAR_TRY(database_.sync());
  ASHLAR_TRY(enable());
  TransactionState reader(DatabaseInternals::engine(database_), {.read_only = true});
  std::string record;
  ASHLAR_TRY(reader.get(key_of_slot(receipt.slot), &record, nullptr));
  ByteReader in(record);
  if (in.varint() != receipt.number) return Status::no_such_key();
  Answer answer;
  ASHLAR_TRY(decode(in.bytes(in.left()), &answer));
  return answer;
}

Receipt ReceiptSlots::take() {
  const Locked lock(mutex_);
  if (free_.empty()) return {random_id()};
  const Receipt slot = free_.back();
  free_.pop_back();
  return slot;
}

void ReceiptSlots::give_back(const Receipt& slot) {
  const Locked lock(mutex_);
  free_.push_back(slot);
}

Result<Answer> ReceiptSlots::send_once(Call call, Receipt slot, const Send& send) {
  ++slot.number;
  call.receipt = slot;
  const auto sent = std::chrono::system_clock::now();
  Result<Answer> answer = send(call);
  if (answer.status().subcode() == StatusSubcode::kReplyLost) {  // [SHARE-3]
    answer = find_({.method = Method::kFindReceipt, .receipt = slot});
    const bool is_recent = std::chrono::system_clock::now() - sent < kReceiptLifetime / 2;
    if (answer.status().is(StatusCode::kNotFound) && is_recent) {  // [SHARE-4]
      answer = remote::unreachable("the folder's holder has ended");
    } else if (!answer.ok()) {
      return remote::uncertain("the folder's holder has ended; " +
                               std::string(answer.status().message()));
    }
  }
  // A write that commits late would replace the receipt of the slot's next one.
  if (!answer.status().is(StatusCode::kUncertain)) give_back(slot);
  return answer;
}

uint64_t random_id() {
  std::random_device source;
  return std::uniform_int_distribution<uint64_t>(1)(source);
}

}  // namespace ashlar::sharing
