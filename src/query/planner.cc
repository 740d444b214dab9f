#include "query/planner.h"

#include <algorithm>
#include <cmath>
#include <optional>
#include <utility>

#include "base/immediate.h"
#include "base/key_prefix.h"
#include "base/key_space.h"
#include "base/try.h"
#include "query/cost.h"
#include "query/field_bounds.h"
#include "query/index_access.h"

namespace ashlar {
namespace {

using Kind = PlanNode::Kind;
using Indexes = std::vector<std::shared_ptr<const Index>>;
using AccessPtr = std::shared_ptr<const IndexAccess>;

// Indexes considered for intersections: those with the fewest entries.
constexpr std::size_t kIntersectedIndexes = 4;
// An index that leaves no more is taken unseen, and one whose few entries are known.
constexpr double kTakenUnseen = 4;
// A scan that costs this many times as much as a page of an index is not considered.
constexpr double kObviousCostRatio = 4;
// For this many commits, a prefix is trusted to stay that large.
constexpr uint64_t kCommitsPerEstimate = 64;
// Of what a scan would cost.
constexpr double kShareForCounting = 0.02;
constexpr char kScan[] = "scan";
constexpr char kListedKeys[] = "keys";
// The order of an unsorted query is that of its plan, so all of its pages are planned alike: as for
// this many rows, whatever they skip.
constexpr double kPlannedPageRows = 1000;
// The plan for a filter that no document matches.
constexpr char kNothing[] = "nothing";

// An index may be there and still be built, or be newer than a snapshot.
constexpr char kNoSuchIndex[] =
    ": there is no complete index of this name at the moment that it reads";

// The path that all conditions of a filter are about; null if there are several or none.
const SingularPath* only_path(const FilterNode& filter) {
  switch (filter.op) {
    case FilterOperator::kTrue:
    case FilterOperator::kAnyElement:
      return nullptr;
    case FilterOperator::kAnd:
    case FilterOperator::kOr:
    case FilterOperator::kNot: {
      const SingularPath* const first = only_path(*filter.children.front());
      const bool is_only =
          first != nullptr && std::all_of(filter.children.begin() + 1, filter.children.end(),
                                          [&](const FilterNodePtr& child) {
                                            const SingularPath* const path = only_path(*child);
                                            return path != nullptr && same_path(*path, *first);
                                          });
      return is_only ? first : nullptr;
    }
    default:
      return &filter.path;
  }
}

class Planner {
 public:
  Planner(const QuerySpec& spec, const Indexes& indexes, ReadMoment& moment)
      : spec_(spec), indexes_(indexes), moment_(moment) {}

  Result<Plan> choose() {
    if (spec_.keys && spec_.keys->is_points() && (forced().empty() || forced() == kListedKeys))
      return listed_keys(spec_.keys->intervals().size());
    ASHLAR_TRY(find_accesses());
    ASHLAR_TRY(find_obvious_access());
    if (obvious_ != nullptr && !spec_.is_explained) {
      ASHLAR_TRY(add_index_scan(obvious_));
      return cheapest();
    }
    ASHLAR_TRY(estimate_accesses());
    if (!finds_few_) {
      ASHLAR_TRY_ASSIGN(const bool is_nothing, finds_nothing());
      if (is_nothing) return nothing();
      ASHLAR_TRY(prepare_union());
    }
    ASHLAR_TRY(add_plans());
    ASHLAR_TRY_ASSIGN(Plan best, cheapest());
    if (best.name != kScan || !forced().empty()) return best;
    ASHLAR_TRY_ASSIGN(const bool are_fewer, count_entries_before(best.cost));
    if (!are_fewer) return best;
    plans_.clear();
    ASHLAR_TRY(add_plans());
    return cheapest();
  }

 private:
  Status add_plans() {
    for (const auto& access : accesses_) ASHLAR_TRY(add_index_scan(access));
    if (finds_few_) return {};
    // Estimates change between unsorted pages, so the choice should not depend on them.
    const auto decides = [this](const auto& access) {
      return access->has_bounds() && has_only_matches(*access);
    };
    if (obvious_ == nullptr && (!is_unsorted_page() || spec_.after || !forced().empty() ||
                                std::ranges::none_of(accesses_, decides)))
      add_scan();
    add_intersections();
    add_indexes_by_key();
    if (!branches_.empty()) add_key_plan("union", Kind::kUnion, branches_, branch_rows_);
    return {};
  }

