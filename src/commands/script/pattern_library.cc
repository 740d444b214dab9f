// Lua 5.1's patterns, with a matcher that counts its work.
#include <array>
#include <cctype>
#include <cstring>

#include "commands/script/libraries.h"
#include "commands/script/lua_support.h"

namespace ashlar::redis::script_commands {
namespace {

constexpr std::size_t kMaxCaptures = 32;
constexpr int kMaxPatternDepth = 1000;
constexpr std::size_t kNoMatch = std::string_view::npos;

// Whether `byte` matches "%" followed by `name`.
bool is_in_class(unsigned char byte, unsigned char name) {
  const auto result = [name](int is_member) { return (is_member != 0) == (name >= 'a'); };
  switch (std::tolower(name)) {
    case 'a':
      return result(std::isalpha(byte));
    case 'c':
      return result(std::iscntrl(byte));
    case 'd':
      return result(std::isdigit(byte));
    case 'l':
      return result(std::islower(byte));
    case 'p':
      return result(std::ispunct(byte));
    case 's':
      return result(std::isspace(byte));
    case 'u':
      return result(std::isupper(byte));
    case 'w':
      return result(std::isalnum(byte));
    case 'x':
      return result(std::isxdigit(byte));
    case 'z':
      return result(byte == 0 ? 1 : 0);
    default:
      return byte == name;
  }
}

// `set` is what stands between the brackets.
bool is_in_set(unsigned char byte, std::string_view set) {
  const bool is_negated = set.starts_with('^');
  const auto at = [set](std::size_t i) { return static_cast<unsigned char>(set[i]); };
  for (std::size_t i = is_negated ? 1 : 0; i < set.size(); ++i) {
    bool is_member = false;
    if (set[i] == '%' && i + 1 < set.size()) {
      is_member = is_in_class(byte, at(++i));
    } else if (i + 2 < set.size() && set[i + 1] == '-') {
      is_member = at(i) <= byte && byte <= at(i + 2);
      i += 2;
    } else {
      is_member = at(i) == byte;
    }
    if (is_member) return !is_negated;
  }
  return is_negated;
}

// Matches by backtracking. Positions are offsets into the subject; `rest` is the part of the
// pattern that is still to be matched.
class Matcher {
 public:
  Matcher(lua_State* lua, std::string_view subject, std::string_view pattern, bool allows_anchor)
      : lua_(lua),
        vm_(Vm::of(lua)),
        subject_(subject),
        is_anchored_(allows_anchor && pattern.starts_with('^')),
        pattern_(pattern.substr(is_anchored_ ? 1 : 0)) {}

  // Finds the first match that begins at `from` or later.
  bool search(std::size_t from) {
    for (begin_ = from; begin_ <= subject_.size(); ++begin_) {
      count_ = 0;
      end_ = match(begin_, pattern_, 0);
      if (end_ != kNoMatch) return true;
      if (is_anchored_) break;
    }
    return false;
  }

  bool is_anchored() const { return is_anchored_; }
  std::size_t begin() const { return begin_; }
  std::size_t end() const { return end_; }
  // Where the search for the next match begins.
  std::size_t next() const { return end_ == begin_ ? end_ + 1 : end_; }
  std::string_view matched() const { return subject_.substr(begin_, end_ - begin_); }
  bool has_captures() const { return count_ != 0; }

  // Without captures, the whole match counts as the first.
  void push_capture(std::size_t index) const {
    if (index == 0 && count_ == 0) return push_text(lua_, matched());
    if (index >= count_) raise_error(lua_, "invalid capture index");
    const Capture& capture = captures_[index];
    if (capture.size == kOpen) raise_error(lua_, "unfinished capture");
    if (capture.size == kPosition) return lua_pushnumber(lua_, static_cast<double>(capture.at + 1));
    push_text(lua_, subject_.substr(capture.at, capture.size));
  }
  int push_captures() const {
    const int count = std::max(static_cast<int>(count_), 1);
    luaL_checkstack(lua_, count, "too many captures");
    for (int i = 0; i < count; ++i) push_capture(static_cast<std::size_t>(i));
    return count;
  }

