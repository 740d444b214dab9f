#include "tools/import/wrapped_array.h"

#include <fmt/format.h>

#include <cstdint>
#include <utility>

#include "base/try.h"
#include "tools/import/document_keys.h"
#include "tools/import/json_scanner.h"
#include "tools/input/input_file.h"

namespace ashlar::tools {
namespace {

constexpr std::size_t kLongestMemberName = 256;
constexpr std::size_t kDeepestWrapper = 8;
constexpr std::size_t kMostListedArrays = 8;
constexpr std::size_t kMaximumListedMembers = 1000;

bool is_wrapper_blank(char byte) {
  return byte == ' ' || byte == '\t' || byte == '\n' || byte == '\r';
}

// Follows the member names of nested objects, byte by byte. Only quotes and brackets are paired.
class MemberTracker {
 public:
  // About arrays and members that are not inside an array.
  enum class Event : unsigned char { kNone, kMember, kArray, kFirstObject, kArrayEnd, kEnd };

  Event take(char byte) {
    if (in_string_) {
      take_in_string(byte);
      return Event::kNone;
    }
    if (is_wrapper_blank(byte)) return Event::kNone;
    const bool starts_array = std::exchange(starts_array_, false);
    if (byte == '"') {
      in_string_ = true;
      string_.clear();
    } else if (byte == ':' && opaque_depth_ == 0 && !names_.empty()) {
      names_.back() = string_;
      return Event::kMember;
    } else if (byte == '{' || byte == '[') {
      open(byte);
      if (starts_array_) return Event::kArray;
      if (starts_array && byte == '{') return Event::kFirstObject;
    } else if (byte == '}' || byte == ']') {
      return close();
    }
    return Event::kNone;
  }

  bool is_outside() const { return names_.empty() && opaque_depth_ == 0; }
  std::size_t depth() const { return names_.size(); }
  std::string name() const { return fmt::format("{}", fmt::join(names_, ".")); }

 private:
  void take_in_string(char byte) {
    in_string_ = byte != '\n' && byte != '\r' && (byte != '"' || is_escaped_);
    is_escaped_ = byte == '\\' && !is_escaped_;
    if (in_string_ && opaque_depth_ == 0 && string_.size() < kLongestMemberName) string_ += byte;
  }

  void open(char bracket) {
    if (opaque_depth_ == 0 && bracket == '{' && names_.size() < kDeepestWrapper) {
      names_.emplace_back();
    } else {
      starts_array_ = ++opaque_depth_ == 1 && bracket == '[';
    }
  }

  Event close() {
    if (opaque_depth_ > 0) return --opaque_depth_ == 0 ? Event::kArrayEnd : Event::kNone;
    if (!names_.empty()) names_.pop_back();
    return names_.empty() ? Event::kEnd : Event::kNone;
  }

  std::vector<std::string> names_;  // the current member of each open object
  uint64_t opaque_depth_ = 0;       // open brackets from the outermost array or too deep object on
  std::string string_;
  bool in_string_ = false;
  bool is_escaped_ = false;
  bool starts_array_ = false;
};

class ArrayFilter {
 public:
  ArrayFilter(std::unique_ptr<ReadBuffer> input, std::string name, std::string file_name)
      : input_(std::move(input)), name_(std::move(name)), file_name_(std::move(file_name)) {}

  Result<std::size_t> read(char* to, std::size_t bytes) {
    if (problem_.empty()) ASHLAR_TRY(input_->fill(1));
    const std::string_view text = input_->view().substr(0, bytes);
    std::size_t length = 0;
    for (; length < text.size() && problem_.empty(); ++length) to[length] = filtered(text[length]);
    position_.advance(text.substr(0, length));
    input_->consume(length);
    // What precedes a problem is delivered first.
    if (length > 0) return length;
    if (problem_.empty() && (keeps_ || tracker_.is_outside())) return length;
    return Status::invalid_argument(fmt::format(
        "{}, line {}, {}", file_name_, position_.line,
        problem_.empty() ? "the file ends inside an object; is it cut short?" : problem_));
  }

