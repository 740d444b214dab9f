#include "query/query_cursor.h"

#include <utility>

#include "base/immediate.h"
#include "base/try.h"
#include "document/json_text.h"
#include "index/stored_document.h"
#include "query/projection.h"

namespace ashlar {

QueryCursor::QueryCursor(std::unique_ptr<QueryRun> run) : run_(std::move(run)) {
  for (const SingularPath& path : run_->spec().projection.paths) routes_.add_parents_of(path);
  next();
}

void QueryCursor::next() {
  valid_ = false;
  if (status_.ok()) status_ = load(false);
}

bool QueryCursor::try_next() {
  if (!run_->can_pause()) return false;
  valid_ = false;
  Status status = load(true);
  if (immediate::is_refusal(status)) {
    valid_ = true;
    return false;
  }
  status_ = std::move(status);
  return true;
}

Status QueryCursor::load(bool may_pause) {
  ASHLAR_TRY_ASSIGN(const bool found, run_->next(may_pause));
  if (!found) return {};
  const Projection& projection = run_->spec().projection;
  const Row& row = run_->row();
  const bool projects =
      projection.kind == Projection::Kind::kFields || projection.kind == Projection::Kind::kWithout;
  if (projects && !project_by_copying(row.text, projection, &projected_)) {
    const Result<JsonValue> document = routes_.parse(row.text);
    if (!document.ok()) return about_document(row.key, document.status());
    projected_.clear();
    append_json(project(*document, projection), &projected_);
  }
  show();
  return {};
}

void QueryCursor::show() {
  const Row& row = run_->row();
  valid_ = true;
  switch (run_->spec().projection.kind) {
    case Projection::Kind::kWhole:
      entry_ = {row.key, row.text};
      break;
    case Projection::Kind::kNothing:
      entry_ = {row.key, {}};
      break;
    default:
      entry_ = {row.key, projected_};
  }
}

}  // namespace ashlar
