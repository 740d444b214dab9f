// What connect/wire.cc sends of each type.
#pragma once

#include <concepts>
#include <type_traits>

#include "connect/wire.h"

namespace ashlar::sharing::wire {

template <typename Actual, typename Type>
concept Is = std::same_as<std::remove_const_t<Actual>, Type>;

// The greatest value of each enumeration.
constexpr auto last(Method) {
  return Method::kEndTurn;
}
constexpr auto last(EntryKind) {
  return EntryKind::kDeleteRange;
}
constexpr auto last(Reply::Kind) {
  return Reply::Kind::kProgress;
}
constexpr auto last(StatusCode) {
  return StatusCode::kUncertain;
}
constexpr auto last(Durability) {
  return Durability::kProcess;
}
constexpr auto last(Isolation) {
  return Isolation::kSnapshot;
}
constexpr auto last(Batch::Operation) {
  return Batch::Operation::kDeleteRange;
}
constexpr auto last(Update::Kind) {
  return Update::Kind::kOperators;
}
constexpr auto last(Aggregate::Kind) {
  return Aggregate::Kind::kMaximum;
}
constexpr auto last(IndexState) {
  return IndexState::kFailed;
}
constexpr auto last(Change::Kind) {
  return Change::Kind::kPiece;
}
constexpr auto last(CollectionValue::Type) {
  return CollectionValue::Type::kSortedSet;
}

// Each passes the fields of a struct to `code`, which writes or reads them.
void fields(auto& /*code*/, Is<std::monostate> auto& /*of*/) {}
void fields(auto& code, Is<Request> auto& of) {
  code(of.session, of.wants_reply, of.wants_progress, of.call);
}
void fields(auto& code, Is<Reply> auto& of) {
  code(of.kind, of.status, of.answer, of.done, of.total);
}
void fields(auto& code, Is<Call> auto& of) {
  code(of.method, of.key, of.value, of.operand, of.expected, of.desired, of.number, of.reverse,
       of.limit, of.keys, of.batch, of.update, of.grouping, of.query, of.index, of.commit,
       of.write.durability, of.write.ttl, of.receipt.slot, of.receipt.number);
}
void fields(auto& code, Is<Batch::Write> auto& of) {
  code(of.operation, of.key, of.value, of.ttl, of.expires_at_ms);
}
void fields(auto& code, Is<Update::Change> auto& of) {
  code(of.kind, of.path, of.json);
}
void fields(auto& code, Is<Aggregate> auto& of) {
  code(of.kind, of.field, of.name);
}
void fields(auto& code, Is<Grouping> auto& of) {
  code(of.by, of.values);
}
void fields(auto& code, Is<IndexField> auto& of) {
  code(of.path, of.descending);
}
// An empty list arrives as none; see portable_options().
void fields(auto& code, Is<FieldList> auto& of) {
  using Names = std::vector<std::string>;
  code(static_cast<std::conditional_t<std::is_const_v<std::remove_reference_t<decltype(of)>>,
                                      const Names&, Names&>>(of));
}
void fields(auto& code, Is<QueryOptions> auto& of) {
  code(of.sort, of.limit, of.skip, of.fields, of.without, of.keys_only, of.after, of.plan,
       of.collation, of.upsert, of.upsert_key);
}
void fields(auto& code, Is<IndexOptions> auto& of) {
  code(of.prefix, of.fields, of.unique, of.sparse, of.where, of.collation, of.wait);
}
void fields(auto& code, Is<TransactionOptions> auto& of) {
  code(of.isolation, of.read_only, of.durability, of.age_limit, of.owner, of.immediate_uniqueness);
}
void fields(auto& code, Is<Updated> auto& of) {
  code(of.documents, of.upserted_key);
}
void fields(auto& code, Is<CollectionValue::Element> auto& of) {
  code(of.member, of.value, of.score);
}
void fields(auto& code, Is<CollectionValue> auto& of) {
  code(of.type, of.elements);
}
void fields(auto& code, Is<Explanation> auto& of) {
  code(of.text, of.json);
}
void fields(auto& code, Is<IndexInfo> auto& of) {
  code(of.name, of.options, of.state, of.documents_done, of.documents_total, of.entries,
       of.message);
}
void fields(auto& code, Is<VerifyReport> auto& of) {
  code(of.files, of.bytes, of.entries, of.problems);
}
void fields(auto& code, Is<BackupInfo> auto& of) {
  code(of.number, of.taken_us, of.last_sequence, of.database_id, of.files, of.bytes, of.new_bytes);
}
void fields(auto& code, Is<Change> auto& of) {
  code(of.kind, of.key, of.value, of.expires_at_ms, of.offset, of.size);
}
void fields(auto& code, Is<ChangeSet> auto& of) {
  code(of.sequence, of.timestamp_us, of.token, of.changes, of.has_more);
}
void fields(auto& code, Is<Commits> auto& of) {
  code(of.commits, of.token);
}
void fields(auto& code, Is<Rows> auto& of) {
  code(of.rows, of.end, of.end_token);
}
void fields(auto& code, Is<SharedRange> auto& of) {
  code(of.offset, of.bytes);
}
void fields(auto& code, Is<SharedMemtable> auto& of) {
  code(of.id, of.expected_keys, of.arena, of.index);
}
void fields(auto& code, Is<ViewDescription::Image> auto& of) {
  code(of.file_number, of.memory);
}
void fields(auto& code, Is<Grant::Index> auto& of) {
  code(of.id, of.definition, of.state, of.ready_at);
}
void fields(auto& code, Is<Grant> auto& of) {
  code(of.tenure, of.lease, of.view.number, of.view.page, of.view.files, of.view.images,
       of.view.memtables, of.rules, of.indexes);
}
void fields(auto& code, Is<RangeFilter::Form> auto& of) {
  code(of.text, of.numbers, of.places);
}
void fields(auto& code, Is<WriteSet::Write> auto& of) {
  code(of.kind, of.key, of.value, of.expires_at_ms);
}
void fields(auto& code, Is<TransactionRecord::Range> auto& of) {
  code(of.from, of.to, of.filter);
}
void fields(auto& code, Is<TransactionRecord::Change> auto& of) {
  code(of.key, of.begin, of.end, of.is_pinned);
}
void fields(auto& code, Is<TransactionRecord> auto& of) {
  code(of.sequence, of.clock_ms, of.has_told_time, of.rules, of.keys, of.ranges, of.filters,
       of.first_deadline_ms, of.named_deadline_ms, of.named_key, of.partial_rows, of.writes,
       of.changes);
}
void fields(auto& code, Is<GuestCommit::Patch> auto& of) {
  code(of.update, of.expires_at_ms);
}
void fields(auto& code, Is<GuestCommit> auto& of) {
  code(of.lease, of.turn, of.options, of.record, of.patches);
}

}  // namespace ashlar::sharing::wire
