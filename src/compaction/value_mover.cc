#include "compaction/value_mover.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/limits.h"
#include "base/try.h"

namespace ashlar {
namespace {

// The disk is asked for about so much at once: others who need it wait behind that.
constexpr std::size_t kAwaitedBytes = std::size_t{2} << 20;

}  // namespace

ValueMover::ValueMover(const JobContext& context, const MergePlan& plan, JobReport* report,
                       Write write)
    : context_(context),
      plan_(plan),
      report_(*report),
      write_(std::move(write)),
      memory_(MemoryUse::kCompaction, &context.budget) {}

Status ValueMover::add(const EntryView& entry) {
  ASHLAR_TRY_ASSIGN(const Move move, plan_move(entry));
  if (held_.empty() && !move.reads_disk()) return write(move);
  if (hold(move)) return awaited_bytes_ < kAwaitedBytes ? Status() : drain();
  ASHLAR_TRY(drain());
  return write(move);
}

// Readers would wait behind all that is asked for: beside them that is done only for the sake of
// writers.
Status ValueMover::drain() {
  if (!held_.empty() && (context_.is_in_the_way() || !context_.others_have_read())) read_ahead();
  for (const Move& move : held_) ASHLAR_TRY(write(move));
  held_.clear();
  held_bytes_.clear();
  awaited_bytes_ = 0;
  return {};
}

Result<ValueMover::Move> ValueMover::plan_move(const EntryView& entry) const {
  Move move{entry};
  if (!entry.value_is_pointer) return move;
  if (!ValuePointer::decode(entry.value, &move.pointer)) {
    return Status::corruption("table: value pointer of a wrong length");
  }
  const uint64_t number = move.pointer.file_number;
  if (!plan_.relocated_value_files.contains(number)) return move;
  if (plan_.optional && context_.is_in_the_way()) return move;
  const auto file = plan_.base->value_files.find(number);
  if (file == plan_.base->value_files.end()) {
    return Status::corruption("table points to value file " + std::to_string(number) +
                              ", which is not there");
  }
  move.file = file->second.get();
  return move;
}

bool ValueMover::hold(Move move) {
  if (held_.capacity() == 0) {
    held_bytes_.reserve(context_.buffer_bytes);
    held_.reserve(context_.buffer_bytes / sizeof(Move));
    memory_.set(2 * context_.buffer_bytes);
  }
  const std::size_t bytes = move.entry.key.size() + move.entry.value.size();
  if (held_.size() == held_.capacity() || held_bytes_.size() + bytes > held_bytes_.capacity()) {
    return false;
  }
  for (std::string_view* part : {&move.entry.key, &move.entry.value}) {
    const std::size_t at = held_bytes_.size();
    *part = std::string_view(held_bytes_.append(*part)).substr(at);
  }
  if (move.reads_disk()) awaited_bytes_ += kPageBytes + move.pointer.length;
  held_.push_back(move);
  return true;
}

// What lies side by side is asked for in one piece.
void ValueMover::read_ahead() const {
  struct Piece {
    const ValueFile* file;
    FilePart part;
  };
  std::vector<Piece> pieces;
  for (const Move& move : held_) {
    if (!move.reads_disk()) continue;
    const ValueFile& file = *move.file->reader;
    pieces.push_back({&file, file.stored_part(move.pointer, move.entry.key)});
  }
  std::sort(pieces.begin(), pieces.end(), [](const Piece& a, const Piece& b) {
    return std::tie(a.file->summary().file_number, a.part.from) <
           std::tie(b.file->summary().file_number, b.part.from);
  });
  for (auto next = pieces.begin(); next != pieces.end();) {
    auto [file, part] = *next;
    for (; next != pieces.end() && next->file == file && next->part.from <= part.end + kPageBytes;
         ++next) {
      part.end = std::max(part.end, next->part.end);
    }
    file->read_ahead(part);
  }
}

Status ValueMover::write(const Move& move) {
  if (move.file == nullptr) return write_(move.entry);
  // A few thousand entries would be much to wait for here.
  if (context_.stopping.load()) return merge_stopped();
  const Result<std::string_view> value = value_of(move);
  report_.note_damage_of(*move.file, value.status());
  ASHLAR_TRY(value.status());
  report_.bytes_read += value->size();
  EntryView moved = move.entry;
  moved.value = *value;
  moved.value_is_pointer = false;
  return write_(moved);
}

Result<std::string_view> ValueMover::value_of(const Move& move) {
  const ValueFile& file = *move.file->reader;
  if (move.reads_disk())
    return file.read_in_order(move.pointer, move.entry.key, &windows_, &value_);
  ASHLAR_TRY(file.read(move.pointer, move.entry.key, &value_));
  return std::string_view(value_);
}

}  // namespace ashlar
