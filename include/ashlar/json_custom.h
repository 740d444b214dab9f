// Converts the types that have a to_json or from_json. Include ashlar/ashlar.h, not this header.
//
// nlohmann-json casts any number, and its macro for enums turns any unknown value into the first
// enumerator. The conversions are opaque, so this header finds such changes by trying them.
#pragma once

#include <algorithm>
#include <cmath>
#include <exception>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "ashlar/error.h"
#include "ashlar/json_reflection.h"
#include "ashlar/json_tree.h"

namespace ashlar::json_internal {

// Reads a stored tree in variations.
template <Tree AnyTree>
class Trials {
 public:
  // `convert` reads a tree into the type, and writes that back if it can. It may throw.
  Trials(AnyTree& stored, AnyTree (*convert)(const AnyTree&))
      : stored_(stored), convert_(convert) {}

  // The path of a number or an enum's name that reading has changed. `enumerators` are those that
  // the value has; if it also has private members, those may hold more.
  std::optional<std::string> find_changed(const AnyTree& read, const AnyTree& enumerators,
                                          bool is_opaque) {
    read_ = &read;
    return find(
        stored_, nullptr, &read, [&](AnyTree& value, AnyTree* parent, const AnyTree* other) {
          if (value == *other && !value.is_number()) return false;
          if (other->is_array() && (searches_left_-- <= 0 ||
                                    std::find(other->begin(), other->end(), value) != other->end()))
            return false;
          const auto was_changed = [&](const AnyTree& result) {
            if (value.is_number() && result.is_number())
              return may_be_cast(value, result) && trials_left_-- > 0 &&
                     behaves_as_cast(value, result);
            const bool is_enum =
                std::find(enumerators.begin(), enumerators.end(), result) != enumerators.end();
            const bool may_be_enum = is_opaque && value.is_string() && result.is_string();
            return (is_enum || (may_be_enum && trials_left_-- > 0)) && reads_alike(value, "\x01") &&
                   (is_enum || is_needed(value, parent));
          };
          return other->is_array() ? std::any_of(other->begin(), other->end(), was_changed)
                                   : was_changed(*other);
        });
  }

  // The path of the value that causes an error such as "type must be number, but is string".
  std::optional<std::string> find_mistyped(const std::string& error) {
    const std::size_t space = error.rfind(' ');
    return find(stored_, nullptr, nullptr, [&](AnyTree& value, AnyTree*, const AnyTree*) {
      if (error.substr(space + 1) != value.type_name() || searches_left_-- <= 0) return false;
      AnyTree mark = AnyTree::binary({});
      std::swap(value, mark);
      const bool is_cause = error_of_reading() == error.substr(0, space) + " binary";
      std::swap(value, mark);
      return is_cause;
    });
  }

  // The value at the path that was found, or else the whole tree.
  AnyTree& found() const { return *found_; }

 private:
  static constexpr const char* kAnotherResult = "another result";

  // Returns the path, such as ".items[0].price", of the first value that is wanted. Given a tree
  // `other`, it tests only scalars, each with its counterpart there. That is the array around it if
  // a set may have moved the scalar.
  // NOLINTNEXTLINE(misc-no-recursion): the reader has limited the depth
  std::optional<std::string> find(AnyTree& value, AnyTree* parent, const AnyTree* other,
                                  const auto& is_wanted) {
    if ((other == nullptr || !value.is_structured()) && is_wanted(value, parent, other)) {
      found_ = &value;
      return "";
    }
    if (!value.is_structured() || (other != nullptr && value.type() != other->type()))
      return std::nullopt;
    std::size_t index = 0;
    for (auto each = value.begin(); each != value.end(); ++each, ++index) {
      const AnyTree* counterpart = other;
      if (other != nullptr && value.is_object()) {
        const auto found = other->find(each.key());
        if (found == other->end()) continue;
        counterpart = &*found;
      } else if (other != nullptr && index < other->size()) {
        const AnyTree& there = (*other)[index];
        if (each->is_structured() || there.is_number_float() || *each == there)
          counterpart = &there;
      } else if (other != nullptr && each->is_structured()) {
        continue;
      }
      if (const auto path = find(*each, &value, counterpart, is_wanted))
        return (value.is_array() ? "[" + std::to_string(index) + "]" : "." + each.key()) + *path;
    }
    return std::nullopt;
  }

  std::string error_of_reading() const {
    try {
      const AnyTree result = convert_(stored_);
      return read_ == nullptr || result == *read_ ? "" : kAnotherResult;
    } catch (const std::exception& error) {
      return error.what();
    }
  }