  // --- What is known ---
  bool is_unsorted_page() const {
    return spec_.sort.empty() &&
           (spec_.skip > 0 || (spec_.page_rows > 0 && spec_.page_rows != UINT64_MAX));
  }

  bool has_only_matches(const IndexAccess& access) const {
    return access.exact && access.index->options().prefix == spec_.prefix;
  }

  static bool may_be_unique(const IndexAccess& access) {
    return access.index->options().unique && access.in_key_order;
  }

  // Only those that may_be_unique() are estimated.
  Status find_accesses() {
    std::string_view resumed;
    if (spec_.after && !spec_.after->plan.empty()) resumed = spec_.after->order;
    for (const auto& index : indexes_) {
      if (!is_usable(*index, spec_.prefix, spec_.filter.root())) continue;
      if (forced().empty() && !may_help(*index, spec_)) continue;
      if (accesses_.size() > 1) ASHLAR_TRY(immediate::check_time());
      ASHLAR_TRY_ASSIGN(accesses_.emplace_back(),
                        make_index_access(index, spec_.filter.root(), spec_, moment_, resumed));
      IndexAccess& access = *accesses_.back();
      if (!may_be_unique(access)) continue;
      ASHLAR_TRY(estimate_access(&access, moment_));
      if (access.entries <= 1 && forced().empty() && !spec_.after) break;
    }
    return {};
  }

  // Estimates cost as much as a small query's reads. They cannot change the choice if an index has
  // just the matches, and it is demanded, or it is the only one and gives a page in the right
  // order.
  Status find_obvious_access() {
    if (spec_.reads_paths_only || has_operator(spec_.filter.root(), FilterOperator::kOr)) return {};
    const auto found = std::ranges::find_if(accesses_, [&](const auto& access) {
      return forced().empty() ? accesses_.size() == 1 : forced() == plan_name(*access->index);
    });
    if (found == accesses_.end()) return {};
    const IndexAccess& access = **found;
    if (!has_only_matches(access) || access.bounds.size() != 1 || access.may_repeat()) return {};
    bool is_obvious =
        !forced().empty() || (!spec_.after && is_unsorted_page() && access.has_bounds());
    if (!is_obvious && !spec_.after && !spec_.sort.empty() && spec_.limit != UINT64_MAX &&
        !may_be_unique(access) && order_of(access, spec_).sort_fields == spec_.sort.size()) {
      const double page_cost =
          wanted() * (kEntryCost + kFetchCost) / selectivity(spec_.filter.root());
      ASHLAR_TRY_ASSIGN(
          is_obvious, has_more_documents(*access.index, kObviousCostRatio * page_cost / kScanCost));
    }
    if (is_obvious) obvious_ = *found;
    return {};
  }

  // Whether the prefix, which is the index's, has more than about so many.
  Result<bool> has_more_documents(const Index& index, double documents) {
    Index::RecentEstimate& recent = index.recent_estimate();
    if (!spec_.is_explained &&
        moment_.sequence() -
            recent.sequence<kCommitsPerEstimate&& static_cast<double>(recent.documents)> documents)
      return true;
    ASHLAR_TRY(count_documents());
    if (documents_ <= documents) return false;
    recent.documents = static_cast<uint64_t>(documents_);
    recent.sequence = moment_.sequence();
    return true;
  }

  Status estimate_accesses() {
    for (const auto& access : accesses_) {
      if (!may_be_unique(*access)) ASHLAR_TRY(estimate_access(access.get(), moment_));
    }
    finds_few_ =
        forced().empty() && !spec_.after &&
        std::any_of(accesses_.begin(), accesses_.end(), [](const auto& access) {
          return access->has_bounds() && (access->known_entries || access->entries <= kTakenUnseen);
        });
    if (!finds_few_ && documents_ == 0) ASHLAR_TRY(count_documents());
    documents_ = finds_few_ ? 1 : std::max(documents_, 1.0);
    results_ = finds_few_ ? UINT32_MAX : documents_ * selectivity(spec_.filter.root());
    for (const auto& access : accesses_) results_ = std::min(results_, access->entries);
    return {};
  }