 private:
  static constexpr std::size_t kOpen = SIZE_MAX;
  static constexpr std::size_t kPosition = SIZE_MAX - 1;
  struct Capture {
    std::size_t at;
    std::size_t size;  // or kOpen or kPosition
  };

  // Returns the end of the match, or kNoMatch.
  std::size_t match(std::size_t at, std::string_view rest, int depth) {
    if (depth > kMaxPatternDepth) raise_error(lua_, "pattern too complex");
    vm_.spend(lua_);
    while (at != kNoMatch && !rest.empty()) {
      if (rest[0] == '(') return open_capture(at, rest, depth);
      if (rest[0] == ')') return close_capture(at, rest, depth);
      if (rest == "$") return at == subject_.size() ? at : kNoMatch;
      if (match_special(&at, &rest)) continue;
      const std::string_view item = take_item(&rest);
      const char repeat = rest.empty() ? '\0' : rest[0];
      if (repeat == '-') return match_fewest(at, item, rest.substr(1), depth);
      if (repeat == '*' || repeat == '+' || repeat == '?') {
        return match_most(at, item, repeat, rest.substr(1), depth);
      }
      at = accepts(at, item) ? at + 1 : kNoMatch;
    }
    return at;
  }

  // Removes a character, a class or a set from the front of the pattern.
  std::string_view take_item(std::string_view* rest) {
    const std::string_view text = *rest;
    std::size_t size = 1;
    if (text[0] == '%') {
      if (++size > text.size()) raise_error(lua_, "malformed pattern (ends with '%%')");
    } else if (text[0] == '[') {
      const std::size_t first = text.starts_with("[^") ? 2 : 1;
      for (size = first; size < text.size() && (size == first || text[size] != ']');) {
        size += text[size] == '%' ? 2 : 1;
      }
      if (++size > text.size()) raise_error(lua_, "malformed pattern (missing ']')");
    }
    vm_.spend(lua_, size);
    rest->remove_prefix(size);
    return text.substr(0, size);
  }

  bool accepts(std::size_t at, std::string_view item) {
    if (at >= subject_.size()) return false;
    vm_.spend(lua_, item.size());
    const auto byte = static_cast<unsigned char>(subject_[at]);
    if (item.size() == 1) return item[0] == '.' || item[0] == subject_[at];
    if (item[0] == '%') return is_in_class(byte, static_cast<unsigned char>(item[1]));
    return is_in_set(byte, item.substr(1, item.size() - 2));
  }

  std::size_t match_most(std::size_t at, std::string_view item, char repeat, std::string_view rest,
                         int depth) {
    const std::size_t least = repeat == '+' ? 1 : 0;
    const std::size_t most = repeat == '?' ? 1 : SIZE_MAX;
    std::size_t count = 0;
    while (count < most && accepts(at + count, item)) ++count;
    for (++count; count-- > least;) {
      if (const std::size_t end = match(at + count, rest, depth + 1); end != kNoMatch) return end;
    }
    return kNoMatch;
  }

  std::size_t match_fewest(std::size_t at, std::string_view item, std::string_view rest,
                           int depth) {
    do {
      if (const std::size_t end = match(at, rest, depth + 1); end != kNoMatch) return end;
    } while (accepts(at++, item));
    return kNoMatch;
  }

  std::size_t open_capture(std::size_t at, std::string_view rest, int depth) {
    if (count_ == kMaxCaptures) raise_error(lua_, "too many captures");
    const bool is_position = rest.starts_with("()");
    captures_[count_++] = {at, is_position ? kPosition : kOpen};
    const std::size_t end = match(at, rest.substr(is_position ? 2 : 1), depth + 1);
    if (end == kNoMatch) --count_;
    return end;
  }

  std::size_t close_capture(std::size_t at, std::string_view rest, int depth) {
    std::size_t number = count_;
    while (number > 0 && captures_[number - 1].size != kOpen) --number;
    if (number == 0) raise_error(lua_, "invalid pattern capture");
    Capture& capture = captures_[number - 1];
    capture.size = at - capture.at;
    const std::size_t end = match(at, rest.substr(1), depth + 1);
    if (end == kNoMatch) capture.size = kOpen;
    return end;
  }

