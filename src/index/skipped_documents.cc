#include "index/skipped_documents.h"

#include "base/key_prefix.h"
#include "document/json_reader.h"
#include "document/json_string.h"

namespace ashlar {
namespace {

SkippedDocuments look_for_skipped(const Index& index, const Engine& engine) {
  const std::string end = end_of_prefix(index.options().prefix);
  const auto cursor =
      engine.new_cursor({.from = index.options().prefix, .to = end, .user_keys = true}, nullptr);
  for (; cursor->valid(); cursor->next()) {
    const std::string_view value = cursor->entry().value;
    if (has_lone_surrogate(value) && check_json_document(value).ok()) {
      return SkippedDocuments::kSome;
    }
  }
  return cursor->status().ok() ? SkippedDocuments::kNone : SkippedDocuments::kUnreadable;
}

}  // namespace

bool has_skipped_documents(const Index& index, const Engine& engine) {
  if (index.definition().accepts_lone_surrogates) return false;
  if (index.skipped() == SkippedDocuments::kUnknown) {
    index.note_skipped(look_for_skipped(index, engine));
  }
  return index.skipped() == SkippedDocuments::kSome;
}

}  // namespace ashlar