  // Estimates have what was deleted and not merged yet, which may be nearly all. So, before a scan
  // that costs as much, a small part of that goes into counting the entries of indexes. Whether one
  // has much fewer.
  Result<bool> count_entries_before(double scan_cost) {
    bool are_fewer = false;
    if (moment_.notes_reads()) return are_fewer;
    const auto most = static_cast<uint64_t>(scan_cost * kShareForCounting / kEntryCost);
    for (const auto& access : accesses_) {
      if (!access->has_bounds() || access->bounds.size() > most) continue;
      // Nearly all may be deleted, and have to be passed.
      if (access->entries * kDeadEntryCost > scan_cost / 4) continue;
      ASHLAR_TRY_ASSIGN(const auto entries, count_entries(*access, moment_, most));
      if (!entries || static_cast<double>(*entries) > access->entries / 2) continue;
      access->entries = static_cast<double>(*entries);
      results_ = std::min(results_, access->entries);
      are_fewer = true;
    }
    return are_fewer;
  }

  // Whether no document can match, by the filter itself or by what an index knows of its fields.
  Result<bool> finds_nothing() {
    if (!forced().empty() && forced() != kNothing) return false;
    if (matches_nothing(spec_.filter.root())) return true;
    for (const auto& index : indexes_) {
      ASHLAR_TRY_ASSIGN(const bool is_ruled_out,
                        rules_out(index, spec_.prefix, spec_.filter.root(), moment_));
      if (is_ruled_out) return true;
    }
    return false;
  }

  Status count_documents() {
    const auto [from, to] = spec_.key_range();
    const StoredRanges ranges = stored_ranges(from, to);
    if (ranges.has_below) ASHLAR_TRY(add_estimate(ranges.below));
    if (ranges.has_behind) ASHLAR_TRY(add_estimate(ranges.behind));
    return {};
  }

  Status add_estimate(const StoredRange& range) {
    ASHLAR_TRY_ASSIGN(const uint64_t entries,
                      moment_.engine().estimate_entries(range.from, range.to));
    documents_ += static_cast<double>(entries);
    return {};
  }

  static double selectivity(const FilterNode& filter) {
    switch (filter.op) {
      case FilterOperator::kTrue:
        return 1;
      case FilterOperator::kAnd: {
        double all = 1;
        for (const auto& child : filter.children) all *= selectivity(*child);
        return all;
      }
      case FilterOperator::kOr: {
        double none = 1;
        for (const auto& child : filter.children) none *= 1 - selectivity(*child);
        return 1 - none;
      }
      case FilterOperator::kNot:
        return 1 - selectivity(*filter.children.front());
      default:
        return kUnknownSelectivity;
    }
  }

  // About how many values a filter compares of a document.
  static double count_conditions(const FilterNode& filter) {
    switch (filter.op) {
      case FilterOperator::kIn:
      case FilterOperator::kAll:
      case FilterOperator::kContains:
        return std::log2(static_cast<double>(filter.sorted.size()) + 2);
      default: {
        double conditions = filter.children.empty() ? 1 : 0;
        for (const auto& child : filter.children) conditions += count_conditions(*child);
        return conditions;
      }
    }
  }

  double wanted() const {
    if (spec_.sort.empty()) return std::max(kPlannedPageRows, static_cast<double>(spec_.page_rows));
    return static_cast<double>(spec_.wanted_rows());
  }