 private:
  char filtered(char byte) {
    using Event = MemberTracker::Event;
    if (tracker_.is_outside() && byte != '{' && !is_wrapper_blank(byte)) {
      problem_ = fmt::format("an object around the array {} is expected", quoted_excerpt(name_));
    }
    const Event event = tracker_.take(byte);
    if (event == Event::kArray && tracker_.name() == name_) keeps_ = has_array_ = true;
    const bool is_kept = keeps_ || byte == '\n' || byte == '\r';
    if (event == Event::kArrayEnd) keeps_ = false;
    if (event == Event::kEnd && !std::exchange(has_array_, false) && problem_.empty()) {
      problem_ = fmt::format("the object that ends here has no array {}; check the name in --array",
                             quoted_excerpt(name_));
    }
    return is_kept ? byte : ' ';
  }

  const std::unique_ptr<ReadBuffer> input_;
  const std::string name_;
  const std::string file_name_;
  MemberTracker tracker_;
  TextPosition position_;
  std::string problem_;
  bool keeps_ = false;
  bool has_array_ = false;  // the current outermost object
};

bool is_own_key(const std::string& member, std::string_view key_field) {
  return member == "key_base64" || find_key_field({member}, key_field).has_value();
}

// Collects a SingleObject byte by byte.
class SingleObjectFinder {
 public:
  explicit SingleObjectFinder(std::string_view key_field) : key_field_(key_field) {}

  // Returns false once the text is ruled out.
  bool take(char byte, std::size_t offset) {
    using Event = MemberTracker::Event;
    if (!is_wrapper_blank(byte)) {
      if (tracker_.is_outside() && (byte != '{' || has_ended_)) return false;
      // In a map of documents, "id" may be one more key.
      if (std::exchange(follows_key_, false) && (byte != '{' || tracker_.name() == "_id"))
        return false;
    }
    const Event event = tracker_.take(byte);
    if (event == Event::kMember) take_member();
    if (event == Event::kFirstObject && ++arrays_ == 1) {
      array_name_ = tracker_.name();
      array_offset_ = offset;
    }
    has_containers_ = has_containers_ || event == Event::kArray;
    has_ended_ = has_ended_ || event == Event::kEnd;
    return !has_ended_ || has_containers_;
  }

  SingleObject finish(std::string_view text) const {
    if (!has_ended_) return {};
    return {.text = text.substr(text.find('{')),
            .array_name = arrays_ == 1 ? array_name_ : "",
            .array_text = text.substr(array_offset_),
            .names = names_};
  }

 private:
  void take_member() {
    const bool is_outermost = tracker_.depth() == 1;
    has_containers_ = has_containers_ || !is_outermost;
    if (names_.size() < kMaximumListedMembers) names_.push_back(tracker_.name());
    follows_key_ = (is_outermost || !key_field_.empty()) && is_own_key(tracker_.name(), key_field_);
  }

  const std::string_view key_field_;
  MemberTracker tracker_;
  std::vector<std::string> names_;
  std::string array_name_;
  std::size_t array_offset_ = 0;
  uint64_t arrays_ = 0;
  bool follows_key_ = false;
  bool has_containers_ = false;
  bool has_ended_ = false;
};

}  // namespace

std::vector<std::string> arrays_of_objects(std::string_view object) {
  std::vector<std::string> names;
  MemberTracker tracker;
  for (std::size_t at = 0; at < object.size() && names.size() < kMostListedArrays; ++at) {
    if (tracker.take(object[at]) == MemberTracker::Event::kFirstObject) {
      names.push_back(tracker.name());
    }
  }
  return names;
}

Result<SingleObject> find_single_object(ReadBuffer& buffer, std::string_view key_field) {
  SingleObjectFinder finder(key_field);
  for (std::size_t at = 0; at < InputFile::kMaximumLineBytes; ++at) {
    if (at == buffer.view().size()) ASHLAR_TRY(buffer.fill(at + 1));
    if (at == buffer.view().size()) return finder.finish(buffer.view());
    if (!finder.take(buffer.view()[at], at)) break;
  }
  return SingleObject();
}

ReadBytes only_array(std::unique_ptr<ReadBuffer> input, std::string name, std::string file_name) {
  return [filter = std::make_shared<ArrayFilter>(std::move(input), std::move(name),
                                                 std::move(file_name))](
             char* to, std::size_t bytes) { return filter->read(to, bytes); };
}

}  // namespace ashlar::tools