  bool reads_alike(AnyTree& value, AnyTree replacement) const {
    std::swap(value, replacement);
    const bool is_alike = error_of_reading().empty();
    std::swap(value, replacement);
    return is_alike;
  }

  // A conversion may write a member that it never reads. If it has defaults for all members, as
  // from a macro, removing one shows nothing.
  bool is_needed(const AnyTree& value, AnyTree* parent) const {
    if (parent == nullptr) return true;
    AnyTree without = *parent;
    const auto is_value = [&](const AnyTree& each) { return &each == &value; };
    without.erase(std::next(
        without.begin(),
        std::distance(parent->begin(), std::find_if(parent->begin(), parent->end(), is_value))));
    if (!reads_alike(*parent, std::move(without))) return true;
    AnyTree empty = AnyTree::object();
    std::swap(*parent, empty);
    const std::string outcome = error_of_reading();
    std::swap(*parent, empty);
    return outcome.empty() || outcome == kAnotherResult;
  }

  // Whether `read` differs from `stored`, and static_cast may have made one of the other.
  static bool may_be_cast(const AnyTree& stored, const AnyTree& read) {
    const auto before = stored.template get<double>(), after = read.template get<double>();
    if (read.is_number_float()) {
      const stream::Wide exact = stored.is_number_unsigned()
                                     ? stream::Wide{stored.template get<uint64_t>()}
                                 : stored.is_number_float() ? 0
                                                            : stored.template get<int64_t>();
      return !std::isfinite(after) ||
             (exact != 0 && std::abs(after - before) <= std::abs(before) * 1e-7 &&
              static_cast<stream::Wide>(after) != exact);
    }
    if (stored.is_number_float()) {
      return before != after &&
             (std::abs(before) > INT32_MAX || std::fmod(std::trunc(before) - after, 256) == 0);
    }
    const uint64_t lost = stored.template get<uint64_t>() - read.template get<uint64_t>();
    return lost == 0 ? (before < 0) != (after < 0) : lost % 256 == 0;
  }

  // A conversion may also round, limit, reorder or ignore numbers on purpose. So this tries other
  // numbers in place of the stored one, and checks that they are read as a cast would read them.
  bool behaves_as_cast(AnyTree& stored, const AnyTree& read) const {
    if (!reads_alike(stored, read)) return false;
    const auto before = stored.template get<double>();
    if (read.is_number_float() || (stored.is_number_float() && std::abs(before) > INT32_MAX))
      return !reads_alike(stored, 1);
    if (!stored.is_number_float())
      return !reads_alike(stored, stored.template get<uint64_t>() ^ 1U);
    return reads_alike(stored, std::trunc(before) + std::copysign(0.9, before)) &&
           !reads_alike(stored, before + 2);
  }