  // --- Candidates ---
  // Puts filter, sort and limit on top of a source that costs `cost` for all its rows. `order`: in
  // which the source has them, if it serves; else they are sorted.
  void add(std::string name, std::unique_ptr<PlanNode> source, double cost, double start,
           std::optional<RowOrder> order, bool covered) {
    if (!are_matches(*source)) cost += source->estimated_rows * conditions_ * kConditionCost;
    Plan plan;
    plan.name = std::move(name);
    plan.covered = covered;
    plan.root = make_plan_node(Kind::kFilter, results_, std::move(source));
    plan.order = order.value_or(RowOrder::kSorted);
    if (!order) {
      const PlanNode& documents = *plan.root->children.front();
      plan.root = make_plan_node(Kind::kSort, std::min(results_, wanted()), std::move(plan.root));
      plan.root->access = documents.access;
      plan.root->order = documents.order;
      cost += sort_cost(results_);
      // It ends after the ties of its last row.
      if (documents.order.end_field > 0 &&
          documents.order.end_field > documents.access->fixed_fields)
        cost *= std::min(
            1.0, wanted() / std::max(results_, 1.0) + ties_in(*documents.access, documents.order) /
                                                          std::max(documents.access->entries, 1.0));
    } else if (wanted() < results_) {
      cost *= wanted() / results_;  // it ends early
    }
    if (spec_.limit != UINT64_MAX || spec_.skip != 0) {
      const double rows = std::min(results_, static_cast<double>(spec_.limit));
      plan.root = make_plan_node(Kind::kLimit, rows, std::move(plan.root));
    }
    plan.cost = start + cost;
    plans_.push_back(std::move(plan));
  }

  // About how many entries are equal in the fields of the order.
  double ties_in(const IndexAccess& access, const IndexOrder& order) const {
    if (access.entries <= wanted()) return access.entries;
    return std::min(
        access.entries,
        IndexReader(access.index, moment_).entries_per_value(order.end_field).value_or(1));
  }

  std::optional<RowOrder> order_by_key() const {
    return spec_.sort.empty() ? std::optional(RowOrder::kByKey) : std::nullopt;
  }

  void add_scan() {
    const double whole_cost = documents_ * kScanCost;
    add(kScan, make_plan_node(Kind::kScan, documents_), whole_cost, kStartCost, order_by_key(),
        false);
    if (order_by_key() && wanted() < results_) plans_.back().cost += kEarlyEndRisk * whole_cost;
  }

  static double start_cost(const IndexAccess& access) {
    return kStartCost * static_cast<double>(std::max<std::size_t>(access.bounds.size(), 1));
  }

  // One entry for each value of the first field; nothing else has to be looked at.
  void add_value_scan(const AccessPtr& access, double values) {
    Plan plan;
    plan.name = plan_name(*access->index);
    plan.root = make_plan_node(Kind::kIndexScan, values);
    plan.root->access = access;
    plan.root->skips_values = true;
    plan.cost = start_cost(*access) + values * kStartCost;
    plan.order = RowOrder::kByIndex;
    plan.index = access->index->order_number();
    plan.covered = true;
    plans_.push_back(std::move(plan));
  }

  static std::unique_ptr<PlanNode> make_documents(const AccessPtr& access, IndexOrder order,
                                                  bool covered) {
    auto node = make_plan_node(covered ? Kind::kCovered : Kind::kFetch, access->entries,
                               make_index_scan_node(access, order));
    node->access = access;
    node->order = order;
    return node;
  }

  // One row for each value, with the number of its entries.
  Status add_value_counts(const AccessPtr& access) {
    ASHLAR_TRY_ASSIGN(auto bounds, bounds_to_count(*access, spec_, moment_));
    if (!bounds) return {};
    auto counted = std::make_shared<IndexAccess>(*access);
    counted->bounds = *std::move(bounds);
    auto source = make_documents(counted, {}, true);
    source->children.front()->counts_values = true;
    add(plan_name(*access->index), std::move(source), access->entries * kDeadEntryCost, kStartCost,
        RowOrder::kByIndex, true);
    return {};
  }

  // Of the entries. It is 1 for an unsorted query, whose order would change with its plan.
  double fetched_share(const IndexAccess& access) const {
    return access.tests_entries() && !spec_.sort.empty() ? kUnknownSelectivity : 1;
  }

  // An index that has only the first sort fields lets the sort end early, if there is a limit.
  void add_sorted_scan(const AccessPtr& access, IndexOrder order, bool covered) {
    add(plan_name(*access->index),
        make_documents(access, spec_.limit == UINT64_MAX ? IndexOrder() : order, covered),
        access->entries * (kEntryCost + (covered ? 0 : fetched_share(*access) * kFetchCost)),
        start_cost(*access), std::nullopt, covered);
  }

