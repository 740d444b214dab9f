// Release 0.1.0 did not take a value with a lone surrogate for a document, and gave it no index
// entries. An index from that release is complete only if it covers no such document.
#pragma once

#include "db/engine.h"
#include "index/index.h"

namespace ashlar {

// Whether the index predates lone surrogates and covers a document with one. For such an index the
// first call scans the covered values, and leaves the outcome in Index::skipped(). If they cannot
// all be read, that is SkippedDocuments::kUnreadable and the index stays in use.
bool has_skipped_documents(const Index& index, const Engine& engine);
// Whether has_skipped_documents() answers without reading.
inline bool knows_skipped_documents(const Index& index) {
  return index.definition().accepts_lone_surrogates ||
         index.skipped() != SkippedDocuments::kUnknown;
}

}  // namespace ashlar
