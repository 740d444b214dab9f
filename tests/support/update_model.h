// Random updates, and a second implementation of their operators on another JSON library.
#pragma once

#include <optional>
#include <string>

#include "support/query_model.h"

namespace ashlar {

// One operator on one field.
struct ModelUpdate {
  std::string name;   // "$set" and so on
  std::string field;  // names and $[], with dots
  ModelJson operand;
  std::optional<ModelFilter> condition;  // of a $pull that has one

  // False if the update must be refused; the document may then be half changed.
  bool apply(ModelJson* document) const;
  std::string to_json() const;
};

ModelUpdate random_update(Random* random);

}  // namespace ashlar