  Status add_index_scan(const AccessPtr& access) {
    const Index& index = *access->index;
    bool covered = ashlar::covers(*access, spec_);
    IndexOrder order = order_of(*access, spec_);
    // A token of a plan that sorts is good for every plan that does, not for an index's order.
    if (order.sort_fields < spec_.sort.size() ||
        (spec_.after && spec_.after->plan.empty() && !spec_.sort.empty())) {
      add_sorted_scan(access, order, covered);
      return {};
    }
    ASHLAR_TRY(add_value_counts(access));
    if (covered && may_skip_values(*access, spec_)) {
      ASHLAR_TRY_ASSIGN(const double sharing,
                        IndexReader(access->index, moment_).entries_per_value(1));
      add_value_scan(access, access->entries / sharing);
    }
    const uint64_t number = order_number(*access, spec_);
    const bool is_longer = !spec_.sort.empty() && order.end_field < index.field_count();
    order.orders_ties = spec_.after ? spec_.after->index == (number ^ ResumePoint::kOrderedTies)
                                    : order.reverse || order.merged_fields > 0 || is_longer;
    // Each entry is a match of its own, so counting and skipping need no document.
    const bool are_rows = access->exact && !access->may_repeat();
    covered = covered || (are_rows && spec_.projection.kind == Projection::Kind::kNothing);
    // Ties are read ahead, and the transaction may change them meanwhile.
    if (order.orders_ties && spec_.may_change) covered = false;
    double fetched = covered ? 0 : fetched_share(*access);
    if (are_rows && !spec_.sort.empty())
      fetched *= std::min(
          1.0, static_cast<double>(spec_.limit) / std::max(1.0, std::min(wanted(), results_)));
    const double first_ties = is_longer ? ties_in(*access, order) * kEntryCost : 0;
    add(plan_name(index), make_documents(access, order, covered),
        access->entries * (kEntryCost + fetched * kFetchCost), start_cost(*access) + first_ties,
        RowOrder::kByIndex, covered);
    plans_.back().index = order.orders_ties ? number ^ ResumePoint::kOrderedTies : number;
    return {};
  }

  static double key_set_cost(const IndexAccess& access) {
    return start_cost(access) + access.entries * kEntryCost +
           (access.in_key_order ? 0 : sort_cost(access.entries));
  }

  void add_key_plan(std::string name, Kind kind, const std::vector<AccessPtr>& parts, double rows) {
    double start = 0;
    for (const AccessPtr& part : parts) start += key_set_cost(*part);
    add(std::move(name), make_merged_fetch_node(kind, parts, rows), rows * kFetchCost, start,
        order_by_key(), false);
  }

  void add_intersection(const std::vector<AccessPtr>& parts) {
    std::vector<std::string> names;
    double rows = documents_;
    for (const AccessPtr& part : parts) {
      names.push_back(part->index->name());
      rows *= std::min(1.0, part->entries / documents_);
    }
    add_key_plan(intersection_name(std::move(names)), Kind::kIntersect, parts, rows);
  }

  // Names in order, or as the caller has them.
  std::string intersection_name(std::vector<std::string> names) const {
    std::sort(names.begin(), names.end());
    std::string first;
    do {
      std::string name = "intersect";
      for (const std::string& part : names) name += " " + part;
      if (name == forced()) return name;
      if (first.empty()) first = std::move(name);
    } while (std::next_permutation(names.begin(), names.end()));
    return first;
  }

  void add_intersections() {
    std::vector<AccessPtr> parts;
    for (const auto& access : accesses_) {
      if (access->has_bounds()) parts.push_back(access);
    }
    if (!forced().starts_with("intersect ")) {
      std::sort(parts.begin(), parts.end(),
                [](const AccessPtr& a, const AccessPtr& b) { return a->entries < b->entries; });
      parts.resize(std::min(parts.size(), kIntersectedIndexes));
    } else {
      std::erase_if(parts, [this](const AccessPtr& part) {
        return (forced() + " ").find(" " + part->index->name() + " ") == std::string::npos;
      });
    }
    for (std::size_t a = 0; a < parts.size(); ++a) {
      for (std::size_t b = a + 1; b < parts.size(); ++b) {
        add_intersection({parts[a], parts[b]});
        for (std::size_t c = b + 1; c < parts.size(); ++c) {
          add_intersection({parts[a], parts[b], parts[c]});
        }
      }
    }
  }