  // If the pattern begins with %b, %f or a back reference, matches that and advances both.
  bool match_special(std::size_t* at, std::string_view* rest) {
    if (rest->size() < 2 || rest->front() != '%') return false;
    const char kind = (*rest)[1];
    if (kind == 'b') {
      if (rest->size() < 4) raise_error(lua_, "unbalanced pattern");
      *at = match_balanced(*at, (*rest)[2], (*rest)[3]);
      rest->remove_prefix(4);
    } else if (kind == 'f') {
      rest->remove_prefix(2);
      if (!rest->starts_with('[')) raise_error(lua_, "missing '[' after '%%f' in pattern");
      if (!is_frontier(*at, take_item(rest))) *at = kNoMatch;
    } else if (kind >= '0' && kind <= '9') {
      *at = match_again(*at, static_cast<std::size_t>(kind - '0'));
      rest->remove_prefix(2);
    } else {
      return false;
    }
    return true;
  }

  std::size_t match_balanced(std::size_t at, char open, char close) {
    if (at >= subject_.size() || subject_[at] != open) return kNoMatch;
    for (std::size_t unclosed = 1; ++at < subject_.size();) {
      vm_.spend(lua_);
      if (subject_[at] == close) {
        if (--unclosed == 0) return at + 1;
      } else if (subject_[at] == open) {
        ++unclosed;
      }
    }
    return kNoMatch;
  }

  bool is_frontier(std::size_t at, std::string_view item) const {
    const std::string_view set = item.substr(1, item.size() - 2);
    const auto before = static_cast<unsigned char>(at == 0 ? '\0' : subject_[at - 1]);
    const auto after = static_cast<unsigned char>(at == subject_.size() ? '\0' : subject_[at]);
    return !is_in_set(before, set) && is_in_set(after, set);
  }

  std::size_t match_again(std::size_t at, std::size_t number) {
    if (number == 0 || number > count_ || captures_[number - 1].size == kOpen) {
      raise_error(lua_, "invalid capture index");
    }
    const Capture& capture = captures_[number - 1];
    if (capture.size == kPosition) return kNoMatch;
    vm_.spend(lua_, 1 + capture.size);
    const bool is_equal =
        subject_.substr(at).starts_with(subject_.substr(capture.at, capture.size));
    return is_equal ? at + capture.size : kNoMatch;
  }

