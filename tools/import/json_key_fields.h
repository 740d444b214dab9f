// The fields that make the id of a JSON document.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "ashlar/result.h"

namespace ashlar::tools {

// The first document that has the fields decides their spelling for the whole file.
//
// Threads: one.
class JsonKeyFields {
 public:
  // `key_field` is SourceOptions::key_field, and must outlive the object.
  explicit JsonKeyFields(std::string_view key_field) : key_field_(key_field) {}

  // Gives the text of each field. `document` is a valid object. kInvalidArgument says why it has no
  // id, and what to type.
  Status read_id(std::string_view document, std::vector<std::string>* parts);
  // Empty until a document has had the fields.
  const std::vector<std::string>& names() const { return fields_; }
  bool is_rounded() const { return is_rounded_; }  // whether that was the last id's flaw

 private:
  Status choose(std::string_view document);

  std::string_view key_field_;
  std::vector<std::string> fields_;
  bool is_rounded_ = false;
};

// A sentence that names the arrays of objects in {"users": [{…}, {…}]}; empty if there are none.
std::string wrapped_array_hint(std::string_view object);

}  // namespace ashlar::tools