  // After a token in the order of the keys, one index can serve as a union of itself.
  void add_indexes_by_key() {
    if (!spec_.after || !spec_.after->plan.empty() || !spec_.sort.empty()) return;
    for (const auto& access : accesses_) {
      if (access->has_bounds()) add_key_plan("union", Kind::kUnion, {access}, access->entries);
    }
  }

  // The first `or` of a conjunction each of whose branches has an index.
  Status prepare_union() {
    const FilterNode& root = spec_.filter.root();
    if (root.op == FilterOperator::kOr) return prepare_branches(root, {});
    if (root.op != FilterOperator::kAnd) return {};
    for (std::size_t at = 0; at < root.children.size(); ++at) {
      if (root.children[at]->op != FilterOperator::kOr) continue;
      std::vector<FilterNodePtr> others = root.children;
      others.erase(others.begin() + static_cast<std::ptrdiff_t>(at));
      return prepare_branches(*root.children[at], others);
    }
    return {};
  }

  Status prepare_branches(const FilterNode& alternatives,
                          const std::vector<FilterNodePtr>& others) {
    const std::vector<FilterNodePtr> joined = join_by_path(alternatives.children);
    if (joined.empty()) return {};
    std::vector<AccessPtr> branches;
    double rows = 0;
    for (const FilterNodePtr& alternative : joined) {
      std::vector<FilterNodePtr> all = others;
      all.push_back(alternative);
      ASHLAR_TRY_ASSIGN(auto access, best_bounded(*make_and(std::move(all))));
      if (!access) return {};
      rows += access->entries;
      branches.push_back(std::move(access));
    }
    branches_ = std::move(branches);
    branch_rows_ = std::min(rows, documents_);
    results_ = std::min(results_, branch_rows_);
    return {};
  }

  // Alternatives about the same path become one, as an index has one set of bounds for all of them.
  // None, if there are too many even so.
  static std::vector<FilterNodePtr> join_by_path(const std::vector<FilterNodePtr>& alternatives) {
    constexpr std::size_t kMaximumBranches = 100;
    struct Branch {
      const SingularPath* path;
      std::vector<FilterNodePtr> alternatives;
    };
    std::vector<Branch> branches;
    for (const FilterNodePtr& alternative : alternatives) {
      const SingularPath* const path = only_path(*alternative);
      const auto known = std::find_if(branches.begin(), branches.end(), [&](const Branch& branch) {
        return path != nullptr && branch.path != nullptr && same_path(*path, *branch.path);
      });
      if (known != branches.end()) {
        known->alternatives.push_back(alternative);
      } else if (branches.size() == kMaximumBranches) {
        return {};
      } else {
        branches.push_back({path, {alternative}});
      }
    }
    std::vector<FilterNodePtr> joined;
    for (Branch& branch : branches) joined.push_back(make_or(std::move(branch.alternatives)));
    return joined;
  }

  Result<AccessPtr> best_bounded(const FilterNode& filter) {
    AccessPtr best;
    for (const auto& index : indexes_) {
      if (!is_usable(*index, spec_.prefix, filter)) continue;
      ASHLAR_TRY(immediate::check_time());
      ASHLAR_TRY_ASSIGN(auto access, make_index_access(index, filter, spec_, moment_));
      if (!access->has_bounds()) continue;
      ASHLAR_TRY(estimate_access(access.get(), moment_));
      if (!best || access->entries < best->entries) best = std::move(access);
    }
    return best;
  }

  Plan listed_keys(std::size_t count) {
    results_ = static_cast<double>(count);
    add(kListedKeys,
        make_plan_node(Kind::kFetch, results_, make_plan_node(Kind::kKeyList, results_)),
        results_ * kFetchCost, 0, order_by_key(), false);
    return std::move(plans_.back());
  }

