#include "cluster/front/query_rows.h"

#include <algorithm>
#include <set>
#include <utility>

#include "query/query_spec.h"
#include "query/resume_token.h"

namespace ashlar::cluster {
namespace {

// The batches of all shards together take this fraction of the command's memory.
constexpr std::size_t kBatchMemoryDivisor = 16;
constexpr uint64_t kSpareBatchRows = 16;

}  // namespace

QueryRows::Row QueryRows::Batch::row(std::size_t number) const {
  const redis::ReplyValue* const items = &item(kRows).items[number * kRowItems];
  return {items[0].text, items[1].text, items[2].text, items[3].text};
}

QueryRows::QueryRows(const ClusterView* view, const redis::Call* call, Request request)
    : fan_out_(view, call),
      request_(std::move(request)),
      rows_(std::bind_front(&QueryRows::fetch_next, this)) {
  const std::size_t shards = fan_out_.count_shards(request_.slots);
  const uint64_t rows = request_.rows;
  batch_rows_ = request_.is_costly
                    ? rows
                    : std::min(rows, rows / shards + rows / shards / 2 + kSpareBatchRows);
  batch_bytes_ = call->allowance().memory_limit() / kBatchMemoryDivisor / shards;
}

Status QueryRows::fetch(SlotRange slots, const std::string& after,
                        std::vector<Batch>* batches) const {
  Words words{"ASH.PART", "ROWS", std::to_string(batch_rows_), std::to_string(batch_bytes_),
              after,      plan_};
  words.insert(words.end(), request_.command.begin(), request_.command.end());
  ASHLAR_TRY_ASSIGN(std::vector<FanOut::Answer> answers, fan_out_.read({slots}, words));
  for (FanOut::Answer& answer : answers) {
    if (answer.reply.items.size() != Batch::kItems) return unexpected_reply();
    batches->push_back({std::move(answer)});
  }
  return {};
}

void QueryRows::clear() {
  for (const Batch& batch : rows_.batches) fan_out_.release(batch.answer);
  rows_.batches.clear();
}

Status QueryRows::restart(std::string plan) {
  clear();
  plan_ = std::move(plan);
  ASHLAR_TRY(fetch(request_.slots, request_.after, &rows_.batches));
  return request_.is_collated ? check_collations() : Status();
}

// A token's fingerprint covers the version of the collation. For later batches the shard checks it.
Status QueryRows::check_collations() const {
  std::set<uint64_t> fingerprints;
  for (const Batch& batch : rows_.batches) {
    if (batch.size() == 0) continue;
    ASHLAR_TRY_ASSIGN(const ResumePoint point, ResumePoint::parse(batch.row(0).token));
    fingerprints.insert(point.fingerprint);
  }
  if (fingerprints.size() <= 1) return {};
  return redis::command_error(
      "ERR the shards' leaders have different ICU versions, so their rows cannot be sorted by one "
      "collation; see ASH.UPGRADE STATUS");
}

bool QueryRows::is_complete() const {
  return std::ranges::all_of(
      rows_.batches, [](const Batch& batch) { return batch.item(Batch::kHasMore).number == 0; });
}

bool QueryRows::have_one_order() const {
  return std::ranges::all_of(rows_.batches, [&](const Batch& batch) {
    return batch.item(Batch::kOrder).text == rows_.batches.front().item(Batch::kOrder).text;
  });
}

// Each shard plans for its own data. If they differ, all use the index that one has chosen. If they
// cannot, as while the index is built, all scan. A token has settled the order already.
Status QueryRows::start() {
  ASHLAR_TRY(restart({}));
  if (have_one_order()) return {};
  const auto indexed = std::ranges::find_if(
      rows_.batches, [](const Batch& batch) { return !batch.item(Batch::kPlan).text.empty(); });
  if (indexed != rows_.batches.end()) {
    if (!request_.after.empty()) return {};
    const Status status = restart(indexed->item(Batch::kPlan).text);
    const bool is_refused = redis::is_generic(redis::kind_of(status));
    ASHLAR_TRY(is_refused || (status.ok() && !have_one_order()) ? restart("scan") : status);
    if (have_one_order()) return {};
  }
  if (request_.after.empty()) return redis::try_again("the nodes are being upgraded");
  return Status::invalid_argument(
      "the resume token orders times by instant, which a node of release 0.6.0 cannot: begin anew");
}

Result<std::vector<QueryRows::Batch>> QueryRows::fetch_next(const std::vector<Batch>& used) const {
  std::vector<Batch> further;
  for (const Batch& batch : used) {
    if (batch.item(Batch::kHasMore).number != 0 && batch.size() > 0)
      ASHLAR_TRY(
          fetch(batch.answer.slots, std::string(batch.row(batch.size() - 1).token), &further));
    fan_out_.release(batch.answer);
  }
  return further;
}

Result<std::optional<QueryRows::Row>> QueryRows::peek() {
  ASHLAR_TRY_ASSIGN(const Batch* const first, rows_.peek());
  return first == nullptr ? std::nullopt : std::optional(first->row(first->next));
}

Words command_for_shards(const redis::Call& call, const QueryOptions& options) {
  Words words = with_arguments({}, call.args);
  if (lacks_sort_guard(options)) words.insert(words.end(), {"SORTBY", std::string(kSortGuard)});
  return words;
}

uint64_t rows_to_read(uint64_t skip, uint64_t limit) {
  constexpr uint64_t kMost = INT64_MAX;
  return std::min(kMost, std::min(skip, kMost) + std::min(limit, kMost));
}

}  // namespace ashlar::cluster
