#include "tools/migrate/ledger.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/try.h"

namespace ashlar::tools::migrate {
namespace {

constexpr std::size_t kLedgerPartEntries = 32 << 10;
constexpr std::size_t kLedgerPartBytes = kLedgerPartEntries * sizeof(LedgerEntry);

}  // namespace

Result<Marker> Ledger::load() {
  if (unsaved_) return Marker{header_, unsaved_};
  std::string bytes;
  for (std::size_t asked = 0; bytes.size() == asked; asked += kLedgerPartBytes) {
    ASHLAR_TRY_ASSIGN(const std::string part, target_.read_range(key_, asked, kLedgerPartBytes));
    bytes += part;
  }
  return Marker::parse(bytes);
}

Status Ledger::store(std::string header, LedgerEntries entries) {
  if (entries.size() >= kMaximumKeys) stop_recording("it has too many keys");
  header_ = std::move(header);
  unsaved_ = std::move(entries);
  return save();
}

Status Ledger::erase() {
  ASHLAR_TRY(writer_->erase(key_));
  return writer_->commit();
}

Status Ledger::save() {
  if (!unsaved_) return {};
  const LedgerEntries& entries = *unsaved_;
  ASHLAR_TRY(writer_->put_string(key_, header_, 0));
  ASHLAR_TRY(writer_->commit());
  ASHLAR_TRY(write(0, entries));
  size_ = stored_ = entries.size();
  unsaved_.reset();
  return {};
}

Status Ledger::announce(int database, const Names& names) {
  if (!unsaved_ && is_recording_ && size_ > 2 * stored_ + kLedgerPartEntries) {
    ASHLAR_TRY_ASSIGN(Marker marker, load());
    // Otherwise the claim is lost, and its next check says so.
    if (marker.header == header_ && marker.entries) {
      keep_latest_entries(&*marker.entries);
      ASHLAR_TRY(store(header_, std::move(*marker.entries)));
    }
  }
  ASHLAR_TRY(save());
  LedgerEntries intents;
  for (const std::string& name : names) intents.push_back(entry_of_intent({database, name}));
  ASHLAR_TRY(write(size_, intents));
  announced_at_ = std::exchange(size_, size_ + intents.size());
  return {};
}

Status Ledger::settle(LedgerEntries entries) {
  entries.resize(std::max<uint64_t>(entries.size(), size_ - announced_at_));
  size_ = announced_at_ + entries.size();
  return write(announced_at_, entries);
}

Status Ledger::write(uint64_t position, std::span<const LedgerEntry> entries) {
  for (std::size_t done = 0; is_recording_ && done < entries.size(); done += kLedgerPartEntries) {
    const auto part = entries.subspan(done, std::min(kLedgerPartEntries, entries.size() - done));
    const uint64_t offset = header_.size() + (position + done) * sizeof(LedgerEntry);
    Status status = writer_->put_range(key_, offset, encode_entries(part));
    if (status.ok()) status = writer_->commit();
    if (!status.is(StatusCode::kInvalidArgument) && !status.is(StatusCode::kTooLarge))
      ASHLAR_TRY(status);
    if (!status.ok()) stop_recording(status.message());
  }
  return {};
}

void Ledger::stop_recording(std::string_view reason) {
  if (!std::exchange(is_recording_, false)) return;
  on_note_(fmt::format(
      "warning: the target keeps no record of the copied keys, so a rerun may need --replace: {}",
      reason));
}

}  // namespace ashlar::tools::migrate