  // A union of no indexes.
  Plan nothing() {
    results_ = 0;
    add_key_plan(kNothing, Kind::kUnion, {}, 0);
    return std::move(plans_.back());
  }

  // --- Choice ---
  // An order that a token goes on in, or a plan that the caller wants.
  const std::string& forced() const {
    return spec_.after && !spec_.after->plan.empty() ? spec_.after->plan : spec_.forced_plan;
  }

  bool names_no_index() const {
    return forced().starts_with("index ") &&
           std::none_of(indexes_.begin(), indexes_.end(),
                        [this](const auto& index) { return plan_name(*index) == forced(); });
  }

  bool may_be_chosen(const Plan& plan) const {
    if (!forced().empty() && plan.name != forced()) return false;
    if (!spec_.after) return true;
    if (!spec_.after->plan.empty()) {
      return plan.order == RowOrder::kByIndex && plan.index == spec_.after->index;
    }
    return plan.order == order_by_key().value_or(RowOrder::kSorted);
  }

  Result<Plan> cheapest() {
    Plan* best = nullptr;
    for (Plan& plan : plans_) {
      if (may_be_chosen(plan) && (best == nullptr || plan.cost < best->cost)) best = &plan;
    }
    if (best == nullptr && spec_.after && !spec_.after->plan.empty()) {
      return Status::invalid_argument("the resume token goes on in the order of \"" +
                                      spec_.after->plan +
                                      "\", which was dropped or has several values of a document "
                                      "now, or orders them otherwise: begin anew");
    }
    if (best == nullptr) {
      return Status::invalid_argument("the plan \"" + forced() +
                                      "\" cannot be used for this query" +
                                      (names_no_index() ? kNoSuchIndex : ""));
    }
    if (spec_.may_fall_back) add_fallbacks(best);
    return std::move(*best);
  }

  // Only a scan that meets other documents than matches can take far longer than estimated.
  void add_fallbacks(Plan* plan) const {
    PlanNode* scan = plan->root.get();
    while (scan->kind != Kind::kUnion && scan->children.size() == 1)
      scan = scan->children.front().get();
    const bool is_scan = scan->kind == Kind::kScan || scan->kind == Kind::kIndexScan;
    if (!is_scan || scan->skips_values || are_matches(*scan)) return;
    // A loop expects these plans to show its writes, and to go on after its transaction has ended.
    if (spec_.is_loop && spec_.limit > 1 && (plan->covered || scan->kind == Kind::kScan)) return;
    // A read-only database would first have to check that the indexes are complete.
    if (scan->kind == Kind::kScan && has_unchecked_indexes(moment_.engine())) return;
    for (const auto& access : accesses_) {
      const Index& index = *access->index;
      const bool is_partial = index.options().sparse || !index.filter().matches_everything();
      if (access != scan->access && (access->has_bounds() || is_partial))
        scan->fallbacks.push_back({access});
    }
    if (!branches_.empty()) scan->fallbacks.push_back(branches_);
  }

  const QuerySpec& spec_;
  const Indexes& indexes_;
  ReadMoment& moment_;
  const double conditions_ = count_conditions(spec_.filter.root());
  std::vector<std::shared_ptr<IndexAccess>> accesses_;
  AccessPtr obvious_;                // see find_obvious_access()
  std::vector<AccessPtr> branches_;  // of an `or`, if each has an index
  double branch_rows_ = 0;           // estimated
  // An index leaves so few that looking for anything better takes longer than reading them.
  bool finds_few_ = false;
  double documents_ = 0;  // with the prefix, estimated; not known if few are found
  double results_ = 0;    // estimated
  std::vector<Plan> plans_;
};

}  // namespace

bool has_unchecked_indexes(const Engine& engine) {
  return engine.read_only() && engine.hosting().lease_slot == nullptr;
}

Result<Plan> make_plan(const QuerySpec& spec, const Indexes& indexes, ReadMoment& moment) {
  return Planner(spec, indexes, moment).choose();
}

}  // namespace ashlar
