#include "query/query_spec.h"

#include <algorithm>
#include <utility>

#include "base/coding.h"
#include "base/hash.h"
#include "base/immediate.h"
#include "base/key_prefix.h"
#include "base/limits.h"
#include "base/try.h"
#include "filter/filter_limits.h"
#include "filter/path_text.h"
#include "query/field_bounds.h"

namespace ashlar {
namespace {

constexpr std::size_t kMaximumSortFields = 16;
constexpr std::size_t kMaximumProjectedFields = 1000;

Result<Projection> make_projection(const QueryOptions& options) {
  Projection projection;
  const bool chooses = !options.fields.is_all();
  if (chooses + !options.without.empty() + options.keys_only > 1) {
    return Status::invalid_argument("only one of fields, without and keys_only can be asked for");
  }
  if (options.keys_only) projection.kind = Projection::Kind::kNothing;
  if (chooses) projection.kind = Projection::Kind::kFields;
  if (!options.without.empty()) projection.kind = Projection::Kind::kWithout;
  const std::vector<std::string>& names = chooses ? options.fields : options.without;
  if (names.size() > kMaximumProjectedFields) {
    return Status::invalid_argument("a projection of more than " +
                                    std::to_string(kMaximumProjectedFields) + " fields");
  }
  for (const std::string& name : names) {
    ASHLAR_TRY_ASSIGN(projection.paths.emplace_back(), parse_field(name));
  }
  return projection;
}

// Also takes MongoDB's forms: "simple" for none, and en_US.
Status set_collation(std::string locale, QuerySpec* spec) {
  if (locale.empty() || locale == "simple") return {};
  ASHLAR_TRY(immediate::check_wait());  // ICU may read its rules from the disk
  std::ranges::replace(locale, '_', '-');
  ASHLAR_TRY_ASSIGN(spec->collation, Collation::open(locale));
  spec->locale = std::move(locale);
  return {};
}

Status set_sort(const std::vector<SortField>& given, QuerySpec* spec) {
  ASHLAR_TRY_ASSIGN(std::vector<SortField> fields, read_signs(given));
  while (!fields.empty() && fields.back().path == kSortGuard) fields.pop_back();
  if (fields.size() > kMaximumSortFields) {
    return Status::invalid_argument("a query sorts by at most " +
                                    std::to_string(kMaximumSortFields) + " fields");
  }
  for (const SortField& field : fields) {
    ASHLAR_TRY_ASSIGN(SingularPath path, parse_field(field.path));
    spec->sort.push_back({std::move(path), field.descending, field.path == kKeyField});
  }
  return {};
}

}  // namespace

bool lacks_sort_guard(const QueryOptions& options) {
  const auto is_misread = [&](const SortField& field) {
    return has_sign(field.path) ||
           (field.path == kKeyField &&
            (field.descending || &field != &options.sort.back() || !options.collation.empty()));
  };
  return std::ranges::any_of(options.sort, is_misread) && options.sort.back().path != kSortGuard;
}

Result<QuerySpec> QuerySpec::make(std::string_view prefix, const FilterSource& filter,
                                  const QueryOptions& options) {
  if (prefix.size() > kMaximumKeyBytes) {
    return Status::too_large("the prefix is longer than any key");
  }
  ASHLAR_TRY_ASSIGN(Filter parsed, parse_limited_filter(filter));
  QuerySpec spec{.prefix = std::string(prefix), .filter = std::move(parsed)};
  if (has_operator(spec.filter.root(), FilterOperator::kKey))
    spec.keys = key_bounds(spec.filter.root());
  if (!options.sort.empty()) ASHLAR_TRY(set_sort(options.sort, &spec));
  if (!options.collation.empty())
    ASHLAR_TRY(set_collation(locale_of_collation(options.collation), &spec));
  spec.limit = spec.page_rows = options.limit;
  spec.skip = options.skip;
  ASHLAR_TRY_ASSIGN(spec.projection, make_projection(options));
  if (!options.plan.empty()) spec.forced_plan = options.plan;
  // A fallback continues a scan in ascending order.
  spec.may_fall_back = options.plan.empty() && !(spec.sorts_by_key() && spec.sort[0].descending);
  if (options.progress) spec.progress = options.progress;
  if (!options.after.empty()) {
    ASHLAR_TRY_ASSIGN(spec.after, ResumePoint::parse(options.after));
    if (spec.after->fingerprint != spec.fingerprint()) {
      return Status::invalid_argument("the resume token is of another query");
    }
  }
  return spec;
}

std::pair<std::string, std::string> QuerySpec::key_range() const {
  std::pair range(prefix, end_of_prefix(prefix));
  if (!keys || keys->is_empty()) return range;
  const auto key_at = [](const ValueCut& cut) {
    return cut.value.as_text() + std::string(cut.behind ? 1 : 0, '\0');
  };
  auto& [from, to] = range;
  if (const ValueCut& low = keys->intervals().front().low; low.value.is_string())
    from = std::max(from, key_at(low));
  if (const auto& high = keys->intervals().back().high; high && high->value.is_string())
    to = to.empty() ? key_at(*high) : std::min(to, key_at(*high));
  if (!to.empty()) from = std::min(from, to);
  return range;
}

WantedParts QuerySpec::wanted_parts() const {
  WantedParts wanted;
  add_wanted_parts(filter.root(), &wanted);
  for (const SortPath& field : sort) wanted.add(field.path);
  for (const SingularPath& path : read_paths) wanted.add(path);
  return wanted;
}

uint64_t QuerySpec::fingerprint() const {
  std::string text;
  append_prefixed(&text, prefix);
  // Clients and servers of release 0.6.0 must get the same number from the same text.
  append_prefixed(&text, Filter(with_old_operators(filter.shared_root())).to_json());
  for (const SortPath& field : sort) {
    append_prefixed(&text, field.path.to_string());
    text.push_back(field.descending ? 'd' : 'a');
    if (field.is_key && !is_order_of_ties(field)) text.push_back('k');
  }
  if (collation != nullptr) append_prefixed(&text, locale + " " + collation->version());
  return hash_key(text);
}

}  // namespace ashlar