  AnyTree& stored_;
  AnyTree (*convert_)(const AnyTree&);
  AnyTree* found_ = &stored_;
  const AnyTree* read_ = nullptr;
  // A trial converts the whole document, and a search reads a whole array or makes a trial.
  int trials_left_ = 16;
  int searches_left_ = 256;
};

// Up to version 3.11, nlohmann's macros define the conversions of a struct only for nlohmann::json.
// Later ones take any tree, but the conversions of the members may not.
template <typename T>
using ReadingTree = std::conditional_t<Reads<nlohmann::json, T>, nlohmann::json, Json>;
template <typename T>
using WritingTree = std::conditional_t<Writes<Json, T> && (NLOHMANN_JSON_VERSION_MINOR < 12 ||
                                                           !Writes<nlohmann::json, T>),
                                       Json, nlohmann::json>;

template <typename T>
consteval void require_own_conversion() {
  if constexpr (Custom<T> && !Standard<T> && !HasSerializer<T> && !HasParts<T>) {
    static_assert(!exact_lookup::WritesBase<WritingTree<T>, T>,
                  "this struct would be stored as its base, without its own members: give it a "
                  "macro or a to_json of its own");
  }
}

template <Custom T>
void write_custom(stream::Output& out, const T& value) {
  static_assert(Writes<WritingTree<T>, T>, "this type has a from_json, but no to_json");
  bool has_characters = false;
  visit_parts(value, [&]<typename Part>(const Part& part) {
    require_own_conversion<Part>();
    has_characters |= std::is_array_v<Part> && String<Part>;
    if constexpr (std::is_enum_v<Part> && Custom<Part> && Reads<nlohmann::json, Part> &&
                  Writes<nlohmann::json, Part>) {
      if (nlohmann::json(part).get<Part>() != part)
        stream::refuse_writing(out, "an enumerator is not listed in the conversion of its enum");
    }
  });
  try {
    WritingTree<T> tree;
    nlohmann::adl_serializer<T>::to_json(tree, value);
    // nlohmann-json writes a char[N] as a string, but reads it only from an array.
    if constexpr (Reads<WritingTree<T>, T>) {
      if (has_characters) static_cast<void>(tree.template get<T>());
    }
    write_tree(out, tree);
  } catch (const Json::exception& error) {
    stream::refuse_writing(out, (has_characters ? "a char[N] could not be read back; use a "
                                                  "std::string: "
                                                : "cannot be written as JSON: ") +
                                    std::string(error.what()));
  }
}

// With reflection, a patch writes the name of an enumerator, which a macro reads only as a number.
// Returns that number if T has such an enum at the path.
template <typename T>
std::optional<int64_t> number_of_name(
    [[maybe_unused]] std::string_view path,  // NOLINT(misc-no-recursion)
    [[maybe_unused]] std::string_view name) {
#ifdef __cpp_impl_reflection
  const std::string_view step = path.substr(0, path.find_first_of(".[", 1));
  if constexpr (std::is_enum_v<T>) {
    const auto found = std::ranges::find(kEnumerators<T>, name, &stream::Enumerator::name);
    if (found != kEnumerators<T>.end()) return static_cast<int64_t>(found->value);
  } else if constexpr (kIs<T, std::optional>) {
    return number_of_name<typename T::value_type>(path, name);
  } else if constexpr (Map<T>) {
    return number_of_name<typename T::mapped_type>(path.substr(step.size()), name);
  } else if constexpr (Range<T>) {
    return number_of_name<std::ranges::range_value_t<const T>>(path.substr(step.size()), name);
  } else if constexpr (Custom<T> && !Standard<T>) {
    template for (constexpr StoredMember kEach : kStoredMembers<T>) {
      if constexpr (std::meta::has_identifier(kEach.member)) {
        using Held = std::remove_cvref_t<typename[:std::meta::type_of(kEach.member):]>;
        if (!step.empty() && step.substr(1) == std::meta::identifier_of(kEach.member))
          return number_of_name<Held>(path.substr(step.size()), name);
      }
    }
  }
#endif
  return std::nullopt;
}

template <Custom T>
T read_custom(stream::Input& in) {
  using AnyTree = ReadingTree<T>;
  constexpr bool kWritesBack = Writes<AnyTree, T>;
  static_assert(Reads<AnyTree, T>, "this type has a to_json, but no from_json");
  const auto convert = [](const AnyTree& tree) {
    [[maybe_unused]] const T value = tree.template get<T>();
    AnyTree back;
    if constexpr (kWritesBack) nlohmann::adl_serializer<T>::to_json(back, value);
    return back;
  };
  const std::size_t start = stream::offset_of(in);
  AnyTree stored;
  read_tree<AnyTree, kWritesBack>(in, stored);

  std::optional<T> value;
  while (!value) {
    try {
      value.emplace(stored.template get<T>());
    } catch (const Json::exception& error) {
      const std::string message = error.what();
      Trials<AnyTree> trials(stored, convert);
      const std::optional<std::string> path = trials.find_mistyped(message);
      AnyTree& cause = trials.found();
      if (const auto number = path && cause.is_string()
                                  ? number_of_name<T>(*path, cause.template get<std::string>())
                                  : std::nullopt) {
        cause = *number;
        continue;
      }
      stream::refuse_value(in, start, "another value: " + message.substr(message.find("] ") + 2),
                           path.value_or(""), cause.type_name());
    }
  }
  if constexpr (kWritesBack) {
    AnyTree read, enumerators = AnyTree::array();
    bool is_opaque = false;
    visit_parts(*value, [&]<typename Part>(const Part& part) {
      require_own_conversion<Part>();
      is_opaque |= Custom<Part> && !Standard<Part> && !HasParts<Part>;
      if constexpr (std::is_enum_v<Part> && Custom<Part> && Writes<AnyTree, Part>) {
        if (const AnyTree name = part;
            std::find(enumerators.begin(), enumerators.end(), name) == enumerators.end())
          enumerators.push_back(name);
      }
    });
    try {
      nlohmann::adl_serializer<T>::to_json(read, *value);
    } catch (const std::exception&) {
      return *std::move(value);
    }
    if (read != stored) stream::note_left_out(in);
    Trials<AnyTree> trials(stored, convert);
    if (const auto path = trials.find_changed(read, enumerators, is_opaque))
      stream::refuse_value(in, start, {}, *path, trials.found().type_name());
  }
  return *std::move(value);
}

}  // namespace ashlar::json_internal