  lua_State* lua_;
  Vm& vm_;
  std::string_view subject_;
  bool is_anchored_;
  std::string_view pattern_;
  std::size_t begin_ = 0;
  std::size_t end_ = 0;
  std::size_t count_ = 0;
  std::array<Capture, kMaxCaptures> captures_;
};

// The third argument of find and match as an offset.
std::size_t search_start(lua_State* lua, std::size_t size) {
  const auto length = static_cast<int64_t>(size);
  const int64_t start = to_int64(luaL_optnumber(lua, 3, 1));
  return static_cast<std::size_t>(
      std::clamp<int64_t>(start < 0 ? start + length : start - 1, 0, length));
}

int push_span(lua_State* lua, std::size_t begin, std::size_t end) {
  lua_pushnumber(lua, static_cast<double>(begin + 1));
  lua_pushnumber(lua, static_cast<double>(end));
  return 2;
}

int push_no_match(lua_State* lua) {
  lua_pushnil(lua);
  return 1;
}

int string_find(lua_State* lua) {
  const std::string_view subject = check_text(lua, 1);
  const std::string_view pattern = check_text(lua, 2);
  const std::size_t start = search_start(lua, subject.size());
  if (lua_toboolean(lua, 4) != 0 || pattern.find_first_of("^$*+?.([%-") == kNoMatch) {
    // Unlike std::string_view::find(), memmem() takes linear time.
    const void* found =
        memmem(subject.data() + start, subject.size() - start, pattern.data(), pattern.size());
    if (found == nullptr) return push_no_match(lua);
    const auto begin = static_cast<std::size_t>(static_cast<const char*>(found) - subject.data());
    return push_span(lua, begin, begin + pattern.size());
  }
  Matcher matcher(lua, subject, pattern, true);
  if (!matcher.search(start)) return push_no_match(lua);
  const int count = push_span(lua, matcher.begin(), matcher.end());
  return count + (matcher.has_captures() ? matcher.push_captures() : 0);
}

int string_match(lua_State* lua) {
  const std::string_view subject = check_text(lua, 1);
  Matcher matcher(lua, subject, check_text(lua, 2), true);
  if (!matcher.search(search_start(lua, subject.size()))) return push_no_match(lua);
  return matcher.push_captures();
}

// Upvalues: the subject, the pattern and the offset.
int next_match(lua_State* lua) {
  Matcher matcher(lua, to_text(lua, lua_upvalueindex(1)), to_text(lua, lua_upvalueindex(2)), false);
  if (!matcher.search(static_cast<std::size_t>(lua_tonumber(lua, lua_upvalueindex(3))))) return 0;
  lua_pushnumber(lua, static_cast<double>(matcher.next()));
  lua_replace(lua, lua_upvalueindex(3));
  return matcher.push_captures();
}

int string_gmatch(lua_State* lua) {
  check_text(lua, 1);
  check_text(lua, 2);
  lua_settop(lua, 2);
  lua_pushnumber(lua, 0);
  lua_pushcclosure(lua, next_match, 3);
  return 1;
}

void expand_template(lua_State* lua, const Matcher& matcher, TextBuilder* out) {
  const std::string_view text = check_text(lua, 3);
  Vm& vm = Vm::of(lua);
  for (std::size_t i = 0; i < text.size(); ++i) {
    vm.spend(lua);
    if (text[i] != '%') {
      out->add(text[i]);
      continue;
    }
    const char name = ++i < text.size() ? text[i] : '\0';
    if (name == '0') {
      out->add(matcher.matched());
    } else if (name >= '1' && name <= '9') {
      matcher.push_capture(static_cast<std::size_t>(name - '1'));
      out->add(to_text(lua, -1));
      lua_pop(lua, 1);
    } else {
      out->add(name);
    }
  }
}

void add_replacement(lua_State* lua, const Matcher& matcher, TextBuilder* out) {
  if (lua_isstring(lua, 3) != 0) return expand_template(lua, matcher, out);
  if (lua_istable(lua, 3)) {
    matcher.push_capture(0);
    lua_gettable(lua, 3);
  } else {
    lua_pushvalue(lua, 3);
    lua_call(lua, matcher.push_captures(), 1);
  }
  const bool keeps_match = lua_toboolean(lua, -1) == 0;
  if (!keeps_match && lua_isstring(lua, -1) == 0) {
    raise_error(lua, "invalid replacement value (a %s)", luaL_typename(lua, -1));
  }
  out->add(keeps_match ? matcher.matched() : check_text(lua, lua_gettop(lua)));
  lua_pop(lua, 1);
}

int string_gsub(lua_State* lua) {
  const std::string_view subject = check_text(lua, 1);
  Matcher matcher(lua, subject, check_text(lua, 2), true);
  const int64_t most = optional_int(lua, 4, INT32_MAX);
  luaL_argcheck(lua, lua_isstring(lua, 3) || lua_istable(lua, 3) || lua_isfunction(lua, 3), 3,
                "string/function/table expected");
  TextBuilder out(lua);
  int64_t count = 0;
  std::size_t copied = 0;
  for (std::size_t from = 0; count < most && matcher.search(from); from = matcher.next()) {
    out.add(subject.substr(copied, matcher.begin() - copied));
    add_replacement(lua, matcher, &out);
    copied = matcher.end();
    ++count;
    if (matcher.is_anchored()) break;
  }
  out.add(subject.substr(copied));
  out.push();
  lua_pushnumber(lua, static_cast<double>(count));
  return 2;
}

}  // namespace

void add_pattern_functions(lua_State* lua) {
  set_functions(lua, {{"find", string_find},
                      {"match", string_match},
                      {"gmatch", string_gmatch},
                      {"gfind", string_gmatch},
                      {"gsub", string_gsub}});
}

}  // namespace ashlar::redis::script_commands
