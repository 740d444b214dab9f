// The members of a JSON line that describe a collection; tools/format/json_lines.h has their form.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "tools/format/json_lines.h"

namespace ashlar::tools {

// Gathers the members in any order, and then reads them. Errors are as of parse_json_line().
//
// Ownership: the line, which is valid JSON, must outlive it. Tokens are views of the line.
class CollectionReader {
 public:
  CollectionReader(std::string_view line, JsonFault* fault) : line_(line), fault_(fault) {}

  static bool has_member(std::string_view name);
  Status take(const std::string& name, std::string_view token);
  bool is_empty() const { return tokens_.empty(); }
  Result<CollectionPart> read() const;

 private:
  // Empty if the line has no such member.
  std::string_view member(const std::string& name) const;
  // An empty token stands for the end of the line.
  Status error_in(std::string_view token, std::string_view reason) const;

  Result<redis::KeyType> read_type() const;
  Result<uint64_t> read_count(std::string_view token) const;
  Result<std::string> read_bytes(std::string_view token) const;
  Result<double> read_score(std::string_view token) const;
  Result<redis::StreamId> read_id(std::string_view token) const;
  Result<redis::Element> read_element(redis::KeyType type, std::string_view token) const;
  Result<redis::Element> read_group_record(std::string_view object) const;
  // -1 for null.
  Result<int64_t> read_number(std::string_view token, bool may_be_null) const;
  Status read_history(CollectionPart* part) const;

  std::string_view line_;
  JsonFault* fault_;  // may be null
  std::map<std::string, std::string_view> tokens_;
};

// `"type": …, "elements": […]` and whatever else the part has.
std::string collection_members(const CollectionPart& part);

}  // namespace ashlar::tools
