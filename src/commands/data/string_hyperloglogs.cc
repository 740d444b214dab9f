// The commands on HyperLogLogs, which are strings; see types/hyperloglog.h.
#include <cmath>
#include <optional>
#include <string>

#include "commands/core/key_events.h"
#include "commands/core/probes.h"
#include "commands/data/string_values.h"
#include "types/hyperloglog.h"

namespace ashlar::redis::string_commands {
namespace {

// Of a pass over all registers, and of the search for one in a sparse sketch.
constexpr uint64_t kStepsPerSketch = 128;
constexpr uint64_t kStepsPerSparseSearch = 16;

Status malformed_sketch() {
  return command_error("INVALIDOBJ Corrupted HLL object detected");
}

Status load_sketch(const Call& call, std::size_t position, Object* object) {
  ASHLAR_TRY(load_string(call, position, object));
  if (!object->exists() || hyperloglog::is_sketch(object->value)) return {};
  return command_error("WRONGTYPE Key is not a valid HyperLogLog string value.");
}

// The union of some sketches.
struct SketchUnion {
  hyperloglog::Registers registers{};
  bool has_dense_source = false;
  uint64_t first_expires_at_ms = 0;
};

// Of the keys from the argument at `first` on.
Status unite_sketches(const Call& call, std::size_t first, SketchUnion* all) {
  const ScratchObject object;
  auto ahead = keys_ahead(call, call.args.subspan(first), true);
  for (std::size_t i = first; i < call.args.size(); ++i) {
    ahead.next();
    ASHLAR_TRY(load_sketch(call, i, object.get()));
    if (!object->exists()) continue;
    ASHLAR_TRY(call.allowance().spend(kStepsPerSketch));
    if (!hyperloglog::merge(object->value, &all->registers)) return malformed_sketch();
    all->has_dense_source = all->has_dense_source || hyperloglog::is_dense(object->value);
    if (i == first) all->first_expires_at_ms = object->expires_at_ms;
  }
  return {};
}

Status pfadd(Call& call) {
  static const std::string kEmptySketch = hyperloglog::encode({}, true);
  const ScratchObject object;
  ASHLAR_TRY(load_sketch(call, 1, object.get()));
  std::string& sketch = object->value;
  bool has_changed = !object->exists();
  if (has_changed) sketch = kEmptySketch;
  for (const std::string_view element : call.args.subspan(2)) {
    const uint64_t steps = hyperloglog::is_dense(sketch) ? 1 : kStepsPerSparseSearch;
    ASHLAR_TRY(call.allowance().spend(steps + element.size() / 1024));
    const std::optional<bool> raised = hyperloglog::add(element, &sketch);
    if (!raised) return malformed_sketch();
    has_changed = has_changed || *raised;
  }
  call.reply.integer(has_changed);
  if (!has_changed) return {};
  notify(call, kStringEvent, "pfadd");
  return call.store.put_string(call.key(1), sketch, object->expires_at_ms);
}

Result<uint64_t> count_one_sketch(const Call& call) {
  const ScratchObject object;
  ASHLAR_TRY(load_sketch(call, 1, object.get()));
  if (!object->exists()) return uint64_t{0};
  ASHLAR_TRY(call.allowance().spend(kStepsPerSketch));
  const std::optional<uint64_t> count = hyperloglog::estimate(object->value);
  if (!count) return malformed_sketch();
  return *count;
}

Result<uint64_t> count_united_sketches(const Call& call) {
  SketchUnion all;
  ASHLAR_TRY(unite_sketches(call, 1, &all));
  return hyperloglog::estimate(all.registers);
}

// Unlike Redis it does not store the count, so that it needs neither the writer nor a sync.
Status pfcount(Call& call) {
  ASHLAR_TRY_ASSIGN(const uint64_t count,
                    call.args.size() == 2 ? count_one_sketch(call) : count_united_sketches(call));
  call.reply.integer(static_cast<int64_t>(count));
  return {};
}

Status pfmerge(Call& call) {
  SketchUnion all;
  ASHLAR_TRY(unite_sketches(call, 1, &all));
  call.reply.ok();
  notify(call, kStringEvent, "pfadd");
  const std::string sketch = hyperloglog::encode(all.registers, !all.has_dense_source);
  return call.store.put_string(call.key(1), sketch, all.first_expires_at_ms);
}

Status pfdebug(Call& call) {
  Object object;
  ASHLAR_TRY(load_sketch(call, 2, &object));
  if (!object.exists()) return command_error("ERR The specified key does not exist");
  const bool is_dense = hyperloglog::is_dense(object.value);
  if (is_word(call.args[1], "encoding")) {
    call.reply.status(is_dense ? "dense" : "sparse");
    return {};
  }
  const bool lists_registers = is_word(call.args[1], "getreg");
  if (!lists_registers && !is_word(call.args[1], "todense")) {
    return command_error("ERR Unknown PFDEBUG subcommand '" + excerpt(call.args[1]) + "'");
  }
  SketchUnion all;
  ASHLAR_TRY(unite_sketches(call, 2, &all));
  if (lists_registers) {
    call.reply.array(all.registers.size());
    for (const uint8_t value : all.registers) call.reply.integer(value);
  } else {
    call.reply.integer(!is_dense);
  }
  if (is_dense) return {};
  return call.store.put_string(call.key(2), hyperloglog::encode(all.registers, false),
                               object.expires_at_ms);
}

// Counts random elements in a sketch that begins sparse and in a dense one.
Status pfselftest(Call& call) {
  constexpr uint64_t kElements = 1'000'000;
  constexpr double kToleratedError = 6 * 0.0081;
  std::string sparse = hyperloglog::encode({}, true);
  std::string dense = hyperloglog::encode({}, false);
  const uint64_t first = random_number();
  for (uint64_t added = 1, checked = 1; added <= kElements; ++added) {
    ASHLAR_TRY(call.allowance().spend());
    const std::string element = std::to_string(first + added);
    if (hyperloglog::add(element, &sparse) != hyperloglog::add(element, &dense)) {
      return command_error("TESTFAILED the encodings disagree");
    }
    if (added < checked) continue;
    checked *= 10;
    const auto count = static_cast<double>(hyperloglog::estimate(sparse).value_or(0));
    const auto expected = static_cast<double>(added);
    if (std::abs(count - expected) > 2 + kToleratedError * expected) {
      return command_error("TESTFAILED the estimate for " + std::to_string(added) + " is wrong");
    }
  }
  call.reply.ok();
  return {};
}

}  // namespace

void add_hyperloglog_commands(CommandTable* table) {
  // As Redis declares it. It needs only the permission to read.
  constexpr KeyFlags kCounted = kKeyReadWrite | kKeyAccess;
  table->add("hyperloglog",
             {{"pfadd", -2, kWrite, "@hyperloglog @fast", key_at(1, use::kInsert), pfadd,
               "Adds elements to a HyperLogLog."},
              {"pfcount", -2, kRead, "@hyperloglog", key_range(1, -1, kCounted), pfcount,
               "Estimates the number of distinct elements in HyperLogLogs."},
              {"pfmerge", -2, kWrite, "@hyperloglog",
               key_at(1, use::kInsert | kKeyAccess) + key_range(2, -1, use::kRead), pfmerge,
               "Adds HyperLogLogs to the first one."},
              {"pfdebug", 3, kWrite | kAdmin, "@hyperloglog", key_at(2, kCounted), pfdebug,
               "Shows a HyperLogLog's encoding or registers, or makes it dense."},
              {"pfselftest", 1, kAdmin | kSlow, "@hyperloglog", kNoKeys, pfselftest,
               "Checks the accuracy of HyperLogLogs."}});
}

}  // namespace ashlar::redis::string_commands
